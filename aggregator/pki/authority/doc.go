// Package authority implements Rollcall's certificate authority (CA) and manages the gossip
// keys.
//
// Its state is in three objects in the aggregators' namespace. The manifests create them
// empty, so an aggregator needs no permission to create objects:
//
//   - Secret rollcall-authority: the CAs and their keys, for aggregators only;
//   - ConfigMap rollcall-trust: the CA certificates, which agents mount;
//   - Secret rollcall-gossip: the gossip keys, which agents mount.
//
// Members trust a CA that is replaced every year. Clients that keep a copy, such as Grafana, trust an anchor that lasts ten
// years. The anchor cross-signs the yearly CA, so one chain serves both. The anchor has its own keys in the Secret and
// the ConfigMap, which earlier releases neither read nor remove.
//
// A [Registration] also copies the CA certificates to each APIService of the metrics APIs that
// points to the aggregators. A [Rotation] replaces the gossip key.
//
// Every aggregator runs a [Keeper], which creates missing keys and replaces CAs before they
// expire. There is no leader: if two updates conflict, the loser reads the object again.
package authority
