package promql

import (
	"regexp"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
)

// counterName matches the names that the engine accepts as those of counters.
var counterName = regexp.MustCompile(`_(total|sum|count|bucket)$`)

// ratesOfGauges returns the engine's info for each rate or increase of a gauge. The engine itself
// does not see the functions that nodes compute.
func ratesOfGauges(expr parser.Expr) (infos annotations.Annotations) {
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		call, ok := n.(*parser.Call)
		if !ok || call.Func.Name != "rate" && call.Func.Name != "increase" {
			return nil
		}
		if m, ok := syntax.Unwrap(call.Args[0]).(*parser.MatrixSelector); ok {
			if v, ok := m.VectorSelector.(*parser.VectorSelector); ok && catalog.HasFamily(v.Name) && !counterName.MatchString(v.Name) {
				infos.Add(annotations.NewPossibleNonCounterInfo(v.Name, m.PositionRange()))
			}
		}
		return nil
	})
	return infos
}
