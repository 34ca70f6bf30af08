package routing

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A match has the groups of targets that an operation may select.
type match struct {
	// likely may have served its metric. unlikely have not, as far as agents have reported.
	likely, unlikely []*history.Group
}

// match compares an operation with each group.
func (r *Router) match(ctx context.Context, s *selector, groups []history.Group) (m match, _ error) {
	for i := range groups {
		if err := ctx.Err(); err != nil { // A long regular expression is slow to match.
			return m, err
		}
		switch g := &groups[i]; s.chanceOf(g) {
		case likely:
			m.likely = append(m.likely, g)
		case unlikely:
			m.unlikely = append(m.unlikely, g)
		case none:
		}
	}
	if countNodes(m.unlikely) <= r.cfg.FewNodes {
		return match{likely: slices.Concat(m.likely, m.unlikely)}, nil
	}
	return m, nil
}

// IsServed reports whether a recent target that an operation may select has served its metric. A target that
// has ended before the operation's end does not count, because the refusal of its monitor may have ended it.
func (r *Router) IsServed(ctx context.Context, o *eval.Operation) bool {
	s := r.newSelector(o)
	groups, _ := r.cfg.Groups.All()
	end := min(o.End/1000, time.Now().Unix())
	for i := 0; i < len(groups) && ctx.Err() == nil; i++ {
		g := &groups[i]
		namespace := g.Labels.Get(model.NamespaceLabel)
		job := g.Labels.Get(targets.JobLabel)
		if s.chanceOf(g) == likely && job != "" && s.jobs.IsKnown(namespace, job, g.Pod) && r.outlasts(g, end) {
			return true
		}
	}
	return false
}

// outlasts reports whether any target of a group has not ended by some time, in Unix seconds.
func (r *Router) outlasts(g *history.Group, second int64) bool {
	for _, p := range r.cfg.Groups.NodesOf(g) {
		if p.To > second {
			return true
		}
	}
	return false
}

// A selector is an operation that is compared with groups.
type selector struct {
	*eval.Operation
	jobs        Jobs
	fewNodes    int
	withoutName model.Matchers
	// selectsReport is set if the name matches one of [targets.ScrapeMetrics].
	selectsReport bool
	pods          *podFilter
}

func (r *Router) newSelector(o *eval.Operation) *selector {
	s := &selector{Operation: o, jobs: r.cfg.Jobs, fewNodes: r.cfg.FewNodes, withoutName: o.Matchers.Without(model.NameLabel)}
	s.selectsReport = slices.ContainsFunc(targets.ScrapeMetrics(), func(report targets.Metric) bool {
		return o.Matchers.Match(model.NameLabel, report.Name)
	})
	s.pods = newPodFilter(o.Matchers)
	return s
}

// excludesPods reports whether all series of a group have pods that are not selected.
func (s *selector) excludesPods(g *history.Group) bool {
	return g.Fixed == targets.FixedAll && s.pods.excludes(targets.WorkloadOf(g.Pod))
}

// A chance is that of a group to have selected series; see [match].
type chance int

const (
	none chance = iota
	unlikely
	likely
)

func (s *selector) chanceOf(g *history.Group) chance {
	namespace := g.Labels.Get(model.NamespaceLabel)
	isInScope := namespace == "" || s.Scope.Has(namespace)
	switch {
	case !isInScope && g.Fixed != targets.FixedNone, !g.MayMatch(s.withoutName), s.excludesPods(g):
		return none
	case isInScope && s.selectsReport && hasLabels(g, s.withoutName), s.isServedBy(g):
		return likely
	case g.Nodes > s.fewNodes && (!isInScope || contradicts(g, s.withoutName)):
		// The DaemonSet of a network plugin often honours labels, and would draw every query to all nodes. If
		// it began to serve another job's metric, with that job's labels, results would have it a minute late.
		return none
	}
	return unlikely
}

// isServedBy reports whether a group has served a selected metric, or its metrics are unknown.
func (s *selector) isServedBy(g *history.Group) bool {
	namespace := g.Labels.Get(model.NamespaceLabel)
	job := g.Labels.Get(targets.JobLabel)
	return s.jobs.MayServe(namespace, job, g.Pod, s.Matchers) || g.Refused && s.jobs.IsEmpty(namespace, job, g.Pod)
}

// hasLabels reports whether the labels of a target in a group may satisfy some matchers.
func hasLabels(g *history.Group, ms model.Matchers) bool {
	for _, m := range ms {
		if !slices.Contains(g.Varying, m.Name) && !m.Matches(g.Labels.Get(m.Name)) {
			return false
		}
	}
	return true
}

// contradicts reports whether some matchers exclude a label of all targets in a group.
func contradicts(g *history.Group, ms model.Matchers) bool {
	return !targets.Outline{Labels: g.Labels, Fixed: targets.FixedAll}.MayMatch(ms)
}

// doubtful returns the nodes on which an unlikely group may have begun to serve the metric of an operation.
func (r *Router) doubtful(o *eval.Operation, unlikely []*history.Group) (nodes []string) {
	if len(unlikely) == 0 {
		return nil
	}
	uncataloged := r.cfg.Uncataloged(time.UnixMilli(o.End).Add(targets.Grace))
	if len(uncataloged) <= countNodes(unlikely) {
		return uncataloged
	}
	for _, g := range unlikely {
		for node := range r.cfg.Groups.NodesOf(g) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// countNodes counts a node once for each of its groups.
func countNodes(groups []*history.Group) (n int) {
	for _, g := range groups {
		n += g.Nodes
	}
	return n
}
