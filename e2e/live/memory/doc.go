// Package memory tests that long queries fit into the memory limit of the agent's manifest.
//
// It writes the history of a full node, runs the real agent in a memory cgroup, and sends queries of
// every kind at once to its peer API. It needs Linux and root. The flag -days shortens the history.
package memory
