package routing

import (
	"maps"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxPeriods limits each set of an index. Only a client that queries many separate times exceeds it.
const maxPeriods = 8

// A selectorIndex records where the series of one selector may have been.
type selectorIndex struct {
	// nodes has the time in which each node may have had or missed such series. In known, no other node has.
	nodes map[string]period.Set
	known period.Set
	used  int64
}

func newSelectorIndex() *selectorIndex { return &selectorIndex{nodes: map[string]period.Set{}} }

// weight is the memory of the index, in units of a node's.
func (x *selectorIndex) weight() int { return 8 + len(x.nodes) }

// addGroups adds the nodes of a match. known is the time for which the groups have all targets.
func (x *selectorIndex) addGroups(groups Groups, m match, known period.Period) {
	now := time.Now().Unix()
	for _, g := range m.likely {
		x.addTargets(groups.NodesOf(g), now)
	}
	for _, g := range m.unlikely {
		x.addTargets(groups.EndsOf(g), now)
	}
	known.To = min(known.To, now+1)
	x.known = x.known.Union(period.Of(known))
}

// addTargets adds the time of some nodes' targets.
func (x *selectorIndex) addTargets(nodes map[string]period.Period, now int64) {
	for node, p := range nodes {
		p.From -= labelled.MaxSkew // A target may date its samples.
		p.To = min(p.To, now) + targets.RemovedWithinSeconds + labelled.MaxSkew
		x.set(node, x.nodes[node].Union(period.Set{p}))
	}
}

// addResponses records that only some nodes are concerned in a period.
//
// A node that the register lacked was not queried, and stays unknown if a holder returns with it.
func (x *selectorIndex) addResponses(read period.Period, concerned []string) {
	unknown := period.Set{read}.Subtract(x.known)
	isConcerned := make(map[string]bool, len(concerned))
	for _, node := range concerned {
		isConcerned[node] = true
		x.set(node, x.nodes[node].Union(unknown))
	}
	settled := period.Of(period.Period{From: read.From, To: min(read.To, time.Now().Unix()-labelled.MaxSkew)})
	for node, periods := range x.nodes {
		if !isConcerned[node] {
			x.set(node, periods.Subtract(settled))
		}
	}
	x.known = x.known.Union(unknown)
	x.known = x.known[max(0, len(x.known)-maxPeriods):]
}

func (x *selectorIndex) set(node string, periods period.Set) {
	switch {
	case len(periods) == 0:
		delete(x.nodes, node)
	case len(periods) > maxPeriods:
		x.nodes[node] = period.Set{periods.Bounds()}
	default:
		x.nodes[node] = periods
	}
}

// nodesIn returns the nodes of a period, if the index has them all.
func (x *selectorIndex) nodesIn(p period.Period) (nodes []string, known bool) {
	if !x.known.Contains(period.Set{p}) {
		return nil, false
	}
	for node, periods := range x.nodes {
		if len(periods.Within(p)) > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes, true
}

func (x *selectorIndex) dropBefore(oldest int64) {
	maps.DeleteFunc(x.nodes, func(_ string, periods period.Set) bool { return periods.Bounds().To < oldest })
}
