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

// fewNodes is the number of nodes that are queried rather than ruled out by the metrics of their jobs.
const fewNodes = 64

// A match has the groups of targets that an operation may select.
type match struct {
	// likely may have served its metric. unlikely have not, as far as agents have reported.
	likely, unlikely []*history.Group
}

// match compares an operation with each group.
func (r *Router) match(ctx context.Context, o *eval.Operation, groups []history.Group) (m match, _ error) {
	selectsReport := slices.ContainsFunc(targets.ScrapeMetrics(), func(report targets.Metric) bool {
		return o.Matchers.Match(model.NameLabel, report.Name)
	})
	for i := range groups {
		if err := ctx.Err(); err != nil { // A long regular expression is slow to match.
			return m, err
		}
		g := &groups[i]
		namespace := g.Labels.Get(model.NamespaceLabel)
		isInScope := namespace == "" || o.Scope.Has(namespace)
		switch {
		case !isInScope && g.Fixed != targets.FixedNone:
		case isInScope && selectsReport && hasLabels(g, o.Matchers):
			m.likely = append(m.likely, g)
		case !g.MayMatch(o.Matchers):
		case r.mayServe(g, o.Matchers):
			m.likely = append(m.likely, g)
		case g.Nodes > fewNodes && (!isInScope || contradicts(g, o.Matchers)):
			// The DaemonSet of a network plugin often honours labels, and would draw every query to all nodes. If
			// it began to serve another job's metric, with that job's labels, results would have it a minute late.
		default:
			m.unlikely = append(m.unlikely, g)
		}
	}
	if countNodes(m.unlikely) <= fewNodes {
		return match{likely: slices.Concat(m.likely, m.unlikely)}, nil
	}
	return m, nil
}

// hasLabels reports whether the labels of a target in a group may satisfy a selector, apart from the metric's name.
func hasLabels(g *history.Group, selector model.Matchers) bool {
	for _, m := range selector {
		if m.Name != model.NameLabel && !slices.Contains(g.Varying, m.Name) && !m.Matches(g.Labels.Get(m.Name)) {
			return false
		}
	}
	return true
}

// contradicts reports whether a selector excludes a label of all targets in a group.
func contradicts(g *history.Group, selector model.Matchers) bool {
	return !targets.Outline{Labels: g.Labels, Fixed: targets.FixedAll}.MayMatch(selector)
}

// mayServe reports whether a group has served a selected metric, or none at all.
func (r *Router) mayServe(g *history.Group, selector model.Matchers) bool {
	namespace := g.Labels.Get(model.NamespaceLabel)
	job := g.Labels.Get(targets.JobLabel)
	return r.cfg.Jobs.MayServe(namespace, job, g.Pod, selector) || r.cfg.Jobs.IsEmpty(namespace, job, g.Pod)
}

// doubtful returns the nodes on which an unlikely group may have begun to serve the metric of an operation.
//
// That omits a target which was the first of its job to serve the metric, and ended within the same minute.
func (r *Router) doubtful(o *eval.Operation, unlikely []*history.Group) (nodes []string) {
	if len(unlikely) == 0 {
		return nil
	}
	uncataloged := r.cfg.Uncataloged(time.UnixMilli(o.End).Add(eval.Grace))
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
