package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A statesPeriod is a node whose log is read at an agent.
type statesPeriod struct {
	NodePeriod
	// sampled is set if the query also reads samples of the node.
	sampled bool
}

// readMemory runs the query on the logs of the nodes for which memory suffices. It returns the other
// nodes, and the rest of the timeout.
func (r *statesRun) readMemory(ctx context.Context, timeout time.Duration) ([]statesPeriod, time.Duration, error) {
	remote, timeout, err := r.planSamples(ctx, timeout)
	if err != nil || !r.narrowKinds() {
		return remote, timeout, err
	}
	planned := make(map[string]bool, len(remote))
	for _, t := range remote {
		planned[t.Node] = true
	}
	narrow := r.excludesNamespaces()
	memory := r.newMemoryReader()
	elapsed := period.Of(r.elapsed)
	// The watch has seen all kills of that time.
	needsOnlyKills := r.selectsOnlyKills() && r.fleet.hasPodLocationsSince(r.elapsed.From)
	candidates := map[string]int64{} // the nodes that the pod locations may rule out
	for _, node := range r.candidates() {
		if err := ctx.Err(); err != nil {
			return nil, 0, err
		}
		if planned[node] || !r.selects(node) {
			continue
		}
		log := memory.read(node)
		isIrrelevant := needsOnlyKills && !r.recorder.MayHaveSeenKill(node, r.elapsed.From)
		if r.query.NeedsStates() && !log.Watched.Contains(elapsed) && !isIrrelevant {
			remote = append(remote, statesPeriod{NodePeriod: NodePeriod{Node: node, From: r.query.From, To: r.query.To - 1}})
			if narrow && !memory.selects(node, &log) {
				candidates[node] = r.elapsed.From
			}
			continue
		}
		if err := r.runLocally(node, log); err != nil {
			return nil, 0, err
		}
		isCounted := !narrow && r.known.expects(node)
		if isCounted || memory.selects(node, &log) {
			r.count(node)
		}
	}
	ruledOut := r.ruleOut(candidates)
	remote = slices.DeleteFunc(remote, func(t statesPeriod) bool { return ruledOut(t.Node) })
	return remote, timeout, nil
}

// selectsOnlyKills reports whether the query is for the events of OOM kills, as for each list of problems.
func (r *statesRun) selectsOnlyKills() bool {
	return r.query.Events != nil && slices.Equal(r.query.Events.Types, []events.Type{events.OOMKill})
}

// planSamples returns the nodes whose samples the operation needs.
func (r *statesRun) planSamples(ctx context.Context, timeout time.Duration) ([]statesPeriod, time.Duration, error) {
	q, g := &r.query, cmp.Or(r.scope.pods, r.scope.nodes)
	if !q.NeedsSamples() || g == nil || g.Empty() {
		return nil, timeout, nil
	}
	p, err := r.fleet.plan(ctx, r.known, *g, selection{namespace: q.Namespace, pod: q.Name, where: r.scope.where, from: q.From, to: q.To - 1, anyDelay: true}, timeout)
	if err != nil {
		return nil, 0, err
	}
	unwatched := r.covered.Unwatched
	r.covered = p.coverage()
	r.covered.Unwatched = unwatched
	nodePeriods := make([]statesPeriod, len(p.nodePeriods))
	for i, t := range p.nodePeriods {
		t.dated = false
		nodePeriods[i] = statesPeriod{t, true}
	}
	return nodePeriods, p.timeout, nil
}

// narrowKinds leaves the query with the watched kinds that the logs of nodes hold. If there are none, it
// returns false and changes nothing.
func (r *statesRun) narrowKinds() bool {
	kinds := slices.DeleteFunc(slices.Clone(r.query.Kinds), func(kind state.Kind) bool {
		return !onNodes(kind) || r.recorder.Unrecorded(kind) != nil
	})
	if len(kinds) > 0 {
		r.query.Kinds = kinds
	}
	return len(kinds) > 0
}

// candidates returns the sorted nodes that may have a log of the period. The pod index cannot rule out
// any, because it lacks the pods that have no samples.
func (r *statesRun) candidates() []string {
	nodes := append(r.recorder.Nodes(), r.known.expected...)
	for _, departed := range r.known.departed(r.elapsed) {
		nodes = append(nodes, departed.node)
	}
	if !r.inMemory() {
		watchedSince := r.nodesWatchedSince()
		for _, n := range r.known.inventory.Register.Nodes() {
			mayOverlap := len(n.Listed) == 0 || n.Listed[0].From < r.elapsed.To && max(n.Listed.Bounds().To, watchedSince) >= r.elapsed.From
			if mayOverlap && !r.known.expects(n.Name) && len(r.unobserved(n.Name)) > 0 {
				nodes = append(nodes, n.Name)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// selects reports whether the query may select a part of a node's log.
func (r *statesRun) selects(node string) bool {
	onlyNode := len(r.query.Kinds) == 1 && r.query.Kinds[0] == state.KindNode
	return r.scope.routing.Match(model.NodeLabel, node) && (!onlyNode || r.query.Matches(state.Ref{Name: node}))
}

// matches reports whether the query selects the objects of a namespace.
func (r *statesRun) matches(namespace string) bool {
	return (&selection{namespace: r.query.Namespace, where: r.query.Where}).matches(namespace)
}

// excludesNamespaces reports whether the query selects only the pods of some namespaces, or their events.
func (r *statesRun) excludesNamespaces() bool {
	q := &r.query
	clusterScoped := r.matches("") && slices.ContainsFunc(q.Kinds, outsideNamespaces)
	return (q.Namespace != "" || q.Where.Constrains(model.NamespaceLabel)) && !clusterScoped
}
