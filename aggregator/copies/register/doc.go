// Package register records which nodes have sampled during the retention, and when. A query about
// the past reads these nodes, and reports as lost whatever part of their periods no agent can serve.
//
// An entry holds three sets of periods, which only grow until they expire:
//
//	sampled   the node's agent has reported this time, or a copy has confirmed it
//	presumed  the agent may have sampled: the time between its last report and its departure
//	idle      presumed time in which the agent turned out to have taken no samples
//
// A node's periods are sampled ∪ (presumed − idle). Aggregators merge entries by union, so they
// need no leader, and agree after a partition. A wrong guess is corrected by adding to another set.
//
// An entry also records the time in which the node had only labelled series, which sources were on, when its
// Node existed, which machines had its name, when its clock was wrong, and when it lost power.
//
// The last period of a running agent is open. It needs no updates, so a quiet cluster causes no
// writes. Queries read an immutable [View], and never the [sharedstate.Store].
//
// A node that joins and leaves while no aggregator runs gets no entry, so its loss is not reported. If the
// register itself is lost, a new one has earlier time only once an agent has reported it.
//
//	entry.go     one node, and how two versions of it merge
//	timeline.go  a fact that changes rarely
//	observe.go   how observations change an entry
//	register.go  all entries, and their expiry
//	view.go      what queries read
//	format.go    the stored form, and its size limit
//	sync.go      when the store is read and written
package register
