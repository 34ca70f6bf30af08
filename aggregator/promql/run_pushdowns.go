package promql

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A pushdown is an aggregation that nodes compute, with its result.
type pushdown struct {
	*plan.Pushdown
	// groups is nil until it is computed. Values that are also in the cache must not be modified.
	groups cache.Groups
	// parts have the steps that were not cached.
	parts  []*part
	memory *seriesset.Set // accounts for the groups
	cached cacheLookup
	// cachedCoverage is that of the cached steps, or nil if there are none.
	cachedCoverage *coverage.Coverage
}

// A part is one operation of a pushdown; see [plan.Split].
type part struct {
	op    eval.Operation
	first int // the index of its first step in the pushdown
	// groups is the result until the pushdown has taken it.
	groups  []eval.Group
	outcome eval.Outcome
	memory  *seriesset.Set // accounts for the groups
	// outcomeMemory accounts for the outcome, which may outlive the groups.
	outcomeMemory *seriesset.Set
}

func (q *querier) newPart(op eval.Operation, first int) *part {
	return &part{op: op, first: first, memory: q.newSet(), outcomeMemory: q.newSet()}
}

func (p *part) newMerger(maxSamples int) *eval.Merger {
	if p.op.Operator == "" && p.op.Top == 0 {
		maxSamples = math.MaxInt // The engine applies the limit, and counts no steps without a value.
	}
	m := eval.NewMerger(p.op, maxSamples)
	m.Charge(p.memory.Reserve)
	return m
}

func (p *part) release() {
	p.groups = nil
	p.memory.Release()
	p.outcomeMemory.Release()
}

// runPushdowns sets the results of some pushdowns. The nodes compute the steps that are not cached.
func (q *querier) runPushdowns(ctx context.Context, all []*pushdown) error {
	var uncached []*pushdown
	for _, p := range all {
		if err := p.readCache(ctx, q); err != nil {
			return err
		}
		if p.groups == nil {
			p.split(q)
			uncached = append(uncached, p)
		}
	}
	splitsLong := func(p *pushdown) bool { return len(p.parts) > 1 && query.IsLong(p.Op.Period()) }
	if slices.ContainsFunc(uncached, splitsLong) && q.cfg.hasLongRetention() {
		ctx = fleet.AsLong(ctx)
	}
	if err := q.runRequests(ctx, requestsOf(uncached)); err != nil {
		return err
	}
	if err := q.repeatMovedOperands(ctx, uncached); err != nil {
		return err
	}
	for _, p := range uncached {
		if err := p.repairMoved(ctx, q); err != nil {
			return err
		}
		if err := p.join(); err != nil {
			return err
		}
		p.writeCache(q)
	}
	return nil
}

// split sets the parts.
func (p *pushdown) split(q *querier) {
	rest := p.Op
	rest.Start += p.cached.length()
	first := p.cached.steps
	for _, op := range plan.Split(rest) {
		p.parts = append(p.parts, q.newPart(op, first))
		first += op.Steps()
	}
}

// requestsOf returns the parts that share a request to each node. The parts of one pushdown never do, because
// the response would have all its steps at once.
func requestsOf(all []*pushdown) (requests [][]*part) {
	for i := 0; ; i++ {
		// Older agents can compute the sources, but only in requests without the summary or scraped series.
		var ofSummary, ofSources, scraped, joins []*part
		for _, p := range all {
			switch {
			case i >= len(p.parts):
			case p.Op.Join != nil:
				joins = append(joins, p.parts[i])
			case p.Op.Summary:
				ofSummary = append(ofSummary, p.parts[i])
			case p.Op.Scraped:
				scraped = append(scraped, p.parts[i])
			default:
				ofSources = append(ofSources, p.parts[i])
			}
		}
		if len(joins)+len(ofSummary)+len(ofSources)+len(scraped) == 0 {
			return requests
		}
		requests = slices.AppendSeq(requests, slices.Chunk(joins, 1))
		requests = slices.AppendSeq(requests, slices.Chunk(ofSummary, maxFetches))
		requests = slices.AppendSeq(requests, slices.Chunk(ofSources, maxFetches))
		requests = slices.AppendSeq(requests, slices.Chunk(scraped, maxFetches))
	}
}

