package routing

import (
	"maps"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// maxPeriods limits each set of a trail. Only a client that queries many separate times exceeds it.
const maxPeriods = 8

// A trail records where the series of one selector may have been.
type trail struct {
	// nodes has the time in which each node may have had or missed such series. In known, no other node has.
	nodes map[string]period.Set
	known period.Set
	used  int64
}

func newTrail() *trail { return &trail{nodes: map[string]period.Set{}} }

// weight is the memory of the trail, in units of a node's.
func (t *trail) weight() int { return 8 + len(t.nodes) }

// addTargets adds the time of some nodes' targets.
func (t *trail) addTargets(nodes map[string]period.Period, now int64) {
	for node, p := range nodes {
		p.From -= labelled.MaxSkew // A target may date its samples.
		p.To = min(p.To, now) + history.RemovedWithin + labelled.MaxSkew
		t.set(node, t.nodes[node].Union(period.Set{p}))
	}
}

// addResponses records that only some nodes are concerned in a period.
//
// A node that the register lacked was not queried, and stays unknown if a holder returns with it.
func (t *trail) addResponses(read period.Period, concerned []string) {
	unknown := period.Set{read}.Subtract(t.known)
	isConcerned := make(map[string]bool, len(concerned))
	for _, node := range concerned {
		isConcerned[node] = true
		t.set(node, t.nodes[node].Union(unknown))
	}
	settled := period.Of(period.Period{From: read.From, To: min(read.To, time.Now().Unix()-labelled.MaxSkew)})
	for node, periods := range t.nodes {
		if !isConcerned[node] {
			t.set(node, periods.Subtract(settled))
		}
	}
	t.known = t.known.Union(unknown)
	t.known = t.known[max(0, len(t.known)-maxPeriods):]
}

func (t *trail) set(node string, periods period.Set) {
	switch {
	case len(periods) == 0:
		delete(t.nodes, node)
	case len(periods) > maxPeriods:
		t.nodes[node] = period.Set{periods.Bounds()}
	default:
		t.nodes[node] = periods
	}
}

// nodesIn returns the nodes of a period, if the trail has them all.
func (t *trail) nodesIn(p period.Period) (nodes []string, known bool) {
	if !t.known.Contains(period.Set{p}) {
		return nil, false
	}
	for node, periods := range t.nodes {
		if len(periods.Within(p)) > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes, true
}

func (t *trail) dropBefore(oldest int64) {
	maps.DeleteFunc(t.nodes, func(_ string, periods period.Set) bool { return periods.Bounds().To < oldest })
}
