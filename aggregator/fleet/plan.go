package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A NodePeriod is the part of a query that concerns one node.
type NodePeriod struct {
	// Node is the node whose samples are read. The coverage reports this name.
	Node string
	// From and To are the first and the last slot of the period, in Unix seconds.
	From, To int64
	// Copied is the last slot that a copy of the node is known to have, or 0. Only [Reserved.Plan]
	// sets it.
	Copied int64

	named bool // the query names the node, which then counts even if it did not exist in the period
	// dated is set if the result places a sample at the time of its measurement, as PromQL does, instead of at its slot.
	dated bool
	until int64 // see [query.Request.Until]
	// probe is a namespace. If it is set, the node has no samples in the period, and a copy with that
	// namespace is queried only for [query.Reply.Known].
	probe string
}

func (t *NodePeriod) period() period.Period { return periodOf(t.From, t.To) }

// evaluated returns the period without the slots that are only read ahead.
func (t *NodePeriod) evaluated() period.Period {
	if t.until == 0 {
		return t.period()
	}
	return periodOf(t.From, min(t.To, t.until))
}

// periodOf returns the time from the first slot to the start of the last, inclusive. The slots are in Unix seconds.
func periodOf(first, last int64) period.Period {
	return period.Period{From: max(first, -register.Forever), To: min(last, register.Forever-1) + 1}
}

// A selection holds the parts of a query that determine its node periods.
type selection struct {
	node           string          // if set, the only node
	namespace, pod string          // if set, only nodes that may hold their samples
	where          *model.Selector // only its conditions on the node and the namespace apply
	from, to       int64           // Unix seconds
	until          int64           // see [query.Request.Until]
	anyDelay       bool            // see [query.Request.AnyDelay]
	// pods, if not nil, excludes the nodes that have no samples of them.
	pods *podList
	// older includes nodes whose samples of the pods all precede from. Their responses
	// distinguish a pod that has ended from an unknown one.
	older bool
	// latest is set if the query reads the snapshot instead of the agents.
	latest bool
	// everywhere is set if the namespaces of the grant rule out no node.
	everywhere bool
	// route limits the nodes of scraped series.
	route routing.Route
	// sources, if not empty, limits the plan to the nodes that may have read any of them.
	sources []labelled.Source
	// page, if not nil, limits the plan to the nodes of a part of a list. listsPods distinguishes the two lists.
	page      *query.Page
	listsPods bool
}

// A podList stands for the pods with any of some names in any of some namespaces.
type podList struct{ namespaces, names []string }

func (s *selection) period() period.Period { return periodOf(s.from, s.to) }

// byNamespace reports whether the selection excludes any namespace.
func (s *selection) byNamespace() bool {
	return s.namespace != "" || s.where.Constrains(model.NamespaceLabel)
}

// matches reports whether the selection includes a namespace.
func (s *selection) matches(namespace string) bool {
	return (s.namespace == "" || s.namespace == namespace) && s.where.Match(model.NamespaceLabel, namespace)
}

// A plan lists the node periods of a query.
type plan struct {
	nodePeriods []NodePeriod // shared with other plans, and thus read-only
	// view is the snapshot that the planner used, or nil.
	view *snapshot.View
	// absent is set if the namespace or pod is ruled out on every node.
	absent bool
	// ruledOut counts the nodes that the pod locations have ruled out.
	ruledOut int
	// offRoute counts the expected nodes that the route omits. They count as if they had responded without series.
	offRoute int
	// timeout is the part of the query's timeout that remains after planning.
	timeout time.Duration
	// knownSince becomes [coverage.Coverage.KnownSince]. unnamed are the lost nodes that the register only counts.
	knownSince int64
	unnamed    []register.Count
	// rest is the part of a list that follows the selected page.
	rest query.Rest
}

