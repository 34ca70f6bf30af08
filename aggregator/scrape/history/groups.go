package history

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Group describes the recent targets of one job and workload. The zero Group stands for any target.
type Group struct {
	// Outline has the labels on which all targets agree, and Varying the names of their other labels.
	targets.Outline
	Varying []string
	// Pod is the pod of any one target.
	Pod string
	// Refused is set if any target was.
	Refused bool
	// Nodes is the number of its nodes.
	Nodes int

	key groupKey
}

type groupKey struct {
	namespace, job, workload string
	fixed                    targets.Fixed
}

func groupKeyOf(o targets.Outline) groupKey {
	get := o.Labels.Get
	return groupKey{get(model.NamespaceLabel), get(targets.JobLabel), targets.WorkloadOf(get(model.PodLabel)), o.Fixed}
}

// include adds the labels of a further target.
func (g *Group) include(target labels.Labels) {
	compare := func(l labels.Label) {
		if g.Labels.Get(l.Name) != target.Get(l.Name) && !slices.Contains(g.Varying, l.Name) {
			g.Varying = append(slices.Clip(g.Varying), l.Name)
		}
	}
	before := len(g.Varying)
	g.Labels.Range(compare)
	target.Range(compare)
	if len(g.Varying) > before {
		g.Labels = labels.NewBuilder(g.Labels).Del(g.Varying...).Labels()
	}
}

// Groups has the nodes of each group of recent targets. It is safe for concurrent use.
type Groups struct {
	mu     sync.RWMutex
	groups map[groupKey]*placedGroup
	// known is the time for which no target is missing. It is empty while a watch fails.
	known period.Period
	// listed caches the result of All. It is nil after a change.
	listed []Group
	// past receives the targets that are no longer recent. It is nil in that record itself.
	past *Groups
}

type placedGroup struct {
	Group
	// nodes has the time in which each node has had a target of the group.
	nodes map[string]period.Period
	ends  map[string]period.Period // see [Groups.EndsOf]
}

// All returns the groups, and the time for which they have all targets that any agent has scraped. The caller must not
// modify them.
func (g *Groups) All() (all []Group, known period.Period) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.listed == nil {
		g.listed = make([]Group, 0, len(g.groups))
		for _, placed := range g.groups {
			g.listed = append(g.listed, placed.Group)
		}
	}
	return g.listed, g.known
}

// NodesOf returns the time in which each node has had a target of a group.
func (g *Groups) NodesOf(group *Group) map[string]period.Period {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if placed := g.groups[group.key]; placed != nil {
		return maps.Clone(placed.nodes)
	}
	return nil
}

// EndsOf returns, by node, the last minutes of a group's targets that were removed or have lost their agent. No catalog
// may have the metrics that they began to serve then.
func (g *Groups) EndsOf(group *Group) map[string]period.Period {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if placed := g.groups[group.key]; placed != nil {
		return maps.Clone(placed.ends)
	}
	return nil
}

// addEnd records that a node has stopped scraping a target, which must be in its group.
func (g *Groups) addEnd(node string, t Target, now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	placed := g.groups[groupKeyOf(t.Outline)]
	if placed.ends == nil {
		placed.ends = map[string]period.Period{}
	}
	from := cmp.Or(placed.ends[node].From, now-2*seconds(targets.ConfirmEvery))
	placed.ends[node] = period.Period{From: from, To: now}
}

// replace records a change of a node's targets.
func (g *Groups) replace(node string, ended []Target, current map[targetKey]*entry) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, t := range ended {
		g.place(node, t)
	}
	for _, e := range current {
		if !e.Guessed {
			g.place(node, e.Target)
		}
	}
}

// addUnknown records that a node may have scraped any target in a period.
func (g *Groups) addUnknown(node string, p period.Period) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.place(node, Target{Period: p})
}

// place adds a target to its group, and lets the group end on that node with it. The caller holds g.mu.
func (g *Groups) place(node string, t Target) {
	g.listed = nil
	key := groupKeyOf(t.Outline)
	placed := g.groups[key]
	if placed == nil {
		placed = &placedGroup{Group: Group{Outline: t.Outline, Pod: t.Labels.Get(model.PodLabel), key: key}, nodes: map[string]period.Period{}}
		g.groups[key] = placed
	}
	placed.include(t.Labels)
	placed.Refused = placed.Refused || t.Refused
	if earlier, ok := placed.nodes[node]; ok {
		t.From = min(t.From, earlier.From)
	}
	placed.nodes[node] = t.Period
	placed.Nodes = len(placed.nodes)
}

// commit ends an update of all nodes. current is false if the targets may be outdated.
func (g *Groups) commit(now int64, current bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if current {
		g.known = period.Period{From: max(cmp.Or(g.known.From, now), now-recentFor), To: forever}
	} else {
		g.known = period.Period{}
	}
	if now%expireEvery == 0 {
		g.past.keep(g.removeBefore(now - recentFor - targets.RemovedWithinSeconds))
	}
	g.past.commitPast(now, current)
}

// removeBefore removes and returns the parts of the groups that have ended before some time. The caller holds g.mu.
func (g *Groups) removeBefore(oldest int64) (removed []placedGroup) {
	g.listed = nil
	for key, placed := range g.groups {
		old := placedGroup{Group: placed.Group, nodes: takeBefore(placed.nodes, oldest), ends: takeBefore(placed.ends, oldest)}
		if len(old.nodes)+len(old.ends) > 0 {
			removed = append(removed, old)
		}
		placed.Nodes = len(placed.nodes)
		if placed.Nodes+len(placed.ends) == 0 {
			delete(g.groups, key)
		}
	}
	return removed
}

func takeBefore(nodes map[string]period.Period, oldest int64) (taken map[string]period.Period) {
	for node, p := range nodes {
		if p.To < oldest {
			taken = withPeriod(taken, node, p)
			delete(nodes, node)
		}
	}
	return taken
}

// withPeriod extends the time of a node. nodes may be nil.
func withPeriod(nodes map[string]period.Period, node string, p period.Period) map[string]period.Period {
	if nodes == nil {
		nodes = map[string]period.Period{}
	}
	if earlier, ok := nodes[node]; ok {
		p = period.Period{From: min(p.From, earlier.From), To: max(p.To, earlier.To)}
	}
	nodes[node] = p
	return nodes
}

// expireEvery is how often old groups are dropped, in seconds.
const expireEvery = 30
