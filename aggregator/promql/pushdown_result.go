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
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// groupValues holds the value of each group at each step; see [eval.IsAbsent].
type groupValues map[labels.Labels][]float64

// A pushdownResult is the result of a [pushdown].
type pushdownResult struct {
	// groups is nil until it is computed. Values that are also in the cache must not be modified.
	groups groupValues
	// outcome describes the steps that were not cached.
	outcome eval.Outcome
	memory  *seriesSet // accounts for the groups

	key         string      // in the cache
	cached      *cacheEntry // may be nil
	cachedSteps int
}

// runPushdowns sets the results of the plans' pushdowns. The nodes compute the steps that are not
// cached, for up to maxFetches pushdowns in one request.
func (q *querier) runPushdowns(ctx context.Context, plans []*plan) error {
	// Older agents can compute the sources, but only in requests without the summary.
	var ofSummary, ofSources, joins []*pushdown
	for _, plan := range plans {
		p := plan.pushdown
		if p == nil {
			continue
		}
		if err := q.readCache(ctx, p); err != nil {
			return err
		}
		switch {
		case p.groups != nil:
		case p.op.Join != nil:
			joins = append(joins, p)
		case p.op.Summary:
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
		if p.op.Operator == "" && p.op.Top == 0 {
			limit = math.MaxInt // The engine applies the limit, and counts no steps without a value.
		}
		mergers[i] = eval.NewMerger(p.uncached(), limit)
		mergers[i].Charge(p.memory.take)
	}
	outcomes, err := q.runSeries(ctx, mergers...)
	if err != nil {
		return err
	}
	for i, p := range batch {
		found := mergers[i].Groups()
		p.outcome = outcomes[i]
		p.groups = make(groupValues, len(found))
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
	rest := p.op
	rest.Start += int64(p.cachedSteps) * rest.Step.Milliseconds()
	return rest
}

// readCache looks up the first steps of a pushdown. It sets the groups if all steps are cached.
func (q *querier) readCache(ctx context.Context, p *pushdown) (err error) {
	p.memory = q.newSet()
	op, step := &p.op, p.op.Step.Milliseconds()
	if step == 0 {
		return nil
	}
	p.key, err = q.cacheKey(ctx, *op)
	if err != nil {
		return err
	}
	p.cached = q.cache.get(p.key, op.Start)
	if p.cached == nil {
		return nil
	}
	p.cachedSteps = min(op.Steps(), int((p.cached.end-op.Start)/step)+1)
	if p.cachedSteps == op.Steps() {
		p.groups = maps.Collect(p.cached.between(op.Start, p.cachedSteps))
	}
	return p.memory.take(p.cached.size()) // It may be evicted while the query uses it.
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
	n, steps := len(p.groups), p.op.Steps()
	for l := range p.cached.groups {
		if p.groups[l] == nil {
			n++
		}
	}
	if err := p.memory.take(int64(n) * int64(steps) * valueBytes); err != nil {
		return err
	}
	for l, values := range p.groups {
		p.groups[l] = slices.Concat(eval.NoValues(p.cachedSteps), values)
	}
	for l, values := range p.cached.between(p.op.Start, p.cachedSteps) {
		if p.groups[l] == nil {
			p.groups[l] = eval.NoValues(steps)
		}
		copy(p.groups[l], values)
	}
	return nil
}

// writeCache stores the steps of a complete result that had settled when the nodes were queried.
func (q *querier) writeCache(p *pushdown, queried time.Time) {
	op, step, covered := &p.op, p.op.Step.Milliseconds(), &p.outcome.Coverage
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
	entry := &cacheEntry{
		start: op.Start, end: op.Start + int64(n-1)*step, step: step, groups: make(groupValues, len(p.groups)),
		used: queried, span: op.End - op.Start, spanAt: queried,
	}
	for l, values := range p.groups {
		entry.groups[l] = values[:n]
	}
	q.cache.put(p.key, entry)
}
