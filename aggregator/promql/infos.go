package promql

import (
	"regexp"
	"slices"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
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
		if m, ok := unwrap(call.Args[0]).(*parser.MatrixSelector); ok {
			if v, ok := m.VectorSelector.(*parser.VectorSelector); ok && hasFamily(v.Name) && !counterName.MatchString(v.Name) {
				infos.Add(annotations.NewPossibleNonCounterInfo(v.Name, m.PositionRange()))
			}
		}
		return nil
	})
	return infos
}

// hasFamily reports whether nodes store a metric.
func hasFamily(name string) bool {
	return labelled.FamilyOf(name) != nil || slices.ContainsFunc(families, func(f *family) bool { return f.Name == name })
}

// isEmpty reports whether a result has no series.
func isEmpty(v parser.Value) bool {
	switch v := v.(type) {
	case promql.Vector:
		return len(v) == 0
	case promql.Matrix:
		return len(v) == 0
	}
	return false
}
