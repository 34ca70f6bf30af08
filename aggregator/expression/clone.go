package expression

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"
)

// clone returns a copy of a tree from the parser, or nil for nil. They share only the label matchers and the functions.
func clone(expr parser.Expr) parser.Expr {
	switch e := expr.(type) {
	case nil:
		return nil
	case *parser.AggregateExpr:
		c := *e
		c.Expr = clone(e.Expr)
		c.Param = clone(e.Param)
		c.Grouping = slices.Clone(e.Grouping)
		return &c
	case *parser.BinaryExpr:
		return cloneBinary(*e)
	case *parser.Call:
		c := *e
		c.Args = slices.Clone(e.Args)
		for i, arg := range c.Args {
			c.Args[i] = clone(arg)
		}
		return &c
	case *parser.MatrixSelector:
		c := *e
		c.VectorSelector = clone(e.VectorSelector)
		c.RangeExpr = cloneDuration(e.RangeExpr)
		return &c
	case *parser.SubqueryExpr:
		return cloneSubquery(*e)
	case *parser.VectorSelector:
		c := *e
		c.LabelMatchers = slices.Clone(e.LabelMatchers)
		c.OriginalOffsetExpr = cloneDuration(e.OriginalOffsetExpr)
		c.Timestamp = copyOf(e.Timestamp)
		return &c
	case *parser.ParenExpr:
		return &parser.ParenExpr{Expr: clone(e.Expr), PosRange: e.PosRange}
	case *parser.UnaryExpr:
		return &parser.UnaryExpr{Op: e.Op, Expr: clone(e.Expr), StartPos: e.StartPos}
	case *parser.DurationExpr:
		return cloneDuration(e)
	case *parser.NumberLiteral:
		return copyOf(e)
	case *parser.StringLiteral:
		return copyOf(e)
	}
	panic(fmt.Sprintf("the parser has returned a %T", expr))
}

func cloneBinary(e parser.BinaryExpr) *parser.BinaryExpr {
	e.LHS = clone(e.LHS)
	e.RHS = clone(e.RHS)
	e.VectorMatching = copyOf(e.VectorMatching)
	if m := e.VectorMatching; m != nil {
		m.MatchingLabels = slices.Clone(m.MatchingLabels)
		m.Include = slices.Clone(m.Include)
	}
	return &e
}

func cloneSubquery(e parser.SubqueryExpr) *parser.SubqueryExpr {
	e.Expr = clone(e.Expr)
	e.RangeExpr = cloneDuration(e.RangeExpr)
	e.StepExpr = cloneDuration(e.StepExpr)
	e.OriginalOffsetExpr = cloneDuration(e.OriginalOffsetExpr)
	e.Timestamp = copyOf(e.Timestamp)
	return &e
}

func cloneDuration(e *parser.DurationExpr) *parser.DurationExpr {
	c := copyOf(e)
	if c != nil {
		c.LHS = clone(e.LHS)
		c.RHS = clone(e.RHS)
	}
	return c
}

// copyOf returns a shallow copy, or nil for nil.
func copyOf[T any](p *T) *T {
	if p == nil {
		return nil
	}
	return new(*p)
}
