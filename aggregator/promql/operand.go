package promql

import (
	"math"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// An operand is an expression that nodes can compute for each series. The fields are those of
// [eval.Operation].
type operand struct {
	selector         *parser.VectorSelector
	function         aggregate.Function
	window, lookback time.Duration
	horizon          float64
	compare          aggregate.Comparison
}

// operandOf parses a selector x, f(x[w]) or "f(x[w]) and x", which may be compared with a number.
func (p *planner) operandOf(e parser.Expr) (o operand, ok bool) {
	e, o.compare = withoutComparison(e)
	e, o.lookback = p.whileCurrent(unwrap(e))
	o.window = p.lookback
	call, isCall := e.(*parser.Call)
	if isCall {
		var err error
		if o.function, err = aggregate.ParseFunction(call.Func.Name); err != nil {
			return o, false
		}
		m, ok := unwrap(call.Args[0]).(*parser.MatrixSelector)
		if !ok || m.RangeExpr != nil {
			return o, false
		}
		e, o.window = m.VectorSelector, m.Range
	}
	if o.selector, ok = e.(*parser.VectorSelector); !ok || !isPlain(o.selector) {
		return o, false
	}
	if o.function == "predict_linear" {
		o.horizon, ok = constantOf(call.Args[1])
		o.horizon += o.selector.OriginalOffset.Seconds() // The prediction starts at the step, not at the window's end.
	}
	return o, ok
}

// whileCurrent returns the call in "f(x[w]) and x", and the lookback of a request that stands
// for the rest. It returns any other expression unchanged.
func (p *planner) whileCurrent(e parser.Expr) (parser.Expr, time.Duration) {
	and, ok := e.(*parser.BinaryExpr)
	if !ok || and.Op != parser.LAND || and.VectorMatching.On || len(and.VectorMatching.MatchingLabels) > 0 {
		return e, 0
	}
	call, ok := unwrap(and.LHS).(*parser.Call)
	if !ok || len(call.Args) != 1 {
		return e, 0
	}
	m, ok := unwrap(call.Args[0]).(*parser.MatrixSelector)
	if !ok || p.lookback < time.Millisecond || m.VectorSelector.String() != unwrap(and.RHS).String() {
		return e, 0
	}
	return call, min(p.lookback, m.Range)
}

// mirrored maps each comparison to the one that has the same result with swapped operands.
var mirrored = map[parser.ItemType]string{
	parser.EQLC: "==", parser.NEQ: "!=", parser.LSS: ">", parser.LTE: ">=", parser.GTR: "<", parser.GTE: "<=",
}

// withoutComparison splits the comparison of a vector with a number. It returns any other expression
// unchanged, with the zero comparison.
func withoutComparison(e parser.Expr) (parser.Expr, aggregate.Comparison) {
	if x, ok := unwrap(e).(*parser.BinaryExpr); ok && x.Op.IsComparisonOperator() && x.Type() == parser.ValueTypeVector {
		if number, ok := constantOf(x.RHS); ok {
			return x.LHS, aggregate.Comparison{Op: x.Op.String(), Number: number, Bool: x.ReturnBool}
		}
		if number, ok := constantOf(x.LHS); ok {
			return x.RHS, aggregate.Comparison{Op: mirrored[x.Op], Number: number, Bool: x.ReturnBool}
		}
	}
	return e, aggregate.Comparison{}
}

// resolveTime replaces the operand time() by its value in an instant query at t, so that nodes can
// compare with it.
func resolveTime(n parser.Node, t time.Time) {
	switch x := n.(type) {
	case *parser.SubqueryExpr:
		return
	case *parser.BinaryExpr:
		for _, side := range []*parser.Expr{&x.LHS, &x.RHS} {
			if call, ok := unwrap(*side).(*parser.Call); ok && call.Func.Name == "time" {
				*side = &parser.ParenExpr{Expr: &parser.NumberLiteral{Val: float64(t.UnixMilli()) / 1000}}
			}
		}
	}
	for child := range parser.ChildrenIter(n) {
		resolveTime(child, t)
	}
}

// constantOf returns the value of a number, or of arithmetic on numbers such as 4 * 3600. It returns
// false for any other expression, and for a value that is not finite.
func constantOf(e parser.Expr) (float64, bool) {
	v := valueOfConstant(e)
	return v, !math.IsNaN(v) && !math.IsInf(v, 0)
}

// valueOfConstant is like constantOf, but returns NaN for any other expression.
func valueOfConstant(e parser.Expr) float64 {
	switch x := unwrap(e).(type) {
	case *parser.NumberLiteral:
		return x.Val
	case *parser.UnaryExpr:
		if x.Op == parser.SUB {
			return -valueOfConstant(x.Expr)
		}
	case *parser.BinaryExpr:
		switch a, b := valueOfConstant(x.LHS), valueOfConstant(x.RHS); x.Op {
		case parser.ADD:
			return a + b
		case parser.SUB:
			return a - b
		case parser.MUL:
			return a * b
		case parser.DIV:
			return a / b
		}
	}
	return math.NaN()
}
