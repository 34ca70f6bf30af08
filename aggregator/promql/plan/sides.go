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

// maxParts limits the evaluations of a side whose pods exceed maxPodNarrowing. They hold more pods than a rule may have alerts.
const maxParts = 4

// narrowingLabels are the labels by which nodes can skip most of their series.
var narrowingLabels = []string{"namespace", "pod", "node", "instance"}

// A Side is an operand of a binary operator in an instant query. An alert typically filters on
// the left, and joins the few remaining series with one for each pod on the right.
type Side struct {
	Text string
	// Left is set for the right side, which is evaluated only for the series of the left side.
	Left *Side
	// Dividend replaces Left if nodes filter the left side by its quotient with this side.
	Dividend *Pushdown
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

// A Part is an expression that gives some series of a side.
type Part struct {
	Text string
	// pods are sorted. They are nil if the part is the only one.
	pods []string
}

// Has reports whether a series of the part's result belongs to the side. Any other may lack some of its input.
func (p Part) Has(series labels.Labels) bool {
	_, found := slices.BinarySearch(p.pods, series.Get(model.PodLabel))
	return found || p.pods == nil
}

// Narrowed returns the parts of a right side, limited to the partners of the left side's result. There are none
// if that result is empty.
func (p *Side) Narrowed(with parser.Parser, found promql.Vector) ([]Part, error) {
	if len(found) == 0 {
		return nil, nil
	}
	expr, err := with.ParseExpr(p.Text)
	if err != nil {
		return nil, err
	}
	parts := p.split(expr, found)
	for i, part := range parts {
		if i > 0 {
			expr, err = with.ParseExpr(p.Text)
			if err != nil {
				return nil, err
			}
		}
		partners := slices.DeleteFunc(slices.Clone(found), func(s promql.Sample) bool { return !part.Has(s.Metric) })
		for _, name := range narrowingLabels {
			if values := valuesOf(partners, name, narrowingLimit(expr, name)); values != nil && syntax.MatchesOn(p.matching, name) {
				syntax.Narrow(expr, model.OneOf(name, values))
			}
		}
		parts[i].Text = expr.String()
	}
	return parts, nil
}

// split returns parts without their text. There are several if one selector of states has too many pods.
func (p *Side) split(expr parser.Expr, found promql.Vector) (parts []Part) {
	if !readsOnlyStates(expr) || !syntax.MatchesOn(p.matching, model.PodLabel) || countSelectors(expr) > 1 {
		return []Part{{}}
	}
	limit := narrowingLimit(expr, model.PodLabel)
	room := 0
	for _, pod := range valuesOf(found, model.PodLabel, maxParts*limit) {
		if len(pod) >= room {
			parts = append(parts, Part{})
			room = limit
		}
		room -= len(pod) + 1
		last := &parts[len(parts)-1]
		last.pods = append(last.pods, pod)
	}
	if len(parts) <= 1 {
		return []Part{{}}
	}
	return parts
}

// narrowingLimit returns the bytes that the values of a label may add to each selector of an expression.
func narrowingLimit(expr parser.Expr, label string) int {
	limit := maxNarrowing
	if label == model.PodLabel && readsOnlyStates(expr) {
		limit = maxPodNarrowing
	}
	return limit / max(1, countSelectors(expr))
}

func countSelectors(expr parser.Expr) (n int) {
	syntax.EachSelector(expr, func(*parser.VectorSelector) { n++ })
	return n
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
