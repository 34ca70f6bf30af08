package direct

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Expected lists nodes, sorted by name. Callers must not modify the results.
type Expected interface {
	Nodes() []string
	Unsupported() []coverage.Unsupported
}

// merged caches the union of two lists of nodes, which every query needs.
type merged struct {
	agents []string
	of     *selection
	all    []string
}

// Nodes returns the nodes that have an agent and those that are read, sorted.
func (r *Reader) Nodes() []string {
	agents, s := r.env.Agents.Nodes(), r.current.Load()
	if len(s.names) == 0 {
		return agents
	}
	m := r.merged.Load()
	if m == nil || m.of != s || !slices.Equal(m.agents, agents) {
		all := slices.Concat(agents, s.names)
		slices.Sort(all)
		m = &merged{agents, s, slices.Compact(all)}
		r.merged.Store(m)
	}
	return m.all
}

// Unsupported returns the nodes that cannot run the agent and are not read, sorted by name.
func (r *Reader) Unsupported() []coverage.Unsupported {
	listed, s := r.env.Agents.Unsupported(), r.current.Load()
	if len(s.wanted) == 0 {
		return listed
	}
	limit := fmt.Sprintf("the aggregator already reads the kubelets of %d nodes, which is its limit", r.cfg.MaxNodes)
	var all []coverage.Unsupported
	for _, u := range listed {
		if _, wanted := slices.BinarySearch(s.wanted, u.Node); !wanted {
			all = append(all, u)
		}
	}
	for _, name := range s.beyond {
		u := coverage.Unsupported{Node: name, Reason: limit}
		if i, ok := slices.BinarySearchFunc(listed, name, func(u coverage.Unsupported, name string) int { return strings.Compare(u.Node, name) }); ok {
			u = listed[i]
			u.Reason += "; " + limit
		}
		all = append(all, u)
	}
	slices.SortFunc(all, func(a, b coverage.Unsupported) int { return strings.Compare(a.Node, b.Node) })
	return all
}
