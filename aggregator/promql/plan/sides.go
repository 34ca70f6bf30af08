package plan

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// maxNarrowing limits the text that the values of one label add to an expression, in bytes.
const maxNarrowing = 16 << 10

// maxPodNarrowing is the same limit for the pods of an expression about states. It allows 2 % of 150,000 pods, whose
// series would together exceed the memory of a query.
const maxPodNarrowing = 96 << 10

// narrowingLabels are the labels by which nodes can skip most of their series.
var narrowingLabels = []string{"namespace", "pod", "node", "instance"}

// A Side is an operand of a binary operator in an instant query. An alert typically filters on
// the left, and joins the few remaining series with one for each pod on the right.
type Side struct {
	Text string
	// Left is set for the right side, which is evaluated only for the series of the left side.
	Left     *Side
	matching *parser.VectorMatching
}

// planSides replaces both operands by placeholders, if the left one has a filter and the result
// has no series without it. It reports whether it did.
func (p *planner) planSides(x *parser.BinaryExpr, at seriesset.Steps) bool {
	if at.Every != 0 || x.Op == parser.LOR || x.RHS.Type() != parser.ValueTypeVector || !isFiltered(x.LHS) {
		return false
	}
	if isFiltered(x.RHS) && !readsOnlyStates(x) && !p.readsRecorded(x.RHS) && !readsHours(x.RHS) {
		return false // Two filtered sides share one request to each node.
	}
	left := &Side{Text: x.LHS.String()}
	right := &Side{Text: x.RHS.String(), Left: left, matching: x.VectorMatching}
	x.LHS = p.placeholder(&Plan{Steps: at, Side: left})
	x.RHS = p.placeholder(&Plan{Steps: at, Side: right})
	return true
}

// readsRecorded reports whether an expression selects a user's recording rule, which is a query of its own. The alerts of an SLO
// have their long windows on the right, and rarely need them.
func (p *planner) readsRecorded(e parser.Expr) bool {
	return slices.ContainsFunc(parser.ExtractSelectors(e), func(ms []*labels.Matcher) bool { return len(p.Resolver.Recordings.Matching(ms)) > 0 })
}

// readsHours reports whether an expression has a window that costs a node more than a further request does.
func readsHours(e parser.Expr) (found bool) {
	parser.Inspect(e, func(n parser.Node, _ []parser.Node) error {
		if m, ok := n.(*parser.MatrixSelector); ok && m.Range > time.Hour {
			found = true
		}
		return nil
	})
	return found
}

// readsOnlyStates reports whether each selector names a metric about Kubernetes objects. Their recent
// states are in memory.
func readsOnlyStates(e parser.Expr) bool {
	only := true
	syntax.EachSelector(e, func(v *parser.VectorSelector) { only = only && kubemetrics.Lookup(v.Name) != nil })
	return only
}

// isFiltered reports whether an expression is a vector that a comparison has filtered.
func isFiltered(e parser.Expr) bool {
	switch x := syntax.Unwrap(e).(type) {
	case *parser.AggregateExpr:
		return isFiltered(x.Expr)
	case *parser.BinaryExpr:
		if x.Op == parser.LOR {
			return isFiltered(x.LHS) && isFiltered(x.RHS)
		}
		return x.Op.IsComparisonOperator() && !x.ReturnBool || isFiltered(x.LHS)
	}
	return false
}

// Narrowed returns the expression of a right side, limited to the partners of the left side's result. It
// returns "" if that result is empty.
func (p *Side) Narrowed(with parser.Parser, found promql.Vector) (string, error) {
	if len(found) == 0 {
		return "", nil
	}
	expr, err := with.ParseExpr(p.Text)
	if err != nil {
		return "", err
	}
	selectors := 0
	syntax.EachSelector(expr, func(*parser.VectorSelector) { selectors++ })
	for _, name := range narrowingLabels {
		limit := maxNarrowing
		if name == model.PodLabel && readsOnlyStates(expr) {
			limit = maxPodNarrowing
		}
		if values := valuesOf(found, name, limit/max(1, selectors)); values != nil && syntax.MatchesOn(p.matching, name) {
			syntax.Narrow(expr, model.OneOf(name, values))
		}
	}
	return expr.String(), nil
}

// valuesOf returns the sorted values of a label. It returns nil if a series lacks the label, or if
// the values are longer than limit bytes.
func valuesOf(all promql.Vector, name string, limit int) (values []string) {
	for _, s := range all {
		v := s.Metric.Get(name)
		i, known := slices.BinarySearch(values, v)
		if known {
			continue
		}
		limit -= len(v) + 1
		if v == "" || limit < 0 {
			return nil
		}
		values = slices.Insert(values, i, v)
	}
	return values
}
