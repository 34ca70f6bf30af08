// Package capacity reports whether the pods fit the nodes, and how much each namespace has requested and used.
//
// Each node adds up its own pods (see package report/capacity), and this package merges and judges the results. The fit
// depends only on the states at the end of the period. For the present, the aggregator has those in memory, so the fit is
// known even while an agent is down.
//
//	source.go     the queries; nodesError
//	snapshot.go   the nodes at the end of the period, and their groups; labels
//	nodes.go      all and groups, with their allocatable and requested amounts
//	totals.go     meanUsed, allocatablePoints, requestedPoints, usedPoints
//	fit.go        fit, for which rooms.go places the pods
//	trend.go      growth, trend
//	hours.go      hours
package capacity
