package plan

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// pairBytes is the length of the hash in [eval.Ratio.Pair]. A tenant must not find operands with the hash of another rule.
const pairBytes = 15

// planRatio replaces the operands of a compared quotient by placeholders, if each node can decide the comparison for its own
// series. It reports whether it did.
func (p *planner) planRatio(compared parser.Expr, c aggregate.Comparison, at seriesset.Steps) bool {
	x, ok := syntax.Unwrap(compared).(*parser.BinaryExpr)
	if !ok || at.Every != 0 || !isPlainDivision(x) {
		return false
	}
	dividend := p.planOnOneNode(x.LHS, at)
	if dividend == nil {
		return false
	}
	if states := p.statesBeside(dividend.Pushdown, x.RHS, at); states != nil {
		dividend.Pushdown.Op.Ratio = &eval.Ratio{Compare: c, States: states}
		divisor := &Side{Text: x.RHS.String(), Dividend: dividend.Pushdown, matching: x.VectorMatching}
		x.LHS = p.placeholder(dividend)
		x.RHS = p.placeholder(&Plan{Steps: at, Side: divisor})
		return true
	}
	if isFiltered(x.LHS) { // Most groups of the divisor would have no counterpart, and remain. Sides omit them.
		return false
	}
	divisor := p.planOnOneNode(x.RHS, at)
	if divisor == nil || !pair(&dividend.Pushdown.Op, &divisor.Pushdown.Op, c) {
		return false
	}
	x.LHS = p.placeholder(dividend)
	x.RHS = p.placeholder(divisor)
	return true
}

// isPlainDivision reports whether x divides two vectors whose series match on all labels.
func isPlainDivision(x *parser.BinaryExpr) bool {
	m := x.VectorMatching
	if x.Op != parser.DIV || m == nil {
		return false
	}
	hasFill := m.FillValues.LHS != nil || m.FillValues.RHS != nil
	return !m.On && len(m.MatchingLabels) == 0 && m.Card == parser.CardOneToOne && !hasFill
}

// planOnOneNode returns the pushdown of an expression of which one node computes each series, or nil.
func (p *planner) planOnOneNode(e parser.Expr, at seriesset.Steps) *Plan {
	a, isAggregation := syntax.Unwrap(e).(*parser.AggregateExpr)
	var found *Plan
	if isAggregation {
		found = p.planOf(p.simplify(a), at)
	} else {
		found = p.planEach(e, at)
	}
	if found == nil || found.Pushdown == nil || found.needsCounts() {
		return nil
	}
	op := &found.Pushdown.Op
	switch {
	case found.Pushdown.Machines:
		return nil
	case isAggregation && !op.GroupsByNode():
		return nil
	case !isAggregation && op.Function == "" && p.snapshotHas(op):
		return nil
	}
	return found
}

// pair gives two operations their [eval.Ratio], and reports whether nodes can run them in one request.
func pair(dividend, divisor *eval.Operation, c aggregate.Comparison) bool {
	readSameStore := dividend.Summary == divisor.Summary && dividend.Scraped == divisor.Scraped
	if !readSameStore || dividend.Start != divisor.Start {
		return false
	}
	timeless := []eval.Operation{*dividend, *divisor}
	for i := range timeless {
		timeless[i].Start = 0
		timeless[i].End = 0
	}
	encoded, err := json.Marshal(timeless)
	if err != nil {
		return false
	}
	hash := sha256.Sum256(encoded)
	name := base64.RawURLEncoding.EncodeToString(hash[:pairBytes])
	dividend.Ratio = &eval.Ratio{Compare: c, Pair: name}
	divisor.Ratio = &eval.Ratio{Compare: c, Pair: name, IsDivisor: true}
	return true
}

// statesBeside returns the value of [eval.Ratio.States] for a divisor, or nil unless each node's own pods determine it.
func (p *planner) statesBeside(dividend *Pushdown, divisor parser.Expr, at seriesset.Steps) *kubemetrics.Aggregate {
	a, ok := syntax.Unwrap(divisor).(*parser.AggregateExpr)
	if !ok || !dividend.Op.Summary || a.Without == slices.Contains(a.Grouping, model.NodeLabel) {
		return nil
	}
	found := p.planOf(a, at)
	if found == nil || found.Objects == nil || found.Objects.InAggregator {
		return nil
	}
	op := found.Objects.Op
	isPresentState := op.Function == "" && op.Start == dividend.Op.Start
	ofPods := slices.Equal(op.Filter().Kinds, []state.Kind{state.KindPod})
	// The limit on the patterns of a request does not count these matchers.
	hasPatterns := slices.ContainsFunc(op.Matchers, func(m *labels.Matcher) bool {
		return m.Type == labels.MatchRegexp || m.Type == labels.MatchNotRegexp
	})
	if !isPresentState || !ofPods || hasPatterns {
		return nil
	}
	op.Start = 0
	op.End = 0
	op.Now = 0
	return &op
}
