package fleet

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
	"weak"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/replicas"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A topology lists the nodes and the agents that have their history. One query is planned
// from one topology.
type topology struct {
	expected  []string        // sorted
	inventory *inventory.View // empty and not ready if only expected nodes are queried, each at its own agent
	direct    Direct          // may be nil
	kinds     []copies.Kind   // that the query reads besides samples
	// created returns when a Node was created, in Unix seconds, or 0 if that is unknown.
	created func(node string) int64
}

// current returns the topology of this moment, for a query of samples.
func (f *Fleet) current() topology {
	return topology{expected: f.Expected.Nodes(), inventory: f.Inventory.View(), direct: f.Direct, created: f.created}
}

// expectedOnly returns a topology without departed nodes and copies.
func (f *Fleet) expectedOnly() topology {
	empty := &inventory.View{Register: new(register.View)}
	return topology{expected: f.Expected.Nodes(), inventory: empty, direct: f.Direct, created: f.created}
}

// created implements [topology.created].
func (f *Fleet) created(node string) int64 {
	if f.Recorder == nil {
		return 0
	}
	_, o, ok := f.Recorder.Current(state.KindNode, "", node)
	if !ok {
		return 0
	}
	return o.Created
}

// topology returns the current topology, and the rest of the timeout. After the start of the process, it
// waits for the inventory, without which a result would silently lack the departed nodes.
func (f *Fleet) topology(ctx context.Context, timeout time.Duration) (topology, time.Duration, error) {
	if !f.Inventory.View().Ready {
		if _, err := f.nodes(f.expectedOnly(), ""); err != nil {
			return topology{}, 0, err
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(ctx, timeout/2)
		defer cancel()
		if f.Inventory.Wait(ctx) != nil {
			return topology{}, 0, query.Errorf(query.Unavailable, "this aggregator has just started, and is still reading which agents have which history; try again")
		}
		timeout -= time.Since(began)
	}
	return f.current(), timeout, nil
}

// withKinds returns the topology for a query that also reads some further kinds.
func (p topology) withKinds(more []copies.Kind) topology {
	p.kinds = slices.Concat(p.kinds, more)
	slices.Sort(p.kinds)
	p.kinds = slices.Compact(p.kinds)
	return p
}

func (p topology) expects(node string) bool {
	_, found := slices.BinarySearch(p.expected, node)
	return found
}

// registered returns a node of the register, or nil.
func (p topology) registered(node string) *register.Node { return p.inventory.Register.Node(node) }

// knownSince returns the [coverage.Coverage.KnownSince] of a period that begins at from.
func (p topology) knownSince(from int64) int64 {
	if !p.inventory.Ready {
		return 0
	}
	return p.inventory.Register.KnownSince(from)
}

// replicas returns the replicas of a node.
func (p topology) replicas(node string) replicas.Node {
	n := replicas.Of(p.inventory, node, p.expects(node), p.kinds...)
	n.ReadCreation(p.created)
	return n
}

// departed returns the nodes that have data of a period and are no longer expected.
func (p topology) departed(during period.Period) (all []indexGap) {
	expected := p.expected // It is sorted like the register.
	for n := range p.inventory.Register.Overlapping(during) {
		for len(expected) > 0 && expected[0] < n.Name {
			expected = expected[1:]
		}
		if len(expected) == 0 || expected[0] != n.Name {
			all = append(all, indexGap{node: n.Name})
		}
	}
	return all
}

// An indexGap describes a node that has samples outside the pod index: it has departed, or its agent lacks
// a part of its history.
type indexGap struct {
	node    string
	indexed period.Set // the time that the index covers
}

// An indexGapCache holds the result of [Fleet.indexGaps] for two views.
type indexGapCache struct {
	view     weak.Pointer[snapshot.View] // A view keeps the newest values of all nodes in memory.
	register *register.View
	nodes    []indexGap
}

// indexGaps returns the nodes that have samples outside the index of a view. It is cached, so that
// the cost of a query for one pod does not grow with the fleet.
func (f *Fleet) indexGaps(view *snapshot.View, r *register.View) []indexGap {
	c := f.lastIndexGaps.Load()
	if c == nil || c.view.Value() != view || c.register != r {
		c = &indexGapCache{view: weak.Make(view), register: r}
		for _, n := range r.Nodes() {
			var indexed period.Set
			if on, ok := view.On(n.Name); ok {
				indexed = on.Indexed()
			}
			if !indexed.Contains(n.Within(period.Period{To: register.Forever})) {
				c.nodes = append(c.nodes, indexGap{n.Name, indexed})
			}
		}
		f.lastIndexGaps.Store(c)
	}
	return c.nodes
}

// beyondIndex returns nodes, and the others that may have samples of the selection. The lists of
// their copies' namespaces decide that. Time that no list describes may hold any namespace, unless the
// pod locations rule it out.
func (f *Fleet) beyondIndex(known topology, nodes []string, others []indexGap, s *selection) []string {
	if len(others) == 0 {
		return nodes
	}
	unlisted := make(map[string]bool, len(others))
	for _, o := range others {
		unlisted[o.node] = true
	}
	for _, node := range nodes {
		delete(unlisted, node)
	}
	nodes = slices.Clip(nodes)
	var unknown []string
	since := map[string]int64{}
	for _, o := range others {
		if !unlisted[o.node] {
			continue
		}
		n := known.replicas(o.node)
		// No list has the namespaces of series, and the pod locations lack a container that outlives its Pod.
		if len(n.Unsampled(s.period())) > 0 {
			nodes = append(nodes, o.node)
		} else if !s.byNamespace() {
			if len(n.Needed(s.period())) > 0 {
				nodes = append(nodes, o.node)
			}
		} else if found, maybe := n.Contents(s.period(), o.indexed, s.matches); found {
			nodes = append(nodes, o.node)
		} else if maybe {
			unknown = append(unknown, o.node)
			since[o.node] = n.Needed(s.period())[0].From
		}
	}
	unknown = slices.DeleteFunc(unknown, f.ranNoPod(since, s.matches))
	return append(nodes, unknown...)
}

// probes returns node periods for the departed nodes that have samples of the selected namespace, but not
// in the selected period. Their holders report whether the selected pod has ever existed.
func (p topology) probes(others []indexGap, s *selection) (nodePeriods []NodePeriod) {
	for _, o := range others {
		if n := p.replicas(o.node); n.End() != 0 && len(n.Needed(s.period())) == 0 && n.Holder(s.namespace) != "" {
			nodePeriods = append(nodePeriods, NodePeriod{Node: o.node, From: s.from, To: s.to, probe: s.namespace})
			if s.pod == "" {
				break // one copy shows that the namespace has existed
			}
		}
	}
	return nodePeriods
}

// lackingSamples returns the nodes whose samples of a period were not kept, or have expired earlier than on
// other nodes. For a query of series, it includes the nodes that had series but no samples.
// Each value is the start of the earliest such time, in Unix seconds.
func (p topology) lackingSamples(during period.Period) map[string]int64 {
	nodes := map[string]int64{}
	add := func(node string, periods period.Set) {
		if len(periods) > 0 {
			nodes[node] = min(periods[0].From, cmp.Or(nodes[node], register.Forever))
		}
	}
	if p.direct != nil {
		for _, node := range p.direct.Known() {
			add(node, p.unkept(node).Within(during))
		}
	}
	if p.inventory.Register.MayHaveExpired(during) {
		for _, n := range p.inventory.Register.Nodes() {
			add(n.Name, p.inventory.Register.Expired(n, during))
		}
	}
	if slices.Contains(p.kinds, copies.Series) {
		for _, n := range p.inventory.Register.Nodes() {
			if len(n.Unsampled.Within(during)) > 0 {
				node := p.replicas(n.Name)
				add(n.Name, node.Unsampled(during))
			}
		}
	}
	return nodes
}

// addLackingSamples returns nodes, and the result of [topology.lackingSamples] for the selection. The pod index
// does not cover their time, so only the pod locations can rule such a node out.
func (f *Fleet) addLackingSamples(known topology, nodes []string, s *selection) []string {
	candidates := known.lackingSamples(s.period())
	for i := 0; i < len(nodes) && len(candidates) > 0; i++ {
		delete(candidates, nodes[i])
	}
	if len(candidates) == 0 {
		return nodes
	}
	more := slices.Sorted(maps.Keys(candidates))
	if s.byNamespace() {
		more = slices.DeleteFunc(more, f.ranNoPod(candidates, s.matches))
	}
	return slices.Concat(nodes, more)
}
