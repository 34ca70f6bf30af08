package promql

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// narrow adds a matcher to those selectors of an expression where it cannot change a series of the
// result that matches. The result may still have series that do not match, with other values.
func narrow(e parser.Expr, m *labels.Matcher) {
	if m.Name == nameLabel {
		return
	}
	switch x := unwrap(e).(type) {
	case *parser.VectorSelector:
		x.LabelMatchers = append(x.LabelMatchers, m)
	case *parser.MatrixSelector:
		narrow(x.VectorSelector, m)
	case *parser.SubqueryExpr:
		narrow(x.Expr, m)
	case *parser.UnaryExpr:
		narrow(x.Expr, m)
	case *parser.AggregateExpr:
		if slices.Contains(x.Grouping, m.Name) != x.Without && (x.Op != parser.COUNT_VALUES || stringOf(x.Param) != m.Name) {
			narrow(x.Expr, m)
		}
	case *parser.BinaryExpr:
		left, right := sidesWith(x, m.Name)
		if left {
			narrow(x.LHS, m)
		}
		if right {
			narrow(x.RHS, m)
		}
	case *parser.Call:
		if keepsLabel(x, m.Name) {
			for _, arg := range x.Args {
				narrow(arg, m) // No scalar keeps a label.
			}
		}
	}
}

// sidesWith reports for each operand whether a series of the result depends only on those of its
// series that have the same value of a label.
func sidesWith(x *parser.BinaryExpr, label string) (left, right bool) {
	switch matching := x.VectorMatching; {
	case x.LHS.Type() != parser.ValueTypeVector || x.RHS.Type() != parser.ValueTypeVector, matchesOn(matching, label):
		return true, true
	case x.Op == parser.LAND, x.Op == parser.LUNLESS:
		return true, false
	case slices.Contains(matching.Include, label):
		return false, false
	default:
		return matching.Card == parser.CardManyToOne, matching.Card == parser.CardOneToMany
	}
}

// matchesOn reports whether the series that an operator pairs have the same value of a label.
func matchesOn(matching *parser.VectorMatching, label string) bool {
	return matching == nil || slices.Contains(matching.MatchingLabels, label) == matching.On
}

// keepsLabel reports whether each series of a function's result has the value of a label that all
// series have from which it is computed.
func keepsLabel(c *parser.Call, label string) bool {
	switch name := c.Func.Name; {
	case c.Type() != parser.ValueTypeVector, c.Func.Experimental, strings.HasPrefix(name, "absent"):
		return false
	case name == "label_replace", name == "label_join":
		return stringOf(c.Args[1]) != label
	case strings.HasPrefix(name, "histogram_"):
		return label != "le"
	}
	return true
}
