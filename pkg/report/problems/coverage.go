package problems

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// LackingNodes returns the nodes of which the result of a search lacks any data. It is empty only if the result is
// whole. A node may occur repeatedly, and an empty name stands for any node.
func LackingNodes(c *coverage.Coverage) (nodes []string) {
	for _, m := range c.Lacking() {
		nodes = append(nodes, m.Node)
	}
	for _, a := range slices.Concat(c.Lost, c.Unwatched, c.Uncollected) {
		nodes = append(nodes, a.Node)
	}
	if c.Expected-c.Answered > len(c.Missing) {
		nodes = append(nodes, "")
	}
	return nodes
}