// plan returns the node periods of a selection under a grant that is not empty.
func (f *Fleet) plan(ctx context.Context, known topology, g query.Grant, s selection, timeout time.Duration) (plan, error) {
	s.node, s.where = g.Routing(s.node, s.where)
	if !s.everywhere {
		s.where = g.Narrow(s.where)
	}
	nodes, err := f.nodes(known, s.node)
	if err != nil {
		return plan{}, err
	}
	if s.route.Limited {
		return known.planRoute(ctx, &s, timeout)
	}
	p := plan{timeout: timeout}
	indexed := s.namespace != "" && s.node == ""
	mayPlace := f.PodLocations != nil && s.node == ""
	isPageOfPods := s.page != nil && s.listsPods
	if indexed || (mayPlace && s.byNamespace()) || isPageOfPods || s.latest {
		// A refresh may wait for nodes that the query does not need, so it gets only half
		// of the timeout.
		began := time.Now()
		p.view = f.view(ctx, s, timeout/2)
		p.timeout -= time.Since(began)
	}
	if indexed {
		since := s.from
		if s.older {
			since = 0
		}
		nodes = p.view.Candidates(s.namespace, s.pod, since)
	}
	if isPageOfPods && (!indexed || p.view.Has(s.namespace, "")) {
		nodes, p.rest = f.pageOfPods(known, &s, p.view, nodes)
		s.where = narrowToPage(s.where, s.page, p.rest)
	}
	if mayPlace && s.byNamespace() {
		candidates := len(nodes)
		nodes = f.ruleOut(nodes, p.view, s)
		if s.pods != nil {
			without := p.view.WithoutPods(s.pods.namespaces, s.pods.names, s.from)
			nodes = slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return without[node] })
		}
		p.ruledOut = candidates - len(nodes)
	}
	if s.node == "" || !known.expects(s.node) {
		p.knownSince = known.knownSince(s.period().From)
	}
	var probes []NodePeriod
	if known.inventory.Ready && s.node == "" {
		var others []indexGap
		if p.view != nil {
			others = f.indexGaps(p.view, known.inventory.Register)
		} else {
			others = known.departed(s.period())
		}
		nodes = f.beyondIndex(known, nodes, others, &s)
		if indexed && s.older && !s.anyDelay && !p.view.Has(s.namespace, s.pod) {
			probes = known.probes(others, &s)
		}
		p.describe(known.inventory.Register, s.period())
	}
	if s.node == "" && !s.latest {
		nodes = f.addLackingSamples(known, nodes, &s)
	}
	if len(s.sources) > 0 {
		nodes = known.readersOf(s.sources, nodes, s.period(), f.Resolution)
	}
	if s.page != nil && !s.listsPods {
		nodes, p.rest = f.pageOfNodes(known, &s, nodes)
	}
	p.absent = indexed && len(nodes)+len(probes)+len(p.unnamed) == 0
	p.nodePeriods, err = s.nodePeriods(ctx, nodes)
	p.nodePeriods = append(p.nodePeriods, probes...)
	return p, err
}

// planRoute returns the plan of a selection with a limited route. Its cost does not depend on the other nodes.
func (p topology) planRoute(ctx context.Context, s *selection, timeout time.Duration) (planned plan, err error) {
	planned = plan{timeout: timeout, offRoute: len(p.expected)}
	var nodes []string
	for _, node := range s.route.Nodes {
		isExpected := p.expects(node)
		if isExpected {
			planned.offRoute--
		}
		if isExpected || p.registered(node) != nil {
			nodes = append(nodes, node)
		}
	}
	planned.knownSince = p.knownSince(s.period().From)
	planned.describe(p.inventory.Register, s.period())
	planned.nodePeriods, err = s.nodePeriods(ctx, nodes)
	return planned, err
}

// shareNodePeriods replaces the node periods with equal ones of another plan, if there are any. A list of label
// names has dozens of such plans, and holds them while it waits for admission.
func (p *plan) shareNodePeriods(others []plan) {
	for _, other := range others {
		if slices.Equal(p.nodePeriods, other.nodePeriods) {
			p.nodePeriods = other.nodePeriods
			return
		}
	}
}

