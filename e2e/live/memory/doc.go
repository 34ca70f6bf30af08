// Package memory tests long queries with real agents, under the memory limit of their manifest. It needs
// Linux and root.
//
// TestLongQueries writes the history of a full node, and sends queries of every kind at once to the agent's
// peer API. The flag -days shortens that history.
//
// TestTwoWeeks queries three such nodes through an aggregator, and replaces an agent and a node. make bench
// runs TestCostOfTwoWeeks, which needs the flag -measure, and Prometheus 3 on the PATH.
package memory
