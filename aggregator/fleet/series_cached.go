package fleet

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// CachedCoverage returns the coverage that [Scoped.Series] would report for an aggregate whose steps are cached, if
// all agents responded. holes are those of the outcomes from which the steps came. The operation is planned again,
// because the nodes that count depend on its period, but it is not sent.
// The uncollected periods are reported as they are, because a missed scrape may reach beyond the cached steps.
//
// The result is nil if the holes are outdated, as after lost samples were restored. The steps must then be computed again. That
// is not noticed for lost scrapes.
func (s *Scoped) CachedCoverage(ctx context.Context, o eval.Operation, holes coverage.Holes, timeout time.Duration) (*coverage.Coverage, error) {
	parts, err := s.scopeWithShares(ctx, o, 1)
	if err != nil {
		return nil, err
	}
	if len(parts) == 1 {
		return s.cachedCoverageOf(ctx, parts[0], o, holes, timeout)
	}
	var all coverage.Union
	for _, part := range parts {
		covered, err := s.cachedCoverageOf(ctx, part, o, holes, timeout)
		if err != nil || covered == nil {
			return nil, err
		}
		all.Add(covered)
	}
	return new(all.Coverage()), nil
}

// cachedCoverageOf is like [Scoped.CachedCoverage], for one result of [Scoped.scopeWithShares].
func (s *Scoped) cachedCoverageOf(
	ctx context.Context, op *seriesOperation, o eval.Operation, holes coverage.Holes, timeout time.Duration,
) (*coverage.Coverage, error) {
	if op.grant.Empty() {
		return new(coverage.Coverage), nil
	}
	known, timeout, err := s.fleet.topology(ctx, timeout)
	if err != nil {
		return nil, err
	}
	if !o.Summary {
		known.kinds = []copies.Kind{copies.Series}
	}
	p, err := s.fleet.plan(ctx, known, op.grant, op.selection, timeout)
	if err != nil {
		return nil, err
	}
	c := s.fleet.assumeCoverage(known, &p, &o, holes.Within(op.period()))
	c.Uncollected = holes.Uncollected
	holes = holes.Within(op.period())
	exact := holes.Within(o.Period())
	c.Unwatched = exact.Unwatched
	if o.Scraped { // A loss counts only if it concerns the targets, which the plan does not show.
		holes.Lost = exact.Lost
		c.Lost = exact.Lost
		countUnplanned(&c)
	}
	if !slices.Equal(c.NamedLost(), coverage.Merge(holes.Lost)) || slices.ContainsFunc(holes.Unsampled, known.hasExpired) {
		return nil, nil
	}
	op.grant.Redact(&c)
	return &c, nil
}

// assumeCoverage returns the coverage of a plan whose agents deliver all that they may have, and report the gaps of holes.
func (f *Fleet) assumeCoverage(known topology, p *plan, o *eval.Operation, holes coverage.Holes) coverage.Coverage {
	gaps := map[string][]query.Gap{}
	for _, a := range holes.Unsampled {
		gaps[a.Node] = append(gaps[a.Node], query.Gap{From: a.From, To: a.To - 1})
	}
	lacksSource := map[string]bool{}
	for _, a := range holes.Within(o.Period()).Unstored {
		lacksSource[a.Node] = true
	}
	c := p.coverage()
	for _, t := range p.nodePeriods {
		from := known.nodeQuery(t)
		from.pieces = from.replicas.Choose(from.period)
		from.exempt = from.replicas.Rest(from.period, nil).Missing
		_, whole := from.report(&c, t)
		gapsMatter := o.Summary || lacksSource[t.Node] // Sources may go on while the kubelet is down.
		if whole && gapsMatter {
			sampleGaps := query.SampleGaps{Gaps: from.replicas.Gaps(from.period, f.Resolution, gaps[t.Node])}
			sampleGaps.Record(&c, t.Node, &query.Request{Query: model.Query{From: t.From, To: t.To}})
		}
	}
	return c
}

// countUnplanned counts the nodes without an agent whose targets are absent.
func countUnplanned(c *coverage.Coverage) {
	unplanned := map[string]bool{}
	for _, a := range c.Uncollected {
		unplanned[a.Node] = true
	}
	for _, node := range c.Nodes {
		delete(unplanned, node)
	}
	c.Add(&coverage.Coverage{Expected: len(unplanned), Answered: len(unplanned), Nodes: slices.Collect(maps.Keys(unplanned))})
}

// hasExpired reports whether a gap has ended before the retention of its node, so that agents may no longer report it.
func (p topology) hasExpired(gap coverage.Absence) bool {
	n := p.registered(gap.Node)
	return n != nil && gap.To < time.Now().Unix()-n.Retention
}

// addHoles adds the gaps of a node to the outcome. reply is nil if no agent has delivered.
func (o *seriesOperation) addHoles(node string, gaps []query.Gap, reply *seriesReply) {
	if len(gaps) == 0 || o.sent.Scraped {
		return
	}
	holes := &o.outcome.Holes
	for _, g := range gaps {
		holes.Unsampled = append(holes.Unsampled, coverage.Absence{Node: node, From: g.From, To: g.To + 1})
	}
	if o.sent.Summary {
		return
	}
	var report eval.Report
	if reply != nil {
		report = reply.Report
	}
	for _, p := range report.Unstored(&o.sent) {
		holes.Unstored = append(holes.Unstored, coverage.Absence{Node: node, From: p.From, To: p.To})
	}
}
