package promql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// shortestSearch is the length of steps that are not divided further. Their samples cost less than another request.
	shortestSearch = 15 * time.Minute
	// maxSearches limits the divisions of a pushdown, each of which is a request. A move in a day takes up to three.
	maxSearches = 16
	// A shard has the limit of samples ÷ shardDivisor. That allows for uneven shards, and fits into the response of one node.
	shardDivisor = 4
	// maxShards limits the shards of a pushdown. A node reads its series again for each.
	maxShards = 64
)

// A repair corrects a pushdown whose series have moved. Nodes cannot aggregate those at the steps whose windows lie on several
// of them, so the aggregator computes them from samples. If these are many, as with the API server's histograms, it first
// searches for such steps.
type repair struct {
	q *querier
	// searches and shards count the requests so far.
	searches, shards uint64
}

// repeatMovedOperands computes the operands of scraped ratios again, without their [eval.Ratio], if a series of any has moved. A node
// may have omitted its counterpart because of a part of that series.
func (q *querier) repeatMovedOperands(ctx context.Context, all []*pushdown) error {
	operands := slices.DeleteFunc(slices.Clone(all), func(p *pushdown) bool { return p.Op.Ratio == nil || !p.Op.Scraped })
	hasMoved := func(p *pushdown) bool { return slices.ContainsFunc(p.parts, (*part).hasMoved) }
	if !slices.ContainsFunc(operands, hasMoved) {
		return nil
	}
	for _, p := range operands {
		p.release()
		p.parts = nil
		p.Op.Ratio = nil
		p.split(q)
	}
	return q.runRequests(ctx, requestsOf(operands))
}

// repairMoved replaces the parts in which a series may have moved between nodes.
func (p *pushdown) repairMoved(ctx context.Context, q *querier) error {
	r := repair{q: q}
	for {
		i := slices.IndexFunc(p.parts, (*part).hasMoved)
		if i < 0 {
			return nil
		}
		p.parts[i].release()
		replacements, err := r.replace(ctx, p.parts[i])
		p.parts = slices.Replace(p.parts, i, i+1, replacements...)
		if _, ok := errors.AsType[*TooManySamplesError](err); ok {
			const format = "%w; nodes could not aggregate %s, because several have series with the same instance, job, namespace and pod"
			return fmt.Errorf(format, err, p.Op.Matchers.Required(model.NameLabel))
		}
		if err != nil {
			return err
		}
	}
}

func (p *part) hasMoved() bool { return p.outcome.Moved }

// replace returns parts with the steps of one that has moved series. They may have some too.
func (r *repair) replace(ctx context.Context, p *part) ([]*part, error) {
	samples := p.op.Samples()
	samples.Subset.Only = p.outcome.SharedOrigins
	shards, err := r.countShards(ctx, &samples)
	if err != nil {
		return nil, err
	}
	isDivisible := p.op.End-p.op.Start > max(2*p.op.Window, shortestSearch).Milliseconds()
	if shards > 1 && isDivisible && r.searches < maxSearches {
		return r.search(ctx, p)
	}
	r.shards += shards
	if r.shards > maxShards {
		return nil, &TooManySamplesError{r.q.cfg.MaxSamples}
	}
	samples.Subset.Shards = shards
	repaired := r.q.newPart(p.op, p.first)
	return []*part{repaired}, r.compute(ctx, repaired, samples)
}

// countShards returns the number of requests for the samples of a selection.
func (r *repair) countShards(ctx context.Context, samples *eval.Operation) (uint64, error) {
	counter := eval.NewMerger(eval.Operation{
		Kind: eval.Aggregate, Scraped: true, Matchers: samples.Matchers, Subset: samples.Subset, Start: samples.End, End: samples.End,
		Window: time.Duration(samples.End-samples.Start+1) * time.Millisecond, Function: "count_over_time", Operator: aggregate.Sum,
	}, r.q.cfg.MaxSamples)
	if _, err := r.q.runSeries(ctx, counter); err != nil {
		return 0, err
	}
	shards := uint64(1)
	for _, total := range counter.Groups() {
		shards += uint64(total.Values[0] * shardDivisor / float64(r.q.cfg.MaxSamples))
	}
	return shards, nil
}

// search divides the steps of a part, and lets nodes compute them in one request.
func (r *repair) search(ctx context.Context, p *part) (all []*part, _ error) {
	r.searches++
	steps := (p.op.Steps() + maxFetches - 1) / maxFetches
	for i, op := range plan.Divide(p.op, steps) {
		all = append(all, r.q.newPart(op, p.first+i*steps))
	}
	return all, r.q.runParts(ctx, all)
}

// compute sets the result of a part from the samples of its moved series. Nodes aggregate the others.
func (r *repair) compute(ctx context.Context, p *part, samples eval.Operation) error {
	ofNodes := *p
	ofNodes.op.Subset.Except = samples.Subset.Only
	result := ofNodes.newMerger(r.q.cfg.MaxSamples)
	var outcomes []eval.Outcome
	if len(samples.Subset.Only) > 0 {
		var err error
		outcomes, err = r.q.runSeries(ctx, result)
		if err != nil {
			return err
		}
		if outcomes[0].Moved { // Further series have just moved.
			p.outcome = eval.Outcome{Moved: true}
			return nil
		}
	}
	for shard := range samples.Subset.Shards {
		samples.Subset.Shard = shard
		outcome, err := r.addSamples(ctx, samples, result)
		if err != nil {
			return err
		}
		outcomes = append(outcomes, outcome)
	}
	p.groups = result.Groups()
	p.outcome = uniteOutcomes(outcomes)
	return p.outcomeMemory.Reserve(p.outcome.Bytes())
}

// addSamples selects some series, and adds their aggregate to a result.
func (r *repair) addSamples(ctx context.Context, samples eval.Operation, result *eval.Merger) (eval.Outcome, error) {
	memory := r.q.newSet()
	defer memory.Release()
	merger := eval.NewMerger(samples, r.q.cfg.MaxSamples)
	merger.Charge(memory.Reserve)
	outcomes, err := r.q.runSeries(ctx, merger)
	if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok {
		return eval.Outcome{}, &TooManySamplesError{r.q.cfg.MaxSamples}
	}
	if err != nil {
		return eval.Outcome{}, err
	}
	return outcomes[0], result.AddWhole(ctx, merger.Series())
}

// uniteOutcomes returns the outcome of some operations on scraped series that differ only in their subsets.
func uniteOutcomes(all []eval.Outcome) eval.Outcome {
	united := all[0]
	var covered coverage.Union
	for i := range all {
		covered.Add(&all[i].Coverage)
		united.Holes = united.Holes.Union(all[i].Holes)
		united.Coarse = united.Coarse || all[i].Coarse
	}
	united.Coverage = covered.Coverage()
	return united
}
