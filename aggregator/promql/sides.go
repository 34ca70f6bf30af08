package promql

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxNarrowing limits the text that the values of one label add to an expression, in bytes.
const maxNarrowing = 16 << 10

// narrowingLabels are the labels by which nodes can skip most of their series.
var narrowingLabels = []string{"namespace", "pod", "node", "instance"}

// A sidePlan is an operand of a binary operator in an instant query. An alert typically filters on
// the left, and joins the few remaining series with one for each pod on the right.
type sidePlan struct {
	text string
	// left is set for the right side, which is evaluated only for the series of the left side.
	left     *sidePlan
	matching *parser.VectorMatching

	// evaluated waits for the result, which is nil if the side is skipped. Its first call computes it.
	evaluated func() error
	result    *Result
}

// planSides replaces both operands by placeholders, if only the left one has a filter and the result
// has no series without it. It reports whether it did. Two filtered sides are better read at the same time.
func (p *planner) planSides(x *parser.BinaryExpr, at steps) bool {
	if at.every != 0 || x.Op == parser.LOR || x.RHS.Type() != parser.ValueTypeVector || !isFiltered(x.LHS) || isFiltered(x.RHS) {
		return false
	}
	left := &sidePlan{text: x.LHS.String()}
	right := &sidePlan{text: x.RHS.String(), left: left, matching: x.VectorMatching}
	x.LHS, x.RHS = p.selector(&plan{steps: at, side: left}), p.selector(&plan{steps: at, side: right})
	return true
}

// isFiltered reports whether an expression is a vector that a comparison has filtered.
func isFiltered(e parser.Expr) bool {
	switch x := unwrap(e).(type) {
	case *parser.AggregateExpr:
		return isFiltered(x.Expr)
	case *parser.BinaryExpr:
		if x.Op == parser.LOR {
			return isFiltered(x.LHS) && isFiltered(x.RHS)
		}
		return x.Op.IsComparisonOperator() && !x.ReturnBool || isFiltered(x.LHS)
	}
	return false
}

// fetch adds the series of the side to the set.
func (p *sidePlan) fetch(q *querier, at steps, set *seriesSet) error {
	if err := p.evaluated(); err != nil || p.result == nil {
		return err
	}
	for _, s := range p.result.matrix() {
		if err := addComputed(set, s.Metric, s.Floats, at); err != nil {
			return err
		}
	}
	return q.reportMissing(&p.result.Coverage, set)
}

// evaluate sets the result of the side.
func (p *sidePlan) evaluate(ctx context.Context, q *querier, at steps) error {
	text, err := p.narrowed(q)
	if text != "" {
		p.result, err = q.evaluateAt(ctx, text, at)
	}
	return err
}

// narrowed returns the expression to evaluate, or "" if no series of it is needed.
func (p *sidePlan) narrowed(q *querier) (string, error) {
	if p.left == nil {
		return p.text, nil
	}
	if err := p.left.evaluated(); err != nil {
		return "", err
	}
	found, _ := p.left.result.Value.(promql.Vector)
	if len(found) == 0 {
		return "", nil
	}
	expr, err := q.parser.ParseExpr(p.text)
	if err != nil {
		return "", err
	}
	selectors := 0
	eachSelector(expr, func(*parser.VectorSelector) { selectors++ })
	for _, name := range narrowingLabels {
		if values := valuesOf(found, name, maxNarrowing/max(1, selectors)); values != nil && matchesOn(p.matching, name) {
			narrow(expr, model.OneOf(name, values))
		}
	}
	return expr.String(), nil
}

// valuesOf returns the sorted values of a label. It returns nil if a series lacks the label, or if
// the values are longer than limit bytes.
func valuesOf(all promql.Vector, name string, limit int) (values []string) {
	for _, s := range all {
		v := s.Metric.Get(name)
		i, known := slices.BinarySearch(values, v)
		if known {
			continue
		}
		if limit -= len(v) + 1; v == "" || limit < 0 {
			return nil
		}
		values = slices.Insert(values, i, v)
	}
	return values
}
