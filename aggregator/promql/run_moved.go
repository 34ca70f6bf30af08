package promql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Nodes cannot aggregate a series at the steps whose windows lie on several of them. A pushdown searches for those steps,
// and computes only them from samples. Near a move, the API server's histograms would otherwise exceed the limit of
// samples in any long query.

const (
	// shortestSearch is the length of steps that are not divided further. Their samples cost less than another request.
	shortestSearch = 15 * time.Minute
	// maxSearches limits the divisions of a pushdown, each of which is a request. A move in a day takes three.
	maxSearches = 16
	// The samples are read in up to maxShards requests, each with the limit of samples ÷ shardDivisor.
	maxShards, shardDivisor = 32, 4
)

// mendMoved replaces the parts in which a series may have moved between nodes.
func (p *pushdown) mendMoved(ctx context.Context, q *querier) error {
	searches := 0
	for i := 0; i < len(p.parts); {
		found := p.parts[i]
		if !found.outcome.Moved {
			i++
			continue
		}
		found.release()
		var replacements []*part
		var err error
		if found.isDivisible() && searches < maxSearches {
			searches++
			replacements = found.divide(q)
			err = q.runBatch(ctx, replacements)
		} else {
			replacements = []*part{q.newPart(found.op, found.first)}
			err = replacements[0].computeFromSamples(ctx, q)
		}
		p.parts = slices.Replace(p.parts, i, i+1, replacements...)
		if err != nil {
			return err
		}
	}
	return nil
}

// isDivisible reports whether a single move leaves many of the part's steps unaffected.
func (p *part) isDivisible() bool {
	return p.op.End-p.op.Start > max(2*p.op.Window, shortestSearch).Milliseconds()
}

// divide returns parts with the same steps, which fit into one request.
func (p *part) divide(q *querier) (all []*part) {
	steps := (p.op.Steps() + maxFetches - 1) / maxFetches
	for i, op := range plan.Divide(p.op, steps) {
		all = append(all, q.newPart(op, p.first+i*steps))
	}
	return all
}

// computeFromSamples sets the result of the part, from the joined series of all nodes.
func (p *part) computeFromSamples(ctx context.Context, q *querier) error {
	samples := p.op.Samples()
	shards, err := q.countShards(ctx, &samples)
	if err != nil {
		return explainMoved(err, &samples)
	}
	result := p.newMerger(q.cfg.MaxSamples)
	var covered coverage.Union
	for i := range shards {
		samples.Shard = eval.Shard{Index: i, Count: shards}
		outcome, err := q.addShard(ctx, samples, result)
		if err != nil {
			return explainMoved(err, &samples)
		}
		covered.Add(&outcome.Coverage)
		outcome.Holes = outcome.Holes.Union(p.outcome.Holes)
		outcome.Provisional = outcome.Provisional || p.outcome.Provisional
		outcome.Coarse = outcome.Coarse || p.outcome.Coarse
		p.outcome = outcome
	}
	if shards > 1 {
		p.outcome.Coverage = covered.Coverage()
	}
	p.groups = result.Groups()
	return p.outcomeMemory.Reserve(p.outcome.Bytes())
}

// countShards returns the number of requests for the samples of a selection.
func (q *querier) countShards(ctx context.Context, samples *eval.Operation) (uint64, error) {
	length := time.Duration(samples.End-samples.Start+1) * time.Millisecond
	if length <= shortestSearch {
		return 1, nil
	}
	counter := eval.NewMerger(eval.Operation{
		Kind: eval.Aggregate, Scraped: true, Matchers: samples.Matchers, Start: samples.End, End: samples.End,
		Window: length, Function: "count_over_time", Operator: aggregate.Sum,
	}, q.cfg.MaxSamples)
	if _, err := q.runSeries(ctx, counter); err != nil {
		return 0, err
	}
	shards := uint64(1)
	for _, total := range counter.Groups() {
		shards += uint64(total.Values[0] * shardDivisor / float64(q.cfg.MaxSamples))
	}
	if shards > maxShards {
		return 0, &TooManySamplesError{q.cfg.MaxSamples}
	}
	return shards, nil
}

// addShard selects some series, and adds their aggregate to a result.
func (q *querier) addShard(ctx context.Context, samples eval.Operation, result *eval.Merger) (eval.Outcome, error) {
	memory := q.newSet()
	defer memory.Release()
	merger := eval.NewMerger(samples, q.cfg.MaxSamples)
	merger.Charge(memory.Reserve)
	outcomes, err := q.runSeries(ctx, merger)
	if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok {
		return eval.Outcome{}, &TooManySamplesError{q.cfg.MaxSamples}
	}
	if err != nil {
		return eval.Outcome{}, err
	}
	isOutside := func(s labelled.Series) bool { return !samples.Shard.Has(s.Labels) } // Older agents return all.
	return outcomes[0], result.AddWhole(ctx, slices.DeleteFunc(merger.Series(), isOutside))
}

// explainMoved adds to an error why the samples of a selection were needed.
func explainMoved(err error, samples *eval.Operation) error {
	const format = "%w; nodes could not aggregate %s, because several may have series with the same instance, job, namespace and pod"
	return fmt.Errorf(format, err, samples.Matchers.Required(model.NameLabel))
}
