package fanout

// A priority separates the circuit breakers of queries. A failure opens a node's breaker for the priority of the
// request and for all lower ones. A client's heavy query therefore cannot make the snapshot skip a node, whereas a
// node that fails the snapshot delays no client.
type priority int

const (
	clientPriority   priority = iota // [Fanout.Begin] and [Fanout.BeginLong]
	reservedPriority                 // [Reserved]
	snapshotPriority                 // [Fanout.Do]
	priorities
)
