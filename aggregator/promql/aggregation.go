package promql

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query/states"
)

// An aggregation is the result of a [part].
type aggregation struct {
	// groups holds the value of each group at each step, or NaN if there is none. The values
	// must not be modified.
	groups   map[aggregate.Key][]float64
	coverage coverage.Coverage
	memory   *seriesSet // accounts for the groups

	key    string      // in the cache
	cached *cacheEntry // may be nil
	known  int         // the number of steps that cached provides
}

// aggregate sets the results of the parts of all plans. The nodes compute the steps that are not
// cached, for up to maxFetches parts in one request.
func (q *querier) aggregate(ctx context.Context, plans []*plan) error {
	var pending []*part
	var batches [][]*part
	for _, p := range plans {
		for i := range p.parts {
			one := &p.parts[i]
			if err := q.readCache(ctx, one); err != nil {
				return err
			}
			switch {
			case one.groups != nil:
			case one.join != nil:
				batches = append(batches, []*part{one})
			default:
				pending = append(pending, one)
			}
		}
	}
	for _, batch := range slices.AppendSeq(batches, slices.Chunk(pending, maxFetches)) {
		now, mergers := time.Now(), make([]*aggregate.Merger, len(batch))
		for i, p := range batch {
			rest := p.request
			rest.Start += int64(p.known) * rest.Step.Milliseconds()
			limit := q.cfg.MaxSamples
			if rest.PerSeries {
				limit = math.MaxInt // The engine applies the limit, and counts no steps without a value.
			}
			mergers[i] = aggregate.NewMerger(&rest, p.byNode(), limit)
			if err := cmp.Or(ctx.Err(), mergers[i].Charge(p.memory.take)); err != nil {
				return err
			}
		}
		covered, err := q.runBatch(ctx, batch, mergers)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		for i, p := range batch {
			p.groups, p.coverage = mergers[i].Groups(), covered[i]
			if err := p.prependCached(); err != nil {
				return err
			}
			q.writeCache(p, now)
		}
	}
	return nil
}

// runBatch runs the requests of some parts on the nodes. A part with a join must be the only one.
func (q *querier) runBatch(ctx context.Context, batch []*part, mergers []*aggregate.Merger) ([]coverage.Coverage, error) {
	if batch[0].join == nil {
		return q.fleet.Aggregate(ctx, mergers, q.session.opts.Timeout)
	}
	op, filter := batch[0].join.For(mergers[0].Request(), q.cfg.Resolution)
	covered, err := q.readStates(ctx, states.Query{Filter: filter, Join: op}, mergers[0].Add)
	return []coverage.Coverage{covered}, err
}

// readCache looks up the first steps of a part. It sets the groups if all steps are cached.
func (q *querier) readCache(ctx context.Context, p *part) error {
	p.memory = q.newSet()
	req, step := p.request, p.request.Step.Milliseconds()
	if step == 0 {
		return nil
	}
	grant, err := q.fleet.Policy().Scope(ctx).Objects(ctx, query.Subject{Pods: req.Of != model.Nodes, Namespace: req.Namespace})
	if err != nil {
		return err
	}
	aligned := req
	aligned.Start, aligned.End = req.Start%step, req.Start%step // Only the alignment is part of the key.
	// The key is a hash, because conditions can be long.
	p.key = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, grant.Key(), q.fleet.Revision(), aggregate.Values(aligned).Encode(), p.byNode(), p.join.Key())))
	if p.cached = q.cache.get(p.key, req.Start); p.cached == nil {
		return nil
	}
	if p.known = min(req.Steps(), int((p.cached.end-req.Start)/step)+1); p.known == req.Steps() {
		p.groups = maps.Collect(p.cached.between(req.Start, p.known))
	}
	return p.memory.take(p.cached.size()) // It may be evicted while the query uses it.
}

// prependCached copies the cached and the new values into one slice per group.
func (p *part) prependCached() error {
	if p.cached == nil {
		return nil
	}
	n, steps := len(p.groups), p.request.Steps()
	for k := range p.cached.groups {
		if p.groups[k] == nil {
			n++
		}
	}
	if err := p.memory.take(int64(n) * int64(steps) * valueBytes); err != nil {
		return err
	}
	for k, values := range p.groups {
		p.groups[k] = slices.Concat(absent(p.known), values)
	}
	for k, values := range p.cached.between(p.request.Start, p.known) {
		if p.groups[k] == nil {
			p.groups[k] = absent(steps)
		}
		copy(p.groups[k], values)
	}
	return nil
}

// writeCache stores the steps of a complete result that had settled when the nodes were queried.
func (q *querier) writeCache(p *part, queried time.Time) {
	req, step, settled := &p.request, p.request.Step.Milliseconds(), queried.Add(-fleet.SettledAfter).UnixMilli()
	if step == 0 || !p.coverage.Complete() || len(p.coverage.Lacking()) > 0 || req.Start > settled {
		return
	}
	n := min(req.Steps(), int((settled-req.Start)/step)+1)
	k := &cacheEntry{
		start: req.Start, end: req.Start + int64(n-1)*step, step: step, groups: make(map[aggregate.Key][]float64, len(p.groups)),
		used: queried, span: req.End - req.Start, spanAt: queried,
	}
	for key, values := range p.groups {
		k.groups[key] = values[:n]
	}
	q.cache.put(p.key, k)
}
