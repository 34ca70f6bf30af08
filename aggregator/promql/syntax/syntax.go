// Package syntax inspects and rewrites the syntax trees of PromQL. It does not depend on Rollcall's metrics.
package syntax

import (
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// EachSelector calls do with each selector of an expression.
func EachSelector(expr parser.Expr, do func(*parser.VectorSelector)) {
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		if v, ok := n.(*parser.VectorSelector); ok {
			do(v)
		}
		return nil
	})
}

// StringOf returns the value of an argument of type string.
func StringOf(e parser.Expr) string {
	if literal, ok := Unwrap(e).(*parser.StringLiteral); ok {
		return literal.Val
	}
	return ""
}

// Unwrap returns the expression without enclosing parentheses.
func Unwrap(e parser.Expr) parser.Expr {
	for {
		paren, ok := e.(*parser.ParenExpr)
		if !ok {
			return e
		}
		e = paren.Expr
	}
}

// IsPlain reports whether a selector has no modifier but a constant offset.
func IsPlain(v *parser.VectorSelector) bool {
	return v.Timestamp == nil && v.StartOrEnd == 0 && v.OriginalOffsetExpr == nil && !v.Anchored && !v.Smoothed
}

// RequiredInput returns a selector before whose first sample an expression has no result, and the
// length of its window. It returns nil if it finds none.
func RequiredInput(e parser.Expr) (*parser.VectorSelector, time.Duration) {
	switch x := Unwrap(e).(type) {
	case *parser.VectorSelector:
		if IsPlain(x) && x.OriginalOffset == 0 && x.Name != "" {
			return x, 0
		}
	case *parser.AggregateExpr:
		return RequiredInput(x.Expr)
	case *parser.BinaryExpr:
		if x.Op != parser.LOR {
			return RequiredInput(x.LHS)
		}
	case *parser.Call:
		if len(x.Args) == 1 && x.Func.Name != "absent_over_time" {
			if m, ok := Unwrap(x.Args[0]).(*parser.MatrixSelector); ok && m.RangeExpr == nil {
				v, _ := RequiredInput(m.VectorSelector)
				return v, m.Range
			}
		}
	}
	return nil, 0
}
