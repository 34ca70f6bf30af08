package delivery

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A NamespaceUsage compares the series of a namespace's targets with the limits, which apply to each node.
type NamespaceUsage struct {
	Namespace string `json:"namespace"`
	Series    int    `json:"series"`
	// Uncounted is the number of targets that are not up.
	Uncounted int `json:"uncounted,omitempty"`
	// OverLimit counts those of them whose last scrape exceeded a limit.
	OverLimit int `json:"overLimit,omitempty"`
	// OnNode has its own series on the node on which they are closest to their limit.
	OnNode NodeUsage `json:"onNode"`
	// FullestNode has the series of all namespaces on the fullest node that has one of its targets.
	FullestNode NodeUsage `json:"fullestNode,omitzero"`
}

// A NodeUsage is a number of series on a node. Limit is 0 if the agent has not reported it.
type NodeUsage struct {
	Node   string `json:"node,omitempty"`
	Series int    `json:"series"`
	Limit  int    `json:"limit,omitempty"`
}

// fuller returns the usage with the higher share of its limit. If a limit is unknown, it compares the series.
func fuller(a, b NodeUsage) NodeUsage {
	byShare := 0
	if a.Limit > 0 && b.Limit > 0 {
		byShare = cmp.Compare(float64(a.Series)/float64(a.Limit), float64(b.Series)/float64(b.Limit))
	}
	if cmp.Or(byShare, a.Series-b.Series, a.Limit-b.Limit) < 0 {
		return b
	}
	return a
}

// Namespaces returns the usage of the report's targets, sorted by namespace.
func (r *Report) Namespaces() []NamespaceUsage {
	// Confined and trusted targets have different limits.
	type budget struct {
		namespace, node string
		confined        bool
	}
	series := map[budget]int{}
	byName := map[string]NamespaceUsage{}
	for _, t := range r.Targets {
		key := budget{t.Pod.Namespace, t.Node, t.Confined}
		series[key] += t.Status.Series
		limits := t.Status.Limits

		u := byName[key.namespace]
		u.Namespace = key.namespace
		u.Series += t.Status.Series
		if t.Status.Health != targets.HealthUp {
			u.Uncounted++
		}
		if t.Status.Health == targets.HealthDown && len(t.Status.Largest) > 0 {
			u.OverLimit++
		}
		u.OnNode = fuller(u.OnNode, NodeUsage{t.Node, series[key], limits.Namespace})
		u.FullestNode = fuller(u.FullestNode, NodeUsage{t.Node, limits.NodeSeries, limits.Node})
		byName[key.namespace] = u
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b NamespaceUsage) int { return cmp.Compare(a.Namespace, b.Namespace) })
}
