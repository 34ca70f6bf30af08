// Package roster tracks the live agents and aggregators by gossip.
//
// It wraps hashicorp/memberlist and publishes an immutable [Snapshot], which is replaced
// on every change. Gossip carries only membership: each member's name, address, role,
// version and [Capabilities].
//
// The roster locates members but does not authenticate them. Any holder of the gossip key
// can claim any valid name and address. Access to data always requires the member's
// certificate (package identity).
//
//	config.go    configuration; the intervals are in timing.go
//	roster.go    starting, leaving and stopping
//	meta.go      the encoding of a member's metadata
//	delegate.go  memberlist's callbacks for metadata and admission
//	table.go     memberlist's events, and the snapshots built from them
//	join.go      when and where to join; resolve.go looks up the addresses
//	backlog.go   how an agent joins without broadcasting the roster
//	repair.go    when an agent exchanges its whole roster
//	gossip.go    when queued messages are sent
//	transport.go the network, and the limit on concurrent joins
//	keys.go      reloading the gossip keys
package roster
