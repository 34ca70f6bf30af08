package syntax

import (
	"errors"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// ResolveDurations replaces duration expressions, such as [1m+step()], by their values. The limits
// and the planner then see only plain durations.
func ResolveDurations(expr parser.Expr, start, end time.Time, step time.Duration) (err error) {
	// The engine computes durations only while it rewrites a whole expression, so it gets a
	// temporary one.
	compute := func(s *parser.SubqueryExpr) *parser.SubqueryExpr {
		s.Expr = &parser.NumberLiteral{}
		_, failed := promql.PreprocessExpr(s, start, end, step)
		err = errors.Join(err, failed)
		return s
	}
	length := func(e **parser.DurationExpr, value *time.Duration) {
		if *e != nil {
			*value = compute(&parser.SubqueryExpr{RangeExpr: *e}).Range
			*e = nil
		}
	}
	offset := func(e **parser.DurationExpr, value *time.Duration) {
		if *e != nil {
			*value = compute(&parser.SubqueryExpr{OriginalOffsetExpr: *e}).OriginalOffset
			*e = nil
		}
	}
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		switch n := n.(type) {
		case *parser.VectorSelector:
			offset(&n.OriginalOffsetExpr, &n.OriginalOffset)
		case *parser.MatrixSelector:
			length(&n.RangeExpr, &n.Range)
		case *parser.SubqueryExpr:
			length(&n.RangeExpr, &n.Range)
			length(&n.StepExpr, &n.Step)
			offset(&n.OriginalOffsetExpr, &n.OriginalOffset)
		}
		return err
	})
	return err
}
