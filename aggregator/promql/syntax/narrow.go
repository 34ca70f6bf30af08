package syntax

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Narrow adds a matcher to those selectors of an expression where it cannot change a series of the
// result that matches. The result may still have series that do not match, with other values.
func Narrow(e parser.Expr, m *labels.Matcher) {
	if m.Name == model.NameLabel {
		return
	}
	switch x := Unwrap(e).(type) {
	case *parser.VectorSelector:
		x.LabelMatchers = append(x.LabelMatchers, m)
	case *parser.MatrixSelector:
		Narrow(x.VectorSelector, m)
	case *parser.SubqueryExpr:
		Narrow(x.Expr, m)
	case *parser.UnaryExpr:
		Narrow(x.Expr, m)
	case *parser.AggregateExpr:
		if slices.Contains(x.Grouping, m.Name) != x.Without && (x.Op != parser.COUNT_VALUES || StringOf(x.Param) != m.Name) {
			Narrow(x.Expr, m)
		}
	case *parser.BinaryExpr:
		left, right := sidesWith(x, m.Name)
		if left {
			Narrow(x.LHS, m)
		}
		if right {
			Narrow(x.RHS, m)
		}
	case *parser.Call:
		if keepsLabel(x, m.Name) {
			for _, arg := range x.Args {
				Narrow(arg, m) // No scalar keeps a label.
			}
		}
	}
}

// sidesWith reports for each operand whether a series of the result depends only on those of its
// series that have the same value of a label.
func sidesWith(x *parser.BinaryExpr, label string) (left, right bool) {
	switch matching := x.VectorMatching; {
	case x.LHS.Type() != parser.ValueTypeVector || x.RHS.Type() != parser.ValueTypeVector, MatchesOn(matching, label):
		return true, true
	case x.Op == parser.LAND, x.Op == parser.LUNLESS:
		return true, false
	case slices.Contains(matching.Include, label):
		return false, false
	default:
		return matching.Card == parser.CardManyToOne, matching.Card == parser.CardOneToMany
	}
}

// MatchesOn reports whether the series that an operator pairs have the same value of a label.
func MatchesOn(matching *parser.VectorMatching, label string) bool {
	return matching == nil || slices.Contains(matching.MatchingLabels, label) == matching.On
}

// keepsLabel reports whether each series of a function's result has the value of a label that all
// series have from which it is computed.
func keepsLabel(c *parser.Call, label string) bool {
	switch name := c.Func.Name; {
	case c.Type() != parser.ValueTypeVector, c.Func.Experimental, strings.HasPrefix(name, "absent"):
		return false
	case name == "label_replace", name == "label_join":
		return StringOf(c.Args[1]) != label
	case strings.HasPrefix(name, "histogram_"):
		return label != "le"
	}
	return true
}
