package fleet

import (
	"context"
	"slices"
	"time"
	"weak"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/sources"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A past is the knowledge of the nodes and their history from which one query is planned.
type past struct {
	expected []string        // sorted
	stock    *inventory.View // nil if only expected nodes are queried, each at its own agent
}

// present returns a past without departed nodes and copies.
func (f *Fleet) present() past { return past{expected: f.Expected.Nodes()} }

// past returns the current knowledge, and the rest of the timeout. After the start of the process, it
// waits for the inventory, without which a result would silently lack the departed nodes.
func (f *Fleet) past(ctx context.Context, timeout time.Duration) (past, time.Duration, error) {
	if f.Inventory == nil {
		return f.present(), timeout, nil
	}
	if !f.Inventory.View().Ready {
		if _, err := f.nodes(f.present(), ""); err != nil {
			return past{}, 0, err
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(ctx, timeout/2)
		defer cancel()
		if f.Inventory.Wait(ctx) != nil {
			return past{}, 0, query.Errorf(query.Unavailable, "this aggregator has just started, and is still reading which agents have which history; try again")
		}
		timeout -= time.Since(began)
	}
	return past{f.Expected.Nodes(), f.Inventory.View()}, timeout, nil
}

func (p past) expects(node string) bool {
	_, found := slices.BinarySearch(p.expected, node)
	return found
}

// sources returns the sources of a node.
func (p past) sources(node string) sources.Node {
	return sources.Of(p.stock, node, p.stock == nil || p.expects(node))
}

// departed returns the nodes that sampled during a period and are no longer expected.
func (p past) departed(during period.Period) (all []unindexed) {
	for n := range p.stock.Register.Overlapping(during) {
		if !p.expects(n.Name) {
			all = append(all, unindexed{node: n.Name})
		}
	}
	return all
}

// An unindexed is a node that has samples outside the pod index: it has departed, or its agent lacks
// a part of its history.
type unindexed struct {
	node    string
	indexed period.Set // the time that the index covers
}

// An unindexedCache holds the result of [Fleet.unindexed] for two views.
type unindexedCache struct {
	view     weak.Pointer[snapshot.View] // A view keeps the newest values of all nodes in memory.
	register *register.View
	nodes    []unindexed
}

// unindexed returns the nodes that have samples outside the index of a view. It is cached, so that
// the cost of a query for one pod does not grow with the fleet.
func (f *Fleet) unindexed(view *snapshot.View, r *register.View) []unindexed {
	c := f.lastUnindexed.Load()
	if c == nil || c.view.Value() != view || c.register != r {
		c = &unindexedCache{view: weak.Make(view), register: r}
		for _, n := range r.Nodes() {
			var indexed period.Set
			if on, ok := view.On(n.Name); ok {
				indexed = on.Indexed()
			}
			if !indexed.Contains(n.Within(period.Period{To: register.Forever})) {
				c.nodes = append(c.nodes, unindexed{n.Name, indexed})
			}
		}
		f.lastUnindexed.Store(c)
	}
	return c.nodes
}

// beyondIndex returns nodes and those of others that may have samples of the selection. The lists of
// their copies' namespaces decide that. Time that no list describes may hold any namespace, unless the
// placements rule it out.
func (f *Fleet) beyondIndex(known past, nodes []string, others []unindexed, s *selection) []string {
	if len(others) == 0 {
		return nodes
	}
	listed := make(map[string]bool, len(nodes))
	for _, node := range nodes {
		listed[node] = true
	}
	nodes = slices.Clip(nodes)
	var unknown []string
	ruledOut := map[string]int64{}
	for _, o := range others {
		if listed[o.node] {
			continue
		}
		n := known.sources(o.node)
		if !s.byNamespace() {
			if len(n.Needed(s.period())) > 0 {
				nodes = append(nodes, o.node)
			}
		} else if found, maybe := n.Contents(s.period(), o.indexed, s.matches); found {
			nodes = append(nodes, o.node)
		} else if maybe {
			unknown, ruledOut[o.node] = append(unknown, o.node), n.Needed(s.period())[0].From
		}
	}
	if f.Placements != nil && len(unknown) > 0 {
		f.Placements.RuleOut(ruledOut, s.matches)
		unknown = slices.DeleteFunc(unknown, func(node string) bool { _, ok := ruledOut[node]; return ok })
	}
	return append(nodes, unknown...)
}

// probes returns targets for the departed nodes that have samples of the selected namespace, but not
// in the selected period. Their holders report whether the selected pod has ever existed.
func (p past) probes(others []unindexed, s *selection) (targets []Target) {
	for _, o := range others {
		if n := p.sources(o.node); n.End() != 0 && len(n.Needed(s.period())) == 0 && n.Holder(s.namespace) != "" {
			targets = append(targets, Target{Node: o.node, From: s.from, To: s.to, probe: s.namespace})
			if s.pod == "" {
				break // one copy shows that the namespace has existed
			}
		}
	}
	return targets
}
