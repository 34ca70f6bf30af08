package promql

import (
	"context"

	"github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

// A side is a [plan.Side] with its result.
type side struct {
	*plan.Side
	// evaluated waits for the parts, of which a left side has one. Its first call computes them.
	evaluated func() error
	parts     []sidePart
}

type sidePart struct {
	plan.Part
	result *Result
}

// fetch adds the series of the side to the set.
func (p *side) fetch(q *querier, at seriesset.Steps, set *seriesset.Set) error {
	if err := p.evaluated(); err != nil {
		return err
	}
	for _, part := range p.parts {
		for _, s := range part.result.matrix() {
			if !part.Has(s.Metric) {
				continue
			}
			if err := set.AddComputed(s.Metric, s.Floats, at); err != nil {
				return err
			}
		}
		if err := q.reportNested(part.result, set); err != nil {
			return err
		}
	}
	return nil
}

// evaluate sets the parts of the side.
func (p *side) evaluate(ctx context.Context, e *evaluation, at seriesset.Steps) error {
	parts, err := p.planParts(e)
	if err != nil {
		return err
	}
	for _, part := range parts {
		result, err := e.evaluateAt(ctx, part.Text, at)
		if err != nil {
			return err
		}
		p.parts = append(p.parts, sidePart{part, result})
	}
	return nil
}

// planParts returns the expressions to evaluate. There are none if no series of the side is needed.
func (p *side) planParts(e *evaluation) ([]plan.Part, error) {
	var found promql.Vector
	switch {
	case p.Left != nil:
		left := e.sides[p.Left]
		if err := left.evaluated(); err != nil {
			return nil, err
		}
		found, _ = left.parts[0].result.Value.(promql.Vector)
	case p.Dividend != nil:
		if err := e.awaitPushdowns(); err != nil {
			return nil, err
		}
		for series := range e.pushdowns[p.Dividend].groups {
			found = append(found, promql.Sample{Metric: series})
		}
	default:
		return []plan.Part{{Text: p.Text}}, nil
	}
	return p.Narrowed(e.parser, found)
}
