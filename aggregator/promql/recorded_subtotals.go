package promql

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// subtotalsAfter is the age from which the samples of a rule are added up. By then, a node that was down is known.
	subtotalsAfter = 10 * time.Minute
	// pieceSpans is how many spans are computed at a time. It is a day at the default interval.
	pieceSpans = 24
	// lossMaxAge is how long subtotals are cached that lack the data of a whole node. A holder may return with it.
	lossMaxAge = 6 * time.Hour
)

// needsOnlyTotals reports whether the result of a range selector's function follows from the sum and the count of its samples.
func needsOnlyTotals(hints *storage.SelectHints) bool {
	return hints.Func == "sum_over_time" || hints.Func == "count_over_time" || hints.Func == "avg_over_time"
}

// spansOf returns the settled spans of some evaluations that lie in all windows of a range selector, or nil.
func spansOf(at seriesset.Steps, hints *storage.SelectHints) *recording.Spans {
	settled := time.Now().Add(-subtotalsAfter).UnixMilli()
	spans, ok := recording.SpansOf(at, hints.End-hints.Range+1, min(hints.Start+hints.Range-1, settled))
	// The cache of steps serves a graph better if its windows have little in common.
	if movesFar := hints.End-hints.Start-hints.Range > (spans.End-spans.Start)/4; !ok || movesFar {
		return nil
	}
	return &spans
}

// A subtotalRead collects the values of a rule for a function that needs only their totals. The error budget of an SLO is such
// a function of weeks. The cache has the subtotals of its spans, so a repeated query computes only the ends of its window.
type subtotalRead struct {
	*ruleValues
	spans recording.Spans
	// back is how far before an evaluation the rule reads.
	back    time.Duration
	covered *sharedUnion
}

// run is like [ruleValues.add].
func (r *subtotalRead) run(ctx context.Context, at seriesset.Steps) error {
	middle := r.spans.Evaluations()
	ends := r.part(r.found)
	r.covered = ends.querier.covered
	if err := ends.addPast(ctx, seriesset.Steps{Start: at.Start, End: middle.Start - at.Every, Every: at.Every}); err != nil {
		return err
	}
	subtotals, err := r.subtotals(ctx)
	if err != nil {
		return err
	}
	err = r.spans.Expand(recording.Subtotals(subtotals), r.rule.Name, func(l labels.Labels, values []promql.FPoint) error {
		r.found[l] = append(r.found[l], values...)
		return r.set.Reserve(seriesset.EntryBytes + int64(l.ByteSize()) + int64(cap(r.found[l]))*seriesset.PointBytes)
	})
	if err != nil {
		return err
	}
	if err := ends.add(ctx, seriesset.Steps{Start: middle.End + at.Every, End: at.End, Every: at.Every}); err != nil {
		return err
	}
	// The last query has hidden the nodes of the cached holes, if the caller may not see them.
	return r.querier.reportMissing(r.covered.coverage(), r.set)
}

// part returns a collector with a coverage of its own.
func (r *subtotalRead) part(found map[labels.Labels][]promql.FPoint) *ruleValues {
	part := *r.ruleValues
	part.found = found
	part.querier = r.querier.using(r.querier.resolver)
	part.querier.covered = r.querier.session.newUnion()
	part.querier.session.bypassesCache = true
	return &part
}

// subtotals returns those of all spans. It computes and caches the missing ones.
func (r *subtotalRead) subtotals(ctx context.Context) (cache.Groups, error) {
	q := r.querier
	key := []any{r.rule.Rule, r.matchers, r.asWritten, r.timing.window, q.resolver.View.Optional}
	podsAndNodes := []query.Subject{{Pods: true, Namespace: r.rule.Namespace}, {}}
	cached, err := q.readCache(ctx, key, false, podsAndNodes, r.spans.Steps, r.set)
	if err != nil {
		return nil, err
	}
	var holes coverage.Holes
	if cached.entry != nil {
		holes = cached.entry.Holes.Within(r.period())
		r.covered.add(coverageOf(holes))
	}
	all := concatenation{groups: cache.Groups{}, steps: r.spans.Count(), memory: r.set}
	if err := cached.addTo(&all); err != nil {
		return nil, err
	}
	// Each piece is cached at once. It then outlasts a timeout, and needs no node that went down later.
	isFinal := true
	for first := cached.steps; first < r.spans.Count(); first += pieceSpans {
		spans := r.spans.Piece(first, pieceSpans)
		piece := r.part(map[labels.Labels][]promql.FPoint{})
		computed, err := r.compute(ctx, piece, spans)
		if err != nil {
			return nil, err
		}
		for l, values := range computed {
			if err := all.put(l, first, values); err != nil {
				return nil, err
			}
		}
		covered := piece.querier.covered.coverage()
		r.covered.add(covered)
		isFinal = isFinal && covered.Final()
		if isFinal {
			holes = holes.Union(covered.Holes())
			cached.at.End = spans.End
			cached.maxAge = maxAgeWith(holes)
			q.writeCache(&cached, all.groups, holes, subtotalsAfter)
		}
	}
	return all.groups, nil
}

// maxAgeWith returns how long subtotals with some holes may be cached, or 0 if they are final.
func maxAgeWith(holes coverage.Holes) time.Duration {
	isOfNode := func(a coverage.Absence) bool { return !a.OfTarget() && a.Why != coverage.Expired }
	if slices.ContainsFunc(slices.Concat(holes.Lost, holes.Uncollected), isOfNode) {
		return lossMaxAge
	}
	return 0
}

// compute evaluates the rule in some spans, with an empty collector.
func (r *subtotalRead) compute(ctx context.Context, part *ruleValues, spans recording.Spans) (recording.Subtotals, error) {
	part.set = r.querier.newSet()
	defer part.set.Release()
	if err := part.addPast(ctx, spans.Evaluations()); err != nil {
		return nil, err
	}
	sumsAndCounts := 2 * len(part.found) * spans.Count()
	if err := r.set.Reserve(int64(sumsAndCounts) * seriesset.ValueBytes); err != nil {
		return nil, err
	}
	return spans.Subtotals(part.found), nil
}

// period returns the time of the samples from which the spans are computed.
func (r *subtotalRead) period() period.Period {
	at := r.spans.Evaluations()
	back := max(r.back, labelled.ScrapedLifetime)
	return period.Period{From: (at.Start - back.Milliseconds()) / 1000, To: at.End/1000 + 1}
}

// coverageOf returns that of the nodes with lost or uncollected periods.
func coverageOf(holes coverage.Holes) *coverage.Coverage {
	c := &coverage.Coverage{Lost: holes.Lost, Uncollected: holes.Uncollected}
	for _, a := range holes.Uncollected {
		c.Nodes = append(c.Nodes, a.Node)
	}
	return c
}
