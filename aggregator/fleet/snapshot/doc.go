// Package snapshot caches the newest scrape of every node, and feeds the pod index.
//
// Nodes are queried on demand. The first request in a slot starts a round, which is one
// query to all nodes. Concurrent requests share the round, and later ones use its [View]
// until the next slot becomes visible. Under steady traffic the round starts before its
// slot is visible, so that no request waits. All values of a view therefore belong to one
// slot, which is the same in every aggregator. A failed node keeps its last values for
// [model.StaleSlots] slots, and is reported as stale, with their age.
//
// With its scrape, a node lists the pods of which it has older samples. Each view has an
// [index.Index] of these pods.
//
//	snapshot.go   the entry points, and which of them wait
//	round.go      one query to all nodes
//	late.go       requests that outlast their round
//	prefetch.go   rounds for a slot that is not visible yet
//	slots.go      subscriptions to every slot, and rounds without a request
//	table.go      the state of each node
//	fetch.go      the request to one node
//	due.go        the slot to request from a node with another sampling interval
//	scrape.go     one node's response
//	past.go       the pods of a history of more than a day
//	view.go       the result of a round
//	node_view.go  one node's part of a view
package snapshot
