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
	// left is the left side, if this is the right one.
	left *side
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
func (p *side) evaluate(ctx context.Context, q *querier, at seriesset.Steps) error {
	parts, err := p.planParts(q)
	if err != nil {
		return err
	}
	for _, part := range parts {
		result, err := q.evaluateAt(ctx, part.Text, at)
		if err != nil {
			return err
		}
		p.parts = append(p.parts, sidePart{part, result})
	}
	return nil
}

// planParts returns the expressions to evaluate. There are none if no series of the side is needed.
func (p *side) planParts(q *querier) ([]plan.Part, error) {
	if p.left == nil {
		return []plan.Part{{Text: p.Text}}, nil
	}
	if err := p.left.evaluated(); err != nil {
		return nil, err
	}
	found, _ := p.left.parts[0].result.Value.(promql.Vector)
	return p.Narrowed(q.parser, found)
}
