package promql

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A pushdown is an aggregation that nodes compute, with its result.
type pushdown struct {
	*plan.Pushdown
	// groups is nil until it is computed. Values that are also in the cache must not be modified.
	groups cache.Groups
	// outcome describes the steps that were not cached.
	outcome eval.Outcome
	memory  *seriesset.Set // accounts for the groups
	cached  cacheLookup
}

// runPushdowns sets the results of some pushdowns. The nodes compute the steps that are not
// cached, for up to maxFetches pushdowns in one request.
func (q *querier) runPushdowns(ctx context.Context, all []*pushdown) error {
	// Older agents can compute the sources, but only in requests without the summary.
	var ofSummary, ofSources, joins []*pushdown
	for _, p := range all {
		if err := p.readCache(ctx, q); err != nil {
			return err
		}
		switch {
		case p.groups != nil:
		case p.Op.Join != nil:
			joins = append(joins, p)
		case p.Op.Summary:
			ofSummary = append(ofSummary, p)
		default:
			ofSources = append(ofSources, p)
		}
	}
	batches := slices.Collect(slices.Chunk(joins, 1))
	batches = slices.AppendSeq(batches, slices.Chunk(ofSummary, maxFetches))
	batches = slices.AppendSeq(batches, slices.Chunk(ofSources, maxFetches))
	return q.runBatches(ctx, batches)
}

// runBatches runs two batches at a time, so that a query of the summary and a source waits for a slow node
// only once.
func (q *querier) runBatches(ctx context.Context, batches [][]*pushdown) error {
	if len(batches) == 1 {
		return q.runBatch(ctx, batches[0])
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	running := fleet.NewGroup(ctx, 2)
	for _, batch := range batches {
		running.Go(func() {
			if err := obs.Guard(q.log, func() error { return q.runBatch(ctx, batch) }); err != nil {
				abort(err)
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// runBatch computes some pushdowns with one request to each node.
func (q *querier) runBatch(ctx context.Context, batch []*pushdown) error {
	mergers := make([]*eval.Merger, len(batch))
	for i, p := range batch {
		limit := q.cfg.MaxSamples
		if p.Op.Operator == "" && p.Op.Top == 0 {
			limit = math.MaxInt // The engine applies the limit, and counts no steps without a value.
		}
		mergers[i] = eval.NewMerger(p.uncached(), limit)
		mergers[i].Charge(p.memory.Reserve)
	}
	outcomes, err := q.runSeries(ctx, mergers...)
	if err != nil {
		return err
	}
	for i, p := range batch {
		found := mergers[i].Groups()
		p.outcome = outcomes[i]
		p.groups = make(cache.Groups, len(found))
		for _, g := range found {
			p.groups[g.Labels] = g.Values
		}
		if err := p.cached.prependTo(p.groups, p.memory); err != nil {
			return err
		}
		p.writeCache(q)
	}
	return nil
}

// uncached returns the operation for the steps that the cache lacks.
func (p *pushdown) uncached() eval.Operation {
	rest := p.Op
	rest.Start += p.cached.length()
	return rest
}

// readCache looks up the first steps of the pushdown. It sets the groups if all steps are cached.
func (p *pushdown) readCache(ctx context.Context, q *querier) (err error) {
	op := p.Op
	at := seriesset.Steps{Start: op.Start, End: op.End, Every: op.Step.Milliseconds()}
	if at.Every == 0 {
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
	op.Start, op.End = 0, 0
	if op.Join != nil {
		join := *op.Join
		join.Owners.Now = 0
		if join.Info != nil {
			join.Info = &kubemetrics.Selection{Matchers: join.Info.Matchers}
		}
		op.Join = &join
	}
	p.cached, err = q.readCache(ctx, []any{op, op.Optional}, op.Join != nil, subjects, at, p.memory)
	p.groups = p.cached.whole()
	return err
}

// writeCache stores the settled steps of the result.
func (p *pushdown) writeCache(q *querier) {
	// The groups lack the nodes that were skipped, and [pushdown.fetch] will add to them. A copy may also
	// report a source as disabled only because its series have not arrived yet.
	if len(p.outcome.Disabled) > 0 {
		return
	}
	settledAfter := fleet.SettledAfter
	if !p.Op.Summary { // A point stands for its series until the next reading arrives.
		settledAfter += eval.Reach(q.cfg.Resolution)
	}
	q.writeCache(&p.cached, p.groups, &p.outcome.Coverage, settledAfter)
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
	if len(p.outcome.Skipped) > 0 { // The groups are then not in the cache.
		rest := remainder{pushdown: p, steps: at, groups: groups, set: set}
		if err := rest.add(ctx, q); err != nil {
			return err
		}
	}
	if p.Top != 0 { // The engine would copy each point of each group.
		groups = maps.Clone(groups)
		if err := eval.DropOutranked(groups, p.Top, at.Count(), set.Reserve); err != nil {
			return err
		}
	}
	if err := addGroups(set, groups, at); err != nil {
		return err
	}
	return q.reportMissing(&p.outcome.Coverage, set)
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