// runRequests runs two requests at a time, so that a query of the summary and a source waits for a slow node
// only once.
func (q *querier) runRequests(ctx context.Context, requests [][]*part) error {
	if len(requests) == 1 {
		return q.runParts(ctx, requests[0])
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	running := batch.NewGroup(ctx, 2)
	for _, parts := range requests {
		running.Go(func() {
			if err := obs.Guard(q.log, func() error { return q.runParts(ctx, parts) }); err != nil {
				abort(err)
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// runParts computes some parts with one request to each node.
func (q *querier) runParts(ctx context.Context, parts []*part) error {
	mergers := make([]*eval.Merger, len(parts))
	for i, p := range parts {
		mergers[i] = p.newMerger(q.cfg.MaxSamples)
	}
	outcomes, err := q.runSeries(ctx, mergers...)
	if err != nil {
		return err
	}
	for i, p := range parts {
		p.groups = mergers[i].Groups()
		p.outcome = outcomes[i]
		if err := p.outcomeMemory.Reserve(p.outcome.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// join sets the groups to the cached steps and those of the parts.
func (p *pushdown) join() error {
	joined := concatenation{groups: cache.Groups{}, steps: p.Op.Steps(), memory: p.memory}
	if err := p.cached.addTo(&joined); err != nil {
		return err
	}
	for _, part := range p.parts {
		for _, g := range part.groups {
			if err := joined.put(g.Labels, part.first, g.Values); err != nil {
				return err
			}
		}
		part.groups = nil
		if part.op.Steps() < joined.steps { // Its values were copied.
			part.memory.Release()
		}
	}
	p.groups = joined.groups
	return nil
}

// release returns the memory of the result to the session.
func (p *pushdown) release() {
	p.memory.Release()
	for _, part := range p.parts {
		part.release()
	}
}

// coverage returns that of all steps.
func (p *pushdown) coverage() *coverage.Coverage {
	if len(p.parts) == 1 && p.cachedCoverage == nil {
		return &p.parts[0].outcome.Coverage
	}
	all := coverage.Union{OfParts: len(p.parts) > 1}
	if p.cachedCoverage != nil {
		all.Add(p.cachedCoverage)
	}
	for _, part := range p.parts {
		all.Add(&part.outcome.Coverage)
	}
	return new(all.Coverage())
}

// fetch adds the groups to the set. The result must have been computed.
func (p *pushdown) fetch(ctx context.Context, q *querier, at seriesset.Steps, set *seriesset.Set) error {
	groups := p.groups
	if f := p.Op.Function; p.Op.Operator == "" && f != "" && f != "last_over_time" { // The other functions drop the name.
		groups = make(cache.Groups, len(p.groups))
		for l, values := range p.groups {
			groups[l.DropReserved(func(name string) bool { return name == model.NameLabel })] = values
		}
	}
	for _, part := range p.parts {
		if len(part.outcome.Skipped) == 0 {
			continue
		}
		// The groups are not in the cache, so they may be modified.
		rest := remainder{Pushdown: p.Pushdown, part: part, steps: at, groups: groups, set: set}
		if err := rest.add(ctx, q); err != nil {
			return err
		}
	}
	if p.Machines {
		groups = maps.Clone(groups)
		if err := p.addMachines(ctx, q, at, groups, set); err != nil {
			return err
		}
	}
	if p.Top != 0 { // The engine would copy each point of each group.
		groups = maps.Clone(groups)
		if err := eval.DropOutranked(groups, p.Top, at.Count(), set.Reserve); err != nil {
			return err
		}
	}
	if p.Reduction != nil {
		groups = reduceGroups(groups, p.Reduction)
		at = p.Reduction.At
	}
	if err := addGroups(set, groups, at); err != nil {
		return err
	}
	return q.reportMissing(p.coverage(), set)
}

// reduceGroups returns groups with one step each.
func reduceGroups(groups cache.Groups, r *plan.Reduction) cache.Groups {
	reduced := make(cache.Groups, len(groups))
	var buffer []aggregate.Point
	for l, steps := range groups {
		reduced[l] = []float64{r.Value(steps, &buffer)}
	}
	return reduced
}

// addGroups adds a series for each group to the set, in the order of their labels.
func addGroups(set *seriesset.Set, groups cache.Groups, at seriesset.Steps) error {
	for _, l := range slices.SortedFunc(maps.Keys(groups), labels.Compare) {
		if err := set.Add(seriesset.Stepped(l, groups[l], at)); err != nil {
			return err
		}
	}
	return nil
}
