package promql

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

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

	key         string       // in the cache
	cached      *cache.Entry // may be nil
	cachedSteps int
}

// runPushdowns sets the results of some pushdowns. The nodes compute the steps that are not
// cached, for up to maxFetches pushdowns in one request.
func (q *querier) runPushdowns(ctx context.Context, all []*pushdown) error {
	// Older agents can compute the sources, but only in requests without the summary.
	var ofSummary, ofSources, joins []*pushdown
	for _, p := range all {
		if err := q.readCache(ctx, p); err != nil {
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
	queried := time.Now()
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
		if err := p.prependCached(); err != nil {
			return err
		}
		q.writeCache(p, queried)
	}
	return nil
}

// uncached returns the operation for the steps that the cache lacks.
func (p *pushdown) uncached() eval.Operation {
	rest := p.Op
	rest.Start += int64(p.cachedSteps) * rest.Step.Milliseconds()
	return rest
}

// readCache looks up the first steps of a pushdown. It sets the groups if all steps are cached.
func (q *querier) readCache(ctx context.Context, p *pushdown) (err error) {
	op := &p.Op
	step := p.Op.Step.Milliseconds()
	if step == 0 {
		return nil
	}
	p.key, err = q.cacheKey(ctx, *op)
	if err != nil {
		return err
	}
	p.cached = q.cache.Get(p.key, op.Start)
	if p.cached == nil {
		return nil
	}
	p.cachedSteps = min(op.Steps(), int((p.cached.End-op.Start)/step)+1)
	if p.cachedSteps == op.Steps() {
		p.groups = maps.Collect(p.cached.Between(op.Start, p.cachedSteps))
	}
	return p.memory.Reserve(p.cached.Size()) // It may be evicted while the query uses it.
}

// cacheKey returns a key for an operation's values at all steps with its alignment, as the caller sees them.
// The key is a hash, because conditions can be long.
func (q *querier) cacheKey(ctx context.Context, op eval.Operation) (string, error) {
	var subjects []query.Subject
	selected := op.Subjects()
	if selected.Pods {
		subjects = append(subjects, query.Subject{Pods: true, Namespace: op.Matchers.Required(model.NamespaceLabel)})
	}
	if selected.Nodes {
		subjects = append(subjects, query.Subject{})
	}
	key := fmt.Append(nil, q.fleet.Revision(), op.Optional)
	for _, subject := range subjects {
		grant, err := q.fleet.Policy().Scope(ctx).Objects(ctx, subject)
		if err != nil {
			return "", err
		}
		key = fmt.Appendln(key, grant.Key())
	}
	op.Start %= op.Step.Milliseconds()
	op.End = 0
	if op.Join != nil {
		join := *op.Join
		join.Owners.Now = 0
		if join.Info != nil {
			join.Info = &kubemetrics.Selection{Matchers: join.Info.Matchers}
		}
		op.Join = &join
	}
	encoded, err := json.Marshal(op)
	return fmt.Sprintf("%x", sha256.Sum256(append(key, encoded...))), err
}

// prependCached copies the cached and the new values into one slice per group.
func (p *pushdown) prependCached() error {
	if p.cached == nil {
		return nil
	}
	n := len(p.groups)
	steps := p.Op.Steps()
	for l := range p.cached.Groups {
		if p.groups[l] == nil {
			n++
		}
	}
	if err := p.memory.Reserve(int64(n) * int64(steps) * seriesset.ValueBytes); err != nil {
		return err
	}
	for l, values := range p.groups {
		p.groups[l] = slices.Concat(eval.NoValues(p.cachedSteps), values)
	}
	for l, values := range p.cached.Between(p.Op.Start, p.cachedSteps) {
		if p.groups[l] == nil {
			p.groups[l] = eval.NoValues(steps)
		}
		copy(p.groups[l], values)
	}
	return nil
}

// writeCache stores the steps of a complete result that had settled when the nodes were queried.
func (q *querier) writeCache(p *pushdown, queried time.Time) {
	op := &p.Op
	step := p.Op.Step.Milliseconds()
	covered := &p.outcome.Coverage
	settled := queried.Add(-fleet.SettledAfter).UnixMilli()
	if !op.Summary { // A point stands for its series until the next reading arrives.
		settled -= eval.Reach(q.cfg.Resolution).Milliseconds()
	}
	if step == 0 || op.Start > settled || !covered.Complete() || len(covered.Lacking()) > 0 {
		return
	}
	// The groups lack the nodes that were skipped, and [pushdown.fetch] will add to them. A copy may also
	// report a source as disabled only because its series have not arrived yet.
	if len(p.outcome.Disabled) > 0 {
		return
	}
	n := min(op.Steps(), int((settled-op.Start)/step)+1)
	entry := &cache.Entry{
		Start: op.Start, End: op.Start + int64(n-1)*step, Step: step, Groups: make(cache.Groups, len(p.groups)),
		Used: queried, Span: op.End - op.Start, SpanAt: queried,
	}
	for l, values := range p.groups {
		entry.Groups[l] = values[:n]
	}
	q.cache.Put(p.key, entry)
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
	for _, l := range slices.SortedFunc(maps.Keys(groups), labels.Compare) {
		if err := set.Add(seriesset.Stepped(l, groups[l], at)); err != nil {
			return err
		}
	}
	return q.reportMissing(&p.outcome.Coverage, set)
}
