// Package handover passes a node's history from one agent to its successor.
//
// During an update, Kubernetes starts the new agent's pod next to the old one (maxSurge) and stops
// the old pod once the new one is ready. In between, the new agent's [Client] fetches the history
// from the old agent's [Server] over the peer API. Both present a certificate for the same node.
// The old agent samples and serves until it stops, so no data is lost if either of them dies.
//
// The ring is transferred in two steps. The first copies all existing data. The second copies the
// samples added since, while the new agent's sampler is paused. So each slot comes from exactly one
// agent, and the next sample is compared with the previous one, as after any restart.
//
// The copies of other nodes follow after the ring; see package holder.
package handover
