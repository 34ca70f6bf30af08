// Package memory tests long queries with real agents, under the memory limit of their manifest. It needs
// Linux and root.
//
// TestLongQueries_Slow writes the history of a full node, and sends queries of every kind at once to the agent's
// peer API. TestTwoDays_Slow queries three such nodes through an aggregator, and replaces an agent and a node.
// The release tier repeats them with 30 and 14 days.
//
// make bench runs TestCostOfTwoWeeks, which needs the flag -measure, and Prometheus 3 on the PATH.
package memory
