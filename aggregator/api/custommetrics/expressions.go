package custommetrics

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// typeOfExpr returns the type of an expression's result, given the types of its selectors. In doubt, it returns [targets.Untyped].
func typeOfExpr(expr parser.Expr, ofSelector func(*parser.VectorSelector) targets.ValueType) targets.ValueType {
	of := func(operand parser.Expr) targets.ValueType { return typeOfExpr(operand, ofSelector) }
	switch e := expr.(type) {
	case *parser.VectorSelector:
		return ofSelector(e)
	case *parser.MatrixSelector:
		return of(e.VectorSelector)
	case *parser.SubqueryExpr:
		return of(e.Expr)
	case *parser.ParenExpr:
		return of(e.Expr)
	case *parser.AggregateExpr:
		if slices.Contains([]parser.ItemType{parser.COUNT, parser.COUNT_VALUES, parser.GROUP}, e.Op) {
			return targets.Gauge
		}
		return of(e.Expr)
	case *parser.Call:
		switch e.Func.Name {
		case "label_replace", "label_join", "last_over_time", "max_over_time", "clamp_min":
			return of(e.Args[0])
		case "rate", "irate", "increase", "delta", "deriv", "histogram_quantile", "avg_over_time", "quantile_over_time":
			return targets.Gauge
		}
	case *parser.BinaryExpr:
		return typeOfBinary(e, of)
	}
	return targets.Untyped
}

func typeOfBinary(e *parser.BinaryExpr, of func(parser.Expr) targets.ValueType) targets.ValueType {
	isFilter := e.Op == parser.LAND || e.Op == parser.LUNLESS || e.Op.IsComparisonOperator()
	addsLabels := e.Op == parser.MUL && e.VectorMatching != nil && e.VectorMatching.Card == parser.CardManyToOne
	switch {
	case e.ReturnBool:
		return targets.Gauge
	case isScalar(e.LHS) && e.Op == parser.MUL:
		return of(e.RHS)
	case isScalar(e.RHS), isFilter, addsLabels, e.Op == parser.LOR:
		return of(e.LHS)
	}
	// The difference of two counters may be a backlog, or the count of successes.
	left := of(e.LHS)
	keepsType := left == targets.Gauge || e.Op == parser.ADD
	if keepsType && left == of(e.RHS) {
		return left
	}
	return targets.Untyped
}

func isScalar(expr parser.Expr) bool { return expr.Type() == parser.ValueTypeScalar }

// isAdditive reports whether missing samples can only lower the result of an expression. A quantile or a ratio may also rise.
func isAdditive(expr parser.Expr) bool {
	switch e := expr.(type) {
	case *parser.VectorSelector, *parser.MatrixSelector:
		return true
	case *parser.NumberLiteral:
		return e.Val >= 0
	case *parser.ParenExpr:
		return isAdditive(e.Expr)
	case *parser.AggregateExpr:
		return slices.Contains([]parser.ItemType{parser.SUM, parser.MAX, parser.COUNT}, e.Op) && isAdditive(e.Expr)
	case *parser.Call:
		functions := []string{"rate", "irate", "increase", "sum_over_time", "max_over_time", "last_over_time", "label_replace", "label_join", "vector"}
		return slices.Contains(functions, e.Func.Name) && isAdditive(e.Args[0])
	case *parser.BinaryExpr:
		if e.Op == parser.MUL && (isZero(e.LHS) || isZero(e.RHS)) {
			return true
		}
		_, isByNumber := e.RHS.(*parser.NumberLiteral)
		grows := slices.Contains([]parser.ItemType{parser.ADD, parser.MUL, parser.LOR, parser.LAND}, e.Op) || (e.Op == parser.DIV && isByNumber)
		return grows && isAdditive(e.LHS) && isAdditive(e.RHS)
	}
	return false
}

func isZero(expr parser.Expr) bool {
	number, ok := expr.(*parser.NumberLiteral)
	return ok && number.Val == 0
}

// shortestRateWindow returns the shortest window in which some expressions need two samples, or 0 if there is none.
func shortestRateWindow(all []recording.Input) (shortest time.Duration) {
	for _, in := range all {
		parser.Inspect(in.Expr, func(node parser.Node, _ []parser.Node) error {
			call, isCall := node.(*parser.Call)
			if !isCall || !slices.Contains([]string{"rate", "irate", "increase"}, call.Func.Name) {
				return nil
			}
			if m, ok := call.Args[0].(*parser.MatrixSelector); ok {
				shortest = min(m.Range, cmp.Or(shortest, m.Range))
			}
			return nil
		})
	}
	return shortest
}
