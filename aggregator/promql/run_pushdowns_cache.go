package promql

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// readCache looks up the first steps of the pushdown. It sets the groups if all steps are cached.
func (p *pushdown) readCache(ctx context.Context, q *querier) (err error) {
	op := p.Op
	at := seriesset.Steps{Start: op.Start, End: op.End, Every: op.Step.Milliseconds()}
	if at.Every == 0 || q.session.bypassesCache {
		return nil
	}
	var subjects []query.Subject
	selected := op.Subjects()
	if selected.Pods {
		subjects = append(subjects, query.Subject{Pods: true, Namespace: op.Matchers.Required(model.NamespaceLabel)})
	}
	if selected.Nodes {
		subjects = append(subjects, query.Subject{})
	}
	if op.Scraped && len(q.Shares().Matching(op.Matchers)) > 0 { // Any namespace of the caller may add shared series.
		subjects = append(subjects, query.Subject{Pods: true})
	}
	op.Start, op.End = 0, 0
	op.Join = op.Join.Timeless()
	p.cached, err = q.readCache(ctx, []any{op, op.Optional}, op.Join != nil, subjects, at, p.memory)
	if err != nil {
		return err
	}
	if err := p.readCachedCoverage(ctx, q); err != nil {
		return err
	}
	// A coverage includes the time between the windows of two steps, so the nodes must begin with the last cached one.
	partlyCached := 0 < p.cached.steps && p.cached.steps < at.Count()
	if partlyCached && op.Step > max(op.Window, op.Lookback) {
		p.cached.keep(p.cached.steps - 1)
	}
	p.groups = p.cached.whole()
	return nil
}

// readCachedCoverage sets the coverage of the cached steps, or drops them if they are outdated.
func (p *pushdown) readCachedCoverage(ctx context.Context, q *querier) (err error) {
	p.dropUncertainSteps()
	if p.cached.entry == nil {
		return nil
	}
	op := p.cachedOperation()
	holes := p.cached.entry.Holes
	holes.Uncollected = p.uncollectedOf(&op, holes)
	p.cachedCoverage, err = q.fleet.CachedCoverage(ctx, op, holes, q.session.opts.Timeout)
	if err != nil {
		return err
	}
	if p.cachedCoverage == nil {
		q.cache.Delete(p.cached.key)
		p.cached.keep(0)
		return nil
	}
	return p.memory.Reserve(p.cachedCoverage.Bytes())
}

// cachedOperation returns that of the cached steps.
func (p *pushdown) cachedOperation() eval.Operation {
	op := p.Op
	op.End = p.cached.at.At(p.cached.steps - 1)
	return op
}

// dropUncertainSteps ends the cached steps before any missed scrape whose effect on them is unknown.
func (p *pushdown) dropUncertainSteps() {
	for p.cached.entry != nil {
		op := p.cachedOperation()
		missed := p.cached.entry.Holes.Uncollected
		i := slices.IndexFunc(missed, op.NeedsCheck)
		if i < 0 {
			return
		}
		p.cached.keep(p.cached.at.Before(missed[i].From * 1000))
	}
}

// uncollectedOf returns the uncollected periods of the pushdown's first steps. They may end after those, because later steps need
// not report the rest of a missed scrape.
func (p *pushdown) uncollectedOf(first *eval.Operation, holes coverage.Holes) []coverage.Absence {
	isLater := func(a coverage.Absence) bool { return a.From >= first.Period().To }
	return slices.DeleteFunc(holes.Within(p.Op.Period()).Uncollected, isLater)
}

// writeCache stores the settled steps of the result, with their holes.
func (p *pushdown) writeCache(q *querier) {
	if p.cached.key == "" {
		return
	}
	var holes coverage.Holes
	if p.cached.entry != nil {
		holes = p.cached.entry.Holes
	}
	for _, part := range p.parts {
		if !part.isCacheable() {
			return
		}
		holes = holes.Union(part.outcome.Holes)
	}
	settledAfter := p.Op.SettledAfter(q.cfg.Resolution)
	settled := p.Op
	settled.End = min(settled.End, p.cached.time.Add(-settledAfter).UnixMilli())
	uncollected := p.uncollectedOf(&settled, holes)
	holes = holes.Within(settled.Slots(q.cfg.Resolution))
	holes.Uncollected = uncollected
	unverifiable := len(holes.Uncollected)+len(holes.Unwatched) > 0 || p.Op.Scraped && len(holes.Lost) > 0
	if unverifiable { // The register does not show when such data is restored.
		p.cached.maxAge = uncertainMaxAge
	}
	// A copy may still fill a recent gap, and [Fleet.Revision] covers only settled time.
	isRecent := func(gap coverage.Absence) bool { return gap.To > p.cached.time.Add(-query.SettledAfter).Unix() }
	if !slices.ContainsFunc(holes.Unsampled, isRecent) {
		q.writeCache(&p.cached, p.groups, holes, settledAfter)
	}
}

// isCacheable reports whether the part lacks nothing but its holes.
func (p *part) isCacheable() bool {
	switch {
	case len(p.outcome.Disabled) > 0:
		// The groups lack the nodes that were skipped, and [pushdown.fetch] will add to them. A copy may also
		// report a source as disabled only because its series have not arrived yet.
		return false
	case p.outcome.Coarse, p.outcome.Coverage.Misplaced():
		return false
	case p.op.Scraped: // Its holes omit the gaps.
		return p.outcome.Coverage.Final()
	}
	return p.outcome.Coverage.FinalExceptGaps()
}
