package syntax

import (
	"math"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// mirrored maps each comparison to the one that has the same result with swapped operands.
var mirrored = map[parser.ItemType]string{
	parser.EQLC: "==", parser.NEQ: "!=", parser.LSS: ">", parser.LTE: ">=", parser.GTR: "<", parser.GTE: "<=",
}

// WithoutComparison splits the comparison of a vector with a number. It returns any other expression
// unchanged, with the zero comparison.
func WithoutComparison(e parser.Expr) (parser.Expr, aggregate.Comparison) {
	if x, ok := Unwrap(e).(*parser.BinaryExpr); ok && x.Op.IsComparisonOperator() && x.Type() == parser.ValueTypeVector {
		if number, ok := ConstantOf(x.RHS); ok {
			return x.LHS, aggregate.Comparison{Op: x.Op.String(), Number: number, Bool: x.ReturnBool}
		}
		if number, ok := ConstantOf(x.LHS); ok {
			return x.RHS, aggregate.Comparison{Op: mirrored[x.Op], Number: number, Bool: x.ReturnBool}
		}
	}
	return e, aggregate.Comparison{}
}

// ResolveTime replaces the operand time() by its value in an instant query at t, so that nodes can
// compare with it.
func ResolveTime(n parser.Node, t time.Time) {
	switch x := n.(type) {
	case *parser.SubqueryExpr:
		return
	case *parser.BinaryExpr:
		for _, side := range []*parser.Expr{&x.LHS, &x.RHS} {
			if call, ok := Unwrap(*side).(*parser.Call); ok && call.Func.Name == "time" {
				*side = &parser.ParenExpr{Expr: &parser.NumberLiteral{Val: float64(t.UnixMilli()) / 1000}}
			}
		}
	}
	for child := range parser.ChildrenIter(n) {
		ResolveTime(child, t)
	}
}

// ConstantOf returns the value of a number, or of arithmetic on numbers such as 4 * 3600. It returns
// false for any other expression, and for a value that is not finite.
func ConstantOf(e parser.Expr) (float64, bool) {
	v := valueOfConstant(e)
	return v, !math.IsNaN(v) && !math.IsInf(v, 0)
}

// valueOfConstant is like [ConstantOf], but returns NaN for any other expression.
func valueOfConstant(e parser.Expr) float64 {
	switch x := Unwrap(e).(type) {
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
