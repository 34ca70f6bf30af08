// Package routing finds the nodes that may have the series of a scraped selector.
//
// The history of targets shows them for the last day, but only since the aggregator's start. A [Survey] shows them for the day
// before that. Otherwise the first query goes to all nodes, and its responses show which have no such series. A [Router]
// remembers the nodes for as long as the selector is in use, so a rule with a window of weeks needs all nodes only once.
//
// All times are in Unix seconds.
package routing
