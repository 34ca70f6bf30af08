// Package routing finds the nodes that may have the series of a scraped selector.
//
// For the last 15 minutes, the history of targets shows them. For earlier time, the first query goes to all nodes, and
// its responses show which have no such series. A [Router] remembers both for as long as the selector is in use, so a
// rule with a window of weeks needs all nodes only once. Rules about the same metric share that request; see [Survey].
//
// All times are in Unix seconds.
package routing
