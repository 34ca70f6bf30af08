package promql

import (
	"math"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
)

// isEstimate reports whether expr is a single plan whose values are estimates,
// such as a sum of rates.
func (e *evaluation) isEstimate(expr parser.Expr) bool {
	v, ok := syntax.Unwrap(expr).(*parser.VectorSelector)
	if !ok {
		return false
	}
	p := e.planned(v.LabelMatchers)
	return p != nil && p.Pushdown != nil && p.Pushdown.Op.Rounds()
}

// roundMatrix rounds the result of a range query. Agents send estimates with nine significant
// digits, so further digits only make the response larger.
func roundMatrix(matrix promql.Matrix) {
	for _, s := range matrix {
		for i := range s.Floats {
			s.Floats[i].F = round(s.Floats[i].F)
		}
	}
}

// round rounds v to 11 or 12 significant digits. Very small and very large
// values are returned unchanged.
func round(v float64) float64 {
	if abs := math.Abs(v); abs < 1e-6 || abs >= 1e10 || math.IsNaN(v) {
		return v
	}
	_, exponent := math.Frexp(v)
	whole := int(math.Floor(float64(exponent)*math.Log10(2))) + 1 // digits before the point, or one more
	scale := math.Pow10(12 - whole)
	return math.Round(v*scale) / scale
}
