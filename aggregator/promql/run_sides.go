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
	// evaluated waits for the result, which is nil if the side is skipped. Its first call computes it.
	evaluated func() error
	result    *Result
}

// fetch adds the series of the side to the set.
func (p *side) fetch(q *querier, at seriesset.Steps, set *seriesset.Set) error {
	if err := p.evaluated(); err != nil || p.result == nil {
		return err
	}
	for _, s := range p.result.matrix() {
		if err := set.AddComputed(s.Metric, s.Floats, at); err != nil {
			return err
		}
	}
	return q.reportNested(p.result, set)
}

// evaluate sets the result of the side.
func (p *side) evaluate(ctx context.Context, q *querier, at seriesset.Steps) error {
	text, err := p.expression(q)
	if text != "" {
		p.result, err = q.evaluateAt(ctx, text, at)
	}
	return err
}

// expression returns the expression to evaluate, or "" if no series of it is needed.
func (p *side) expression(q *querier) (string, error) {
	if p.left == nil {
		return p.Text, nil
	}
	if err := p.left.evaluated(); err != nil {
		return "", err
	}
	found, _ := p.left.result.Value.(promql.Vector)
	return p.Narrowed(q.parser, found)
}
