package prometheus

import (
	"context"
	"strconv"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// formatQuery serves /api/v1/format_query.
func (c *call) formatQuery(ctx context.Context, s *promql.Session) error {
	expr, err := s.Parse(ctx, c.r.FormValue("query"))
	if err == nil {
		succeed(c.w, parser.Prettify(expr), nil)
	}
	return err
}

// parseQuery serves /api/v1/parse_query.
func (c *call) parseQuery(ctx context.Context, s *promql.Session) error {
	expr, err := s.Parse(ctx, c.r.FormValue("query"))
	if err == nil {
		succeed(c.w, treeOf(expr), nil)
	}
	return err
}

// An object is a JSON object.
type object = map[string]any

// treeOf returns an expression in the JSON format of Prometheus' /api/v1/parse_query. Durations
// and times are in milliseconds. An absent expression is nil.
func treeOf(expr parser.Expr) object {
	switch e := expr.(type) {
	case *parser.NumberLiteral:
		return object{"type": "numberLiteral", "val": strconv.FormatFloat(e.Val, 'f', -1, 64)}
	case *parser.StringLiteral:
		return object{"type": "stringLiteral", "val": e.Val}
	case *parser.VectorSelector:
		matchers := make([]object, len(e.LabelMatchers))
		for i, m := range e.LabelMatchers {
			matchers[i] = object{"name": m.Name, "type": m.Type.String(), "value": m.Value}
		}
		return object{
			"type": "vectorSelector", "name": e.Name, "matchers": matchers, "anchored": e.Anchored, "smoothed": e.Smoothed,
			"offset": e.OriginalOffset.Milliseconds(), "offsetExpr": durationTree(e.OriginalOffsetExpr),
			"timestamp": e.Timestamp, "startOrEnd": atKeyword(e.StartOrEnd),
		}
	case *parser.MatrixSelector:
		tree := treeOf(e.VectorSelector)
		tree["type"], tree["range"], tree["rangeExpr"] = "matrixSelector", e.Range.Milliseconds(), durationTree(e.RangeExpr)
		return tree
	case *parser.SubqueryExpr:
		return object{
			"type": "subquery", "expr": treeOf(e.Expr),
			"range": e.Range.Milliseconds(), "rangeExpr": durationTree(e.RangeExpr), "step": e.Step.Milliseconds(), "stepExpr": durationTree(e.StepExpr),
			"offset": e.OriginalOffset.Milliseconds(), "offsetExpr": durationTree(e.OriginalOffsetExpr),
			"timestamp": e.Timestamp, "startOrEnd": atKeyword(e.StartOrEnd),
		}
	case *parser.ParenExpr:
		return object{"type": "parenExpr", "expr": treeOf(e.Expr)}
	case *parser.UnaryExpr:
		return object{"type": "unaryExpr", "op": e.Op.String(), "expr": treeOf(e.Expr)}
	case *parser.BinaryExpr:
		return object{"type": "binaryExpr", "op": e.Op.String(), "lhs": treeOf(e.LHS), "rhs": treeOf(e.RHS), "bool": e.ReturnBool, "matching": matchingTree(e.VectorMatching)}
	case *parser.AggregateExpr:
		return object{"type": "aggregation", "op": e.Op.String(), "expr": treeOf(e.Expr), "param": treeOf(e.Param), "without": e.Without, "grouping": orEmpty(e.Grouping)}
	case *parser.Call:
		args := make([]object, len(e.Args))
		for i, arg := range e.Args {
			args[i] = treeOf(arg)
		}
		f := e.Func
		return object{"type": "call", "args": args, "func": object{"name": f.Name, "argTypes": f.ArgTypes, "variadic": f.Variadic, "returnType": f.ReturnType}}
	}
	return nil
}

func matchingTree(m *parser.VectorMatching) object {
	if m == nil {
		return nil
	}
	return object{
		"card": m.Card.String(), "on": m.On, "labels": orEmpty(m.MatchingLabels), "include": orEmpty(m.Include),
		"fillValues": object{"lhs": m.FillValues.LHS, "rhs": m.FillValues.RHS},
	}
}

// durationTree is like treeOf for a duration expression, whose numbers have another field.
func durationTree(expr parser.Expr) object {
	if e, ok := expr.(*parser.DurationExpr); ok && e != nil {
		return object{"type": "durationExpr", "op": e.Op.String(), "lhs": durationTree(e.LHS), "rhs": durationTree(e.RHS), "wrapped": e.Wrapped}
	}
	tree := treeOf(expr)
	if number, ok := expr.(*parser.NumberLiteral); ok {
		tree["duration"] = number.Duration
	}
	return tree
}

// atKeyword returns "start" or "end" for such an @ modifier, and otherwise nil.
func atKeyword(item parser.ItemType) any {
	if item == 0 {
		return nil
	}
	return item.String()
}

// orEmpty returns a list that is not encoded as null.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
