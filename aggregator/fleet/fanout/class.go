package fanout

// A Class separates the circuit breakers of queries, so that no heavy query makes another class skip a node.
type Class int

const (
	clients Class = iota // [Fanout.Begin] and [Fanout.BeginLong]
	// Rules and Dashboard are the classes of a [Reserved].
	Rules
	Dashboard
	snapshot // [Fanout.Do]
	classes
)

// opens reports whether a failure in class c opens the node's breaker for another class. Any failure spares clients the wait for
// that node. The snapshot's requests are so light that their failures count for all.
func (c Class) opens(other Class) bool { return other == c || other == clients || c == snapshot }