// describe records the lost nodes of a period that the register only counts.
func (p *plan) describe(r *register.View, during period.Period) {
	for _, u := range r.Unnamed(during) {
		u.Period = period.Set{u.Period}.Within(during).Bounds()
		p.unnamed = append(p.unnamed, u)
	}
}

// ruleOut returns nodes without those that ran no pod of the selected namespaces in the period.
// That takes two records: the index, up to a node's last report, and the pod locations since then.
// A node remains if either has such a pod, or if they do not span the period together.
func (f *Fleet) ruleOut(nodes []string, view *snapshot.View, s selection) []string {
	without := view.Without(s.matches, s.from)
	if s.older && !s.latest && !s.anyDelay && s.namespace != "" && !view.Has(s.namespace, s.pod) {
		for _, node := range view.Uncertain(s.namespace, s.pod) {
			delete(without, node) // Its response shows whether the pod has existed.
		}
	}
	isCandidate := func(node string) bool { _, ok := without[node]; return ok }
	if !slices.ContainsFunc(nodes, isCandidate) {
		return nodes // the usual case, which needs no pass over the pods
	}
	return slices.DeleteFunc(slices.Clone(nodes), f.ranNoPod(without, s.matches))
}

// ranNoPod returns a function that reports whether a node is in since, and has run no pod of a matching
// namespace since the time that it has there. Without pod locations, that is true of no node. ranNoPod changes since.
func (f *Fleet) ranNoPod(since map[string]int64, matches func(namespace string) bool) func(node string) bool {
	if f.PodLocations == nil || len(since) == 0 {
		return func(string) bool { return false }
	}
	f.PodLocations.RuleOut(since, matches)
	return func(node string) bool {
		_, remains := since[node]
		return remains
	}
}

// view returns a snapshot that is recent enough for the selection, or the best available one
// after the timeout.
func (f *Fleet) view(ctx context.Context, s selection, timeout time.Duration) *snapshot.View {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if s.latest {
		return f.Snapshot.Current(ctx)
	}
	return f.Snapshot.Locate(ctx, s.namespace, s.pod, s.to)
}

// nodePeriods assigns the period to each node that matches the selector.
func (s selection) nodePeriods(ctx context.Context, nodes []string) ([]NodePeriod, error) {
	nodePeriods := make([]NodePeriod, 0, len(nodes))
	for _, node := range nodes {
		if s.where != nil && ctx.Err() != nil { // A long regular expression is slow to match.
			return nil, ctx.Err()
		}
		if s.where.Match(model.NodeLabel, node) {
			nodePeriods = append(nodePeriods, NodePeriod{Node: node, From: s.from, To: s.to, named: s.node != "", dated: s.anyDelay, until: s.until})
		}
	}
	return nodePeriods, nil
}

// nodes returns all expected nodes, or only node if it is set. That node may also have departed.
func (f *Fleet) nodes(known topology, node string) ([]string, error) {
	if f.Searching != nil {
		if err := f.Searching(); err != nil {
			return nil, query.Errorf(query.Unavailable, "%v", err)
		}
	}
	nodes := known.expected
	switch {
	case len(nodes) == 0 && !f.Joined():
		return nil, query.Errorf(query.Unavailable, "no other member of the fleet was reached yet; see --join and /debug/roster")
	case node == "":
		return nodes, nil
	case slices.Contains(nodes, node), known.registered(node) != nil, len(known.unkept(node)) > 0:
		return []string{node}, nil
	}
	for _, u := range f.Expected.Unsupported() {
		if u.Node == node {
			return nil, query.Errorf(query.NotFound, "node %q cannot run the agent: %s", node, u.Reason)
		}
	}
	return nil, query.Errorf(query.NotFound, "node %q is not expected; this aggregator expects %s", node, obs.Count(len(nodes), "node"))
}

// nodesOf returns the node of each node period. The result is not nil.
func nodesOf(nodePeriods []NodePeriod) []string {
	nodes := make([]string, 0, len(nodePeriods))
	for _, t := range nodePeriods {
		nodes = append(nodes, t.Node)
	}
	return nodes
}
