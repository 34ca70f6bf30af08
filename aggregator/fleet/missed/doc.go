// Package missed finds the scrapes that a result lacks, so that its coverage can name targets instead of whole nodes.
//
// The planner first describes each node as it does for any query: the node is missing, or has lost or uncollected periods.
// For scraped series that is both too much and too little. A node without a selected target cannot change the result, and
// a node that responds may have a target that was never scraped. A [Checker] corrects both, in two steps for each node:
//
//  1. [Checker.Outage] returns what Kubernetes has reported of the node, which the request carries. With that, the node
//     finds the misses that its stored series show (package eval).
//  2. [Checker.Narrow] combines those misses with the history of targets, and rewrites the node's coverage.
//
// Narrow has these parts:
//
//	node.go         choose between the node's report and assumptions
//	overdue.go      find the misses of the targets in the history
//	guessed.go      decide whether the target of a refused or unlisted monitor counts
//	moves.go        find the misses of remote targets that moved while no aggregator ran
//	absences.go     give each miss a reason, and hide it if the caller may not see it
//	undescribed.go  keep the whole node missing only for time that no record describes
//	released.go     handle the replies of agents that report no misses
//
// The package does no I/O. Times are Unix seconds. docs/internals/coverage.md has the rules.
package missed
