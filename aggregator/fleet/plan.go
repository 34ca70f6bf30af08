package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Target is the part of a query that one agent serves.
type Target struct {
	// Node is the node whose samples are read. The coverage reports this name.
	Node string
	// Agent is the node whose agent receives the request. Each agent serves its own node.
	Agent string
	// From and To are the first and the last slot of the period, in Unix seconds.
	From, To int64
}

// A selection holds the parts of a query that determine its targets.
type selection struct {
	node           string          // if set, the only node
	namespace, pod string          // if set, only nodes that may hold their samples
	where          *model.Selector // only its conditions on the node and the namespace apply
	from, to       int64           // Unix seconds
	anyDelay       bool            // see [query.Request.AnyDelay]
	// older includes nodes whose samples of the pods all precede from. Their responses
	// distinguish a pod that has ended from an unknown one.
	older bool
	// latest is set if the query reads the snapshot instead of the agents.
	latest bool
}

// A plan lists the targets of a query.
type plan struct {
	targets []Target
	// view is the snapshot that the planner used, or nil.
	view *snapshot.View
	// absent is set if the namespace or pod is ruled out on every node.
	absent bool
	// ruledOut counts the nodes that are no targets because of the placements.
	ruledOut int
	// timeout is the part of the query's timeout that remains after planning.
	timeout time.Duration
}

// plan returns the targets of a selection under a grant that is not empty.
func (f *Fleet) plan(ctx context.Context, g query.Grant, s selection, timeout time.Duration) (plan, error) {
	s.node, s.where = g.Routing(s.node, s.where)
	s.where = g.Narrow(s.where)
	nodes, err := f.expected(s.node)
	if err != nil {
		return plan{}, err
	}
	p := plan{timeout: timeout}
	indexed := s.namespace != "" && s.node == ""
	placed := f.Placements != nil && s.node == "" && (indexed || s.where.Constrains(model.NamespaceLabel))
	if indexed || placed || s.latest {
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
	if placed {
		candidates := len(nodes)
		nodes = f.ruleOut(nodes, p.view, s)
		p.ruledOut = candidates - len(nodes)
	}
	p.absent = indexed && len(nodes) == 0
	p.targets, err = s.targets(ctx, nodes)
	return p, err
}

// ruleOut returns nodes without those that ran no pod of the selected namespaces in the period.
// That takes two sources: the index, up to a node's last report, and the placements since then.
// A node remains if either has such a pod, or if they do not span the period together.
func (f *Fleet) ruleOut(nodes []string, view *snapshot.View, s selection) []string {
	matches := func(namespace string) bool {
		return (s.namespace == "" || s.namespace == namespace) && s.where.Match(model.NamespaceLabel, namespace)
	}
	without := view.Without(matches, s.from)
	ruledOut := func(node string) bool { _, ok := without[node]; return ok }
	if !slices.ContainsFunc(nodes, ruledOut) {
		return nodes // the usual case, which needs no pass over the pods
	}
	f.Placements.RuleOut(without, matches)
	return slices.DeleteFunc(slices.Clone(nodes), ruledOut)
}

// Plan returns the targets that hold samples of the named pods between two slots, in Unix
// seconds. If namespace is empty, the names are those of nodes. Plan returns only nodes of the
// given view, and never waits for a refresh. The caller may change the period of each target.
// A namespace outside the scope is an error.
func (r *Reserved) Plan(ctx context.Context, view *snapshot.View, namespace string, names []string, from, to int64) ([]Target, error) {
	g, err := r.policy.Scope(ctx).Samples(ctx, query.Subject{Pods: namespace != "", Namespace: namespace})
	if err != nil || g.Empty() {
		return nil, cmp.Or(err, g.Refusal)
	}
	s := selection{from: from, to: to}
	if namespace != "" {
		return s.targets(ctx, view.Holders(namespace, names, from))
	}
	var nodes []string
	for _, name := range names {
		if n, ok := view.On(name); ok {
			nodes = append(nodes, n.Name()) // name may be part of a long URL, which it would retain
		}
	}
	return s.targets(ctx, nodes)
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

// targets assigns an agent and a period to each node that matches the selector.
func (s selection) targets(ctx context.Context, nodes []string) ([]Target, error) {
	targets := make([]Target, 0, len(nodes))
	for _, node := range nodes {
		if s.where != nil && ctx.Err() != nil { // A long regular expression is slow to match.
			return nil, ctx.Err()
		}
		if s.where.Match(model.NodeLabel, node) {
			targets = append(targets, Target{Node: node, Agent: node, From: s.from, To: s.to})
		}
	}
	return targets, nil
}

// expected returns the nodes that should respond: all of them, or only node if it is set.
func (f *Fleet) expected(node string) ([]string, error) {
	nodes := f.Expected.Nodes()
	switch {
	case len(nodes) == 0 && !f.Joined():
		return nil, query.Errorf(query.Unavailable, "no other member of the fleet was reached yet; see --join and /debug/roster")
	case node == "":
		return nodes, nil
	case slices.Contains(nodes, node):
		return []string{node}, nil
	}
	for _, u := range f.Expected.Unsupported() {
		if u.Node == node {
			return nil, query.Errorf(query.NotFound, "node %q cannot run the agent: %s", node, u.Reason)
		}
	}
	return nil, query.Errorf(query.NotFound, "node %q is not expected; this aggregator expects %s", node, obs.Count(len(nodes), "node"))
}

// nodesOf returns the node of each target. The result is not nil.
func nodesOf(targets []Target) []string {
	nodes := make([]string, 0, len(targets))
	for _, t := range targets {
		nodes = append(nodes, t.Node)
	}
	return nodes
}
