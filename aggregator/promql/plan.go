package promql

import (
	"context"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// planName is the metric name of a placeholder for an aggregation that nodes compute. planLabel
// holds the index of its plan.
const (
	planName  = "rollcall:aggregated"
	planLabel = "plan"
)

// steps are the evaluation times of an expression, in Unix milliseconds. If every is 0, there is
// one step.
type steps struct{ start, end, every int64 }

func (s steps) count() int { return int((s.end-s.start)/max(1, s.every)) + 1 }

// at returns the time of step i.
func (s steps) at(i int) int64 { return s.start + int64(i)*s.every }

// before returns the number of steps before t.
func (s steps) before(t int64) int {
	return sort.Search(s.count(), func(i int) bool { return s.at(i) >= t })
}

// A plan is an expression that is computed before the engine runs. It has one of the last three fields.
type plan struct {
	steps steps
	// pushdown is an aggregation over samples, and objects one over Kubernetes objects.
	pushdown *pushdown
	objects  *objectPlan
	// side is an operand of a binary operator that is a query of its own.
	side *sidePlan
}

// A planner replaces aggregations by placeholder selectors.
type planner struct {
	*Evaluator
	ctx      context.Context // Plans are incomplete once it has ended.
	lookback time.Duration
	plans    []*plan
}

// planned returns the plan of a placeholder selector, or nil for an ordinary selector.
func (e *evaluation) planned(ms []*labels.Matcher) *plan {
	if !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return m.Name == nameLabel && m.Value == planName }) {
		return nil
	}
	for _, m := range ms {
		if i, err := strconv.Atoi(m.Value); m.Name == planLabel && err == nil && 0 <= i && i < len(e.plans) {
			return e.plans[i]
		}
	}
	return nil
}

// rewrite replaces the aggregations and series that nodes can compute by placeholders. It may
// modify e.
func (p *planner) rewrite(e parser.Expr, at steps) parser.Expr {
	switch x := e.(type) {
	case *parser.VectorSelector:
		if plan := p.planSeries(x, at); plan != nil {
			return p.selector(plan)
		}
	case *parser.AggregateExpr:
		if plan := p.planOf(p.simplify(x), at); plan != nil {
			if plan.needsCounts() {
				return p.rewrite(asQuotient(x), at)
			}
			return p.selector(plan)
		}
		if joined := p.planWorkloads(x, at); joined != nil {
			return joined
		}
		if plan := p.planTop(x, at); plan != nil {
			x.Expr = p.selector(plan)
		} else {
			x.Expr = p.rewrite(x.Expr, at)
		}
	case *parser.BinaryExpr:
		if planned := p.planComparison(x, at); planned != nil {
			return planned
		}
		if p.planSides(x, at) {
			break
		}
		x.LHS, x.RHS = p.rewrite(x.LHS, at), p.rewrite(x.RHS, at)
	case *parser.ParenExpr:
		x.Expr = p.rewrite(x.Expr, at)
	case *parser.UnaryExpr:
		x.Expr = p.rewrite(x.Expr, at)
	case *parser.Call:
		if plan := p.planSeries(x, at); plan != nil {
			return p.selector(plan)
		}
		for i := range x.Args {
			if _, plain := unwrap(x.Args[i]).(*parser.VectorSelector); !plain || !inspectsSelector(x) {
				x.Args[i] = p.rewrite(x.Args[i], at)
			}
		}
	case *parser.SubqueryExpr:
		if inner, ok := p.within(x, at); ok {
			x.Expr = p.rewrite(x.Expr, inner)
		}
	}
	return e
}

// selector adds a plan, and returns its placeholder.
func (p *planner) selector(of *plan) parser.Expr {
	p.plans = append(p.plans, of)
	return &parser.VectorSelector{Name: planName, LabelMatchers: []*labels.Matcher{
		labels.MustNewMatcher(labels.MatchEqual, nameLabel, planName),
		labels.MustNewMatcher(labels.MatchRegexp, planLabel, strconv.Itoa(len(p.plans)-1)), // absent() would expose an equality matcher.
	}}
}

// simplify inlines the rule in an aggregation, collapses it, and returns it.
func (p *planner) simplify(a *parser.AggregateExpr) *parser.AggregateExpr {
	p.inline(a)
	collapse(a)
	return a
}

// within returns the steps at which a subquery evaluates its expression: all multiples of its step
// that lie in one of its windows.
func (p *planner) within(x *parser.SubqueryExpr, at steps) (inner steps, ok bool) {
	if x.Timestamp != nil || x.StartOrEnd != 0 || x.OriginalOffsetExpr != nil || x.RangeExpr != nil || x.StepExpr != nil {
		return inner, false
	}
	inner.every = x.Step.Milliseconds()
	if inner.every == 0 {
		inner.every = p.cfg.Resolution.Milliseconds()
	}
	inner.end = at.end - x.OriginalOffset.Milliseconds()
	before := at.start - x.OriginalOffset.Milliseconds() - x.Range.Milliseconds()
	inner.start = before - before%inner.every + inner.every
	return inner, inner.start > 0 && inner.end >= inner.start
}

// collapse merges nested aggregations with the same operator, if the outer one groups by a subset
// of the inner one's labels.
func collapse(outer *parser.AggregateExpr) {
	inner, ok := unwrap(outer.Expr).(*parser.AggregateExpr)
	if !ok || outer.Op != inner.Op || outer.Without || inner.Without || !slices.Contains([]parser.ItemType{parser.SUM, parser.MIN, parser.MAX, parser.GROUP}, outer.Op) {
		return
	}
	for _, label := range outer.Grouping {
		if !slices.Contains(inner.Grouping, label) {
			return
		}
	}
	outer.Expr = inner.Expr
	collapse(outer)
}

// unwrap returns the expression without enclosing parentheses.
func unwrap(e parser.Expr) parser.Expr {
	for {
		paren, ok := e.(*parser.ParenExpr)
		if !ok {
			return e
		}
		e = paren.Expr
	}
}

// isPlain reports whether a selector has no modifier but a constant offset.
func isPlain(v *parser.VectorSelector) bool {
	return v.Timestamp == nil && v.StartOrEnd == 0 && v.OriginalOffsetExpr == nil && !v.Anchored && !v.Smoothed
}

// planOf returns the plan of an aggregation, or nil if nodes cannot compute it.
func (p *planner) planOf(a *parser.AggregateExpr, at steps) *plan {
	if !a.Without && slices.Contains(a.Grouping, nameLabel) {
		return nil // The groups of a plan have no metric name.
	}
	o, ok := p.operandOf(a.Expr)
	if !ok || a.Param != nil || !slices.Contains(aggregate.Operators, aggregate.Operator(a.Op.String())) {
		return nil
	}
	m := p.newSelector(p.ctx, o.selector.LabelMatchers)
	if m.families() == 1 && len(m.hardware)+len(m.states) == 1 && o.lookback == 0 {
		return p.planObjects(a, o, m, at)
	}
	return p.planPushdown(a, o, m, at)
}

// fetch adds the groups to the set.
func (p *plan) fetch(ctx context.Context, e *evaluation, set *seriesSet) error {
	q := e.querier
	if p.side != nil {
		return p.side.fetch(q, p.steps, set)
	}
	if p.objects != nil {
		return p.objects.fetch(ctx, q, p.steps, set)
	}
	if err := e.awaitPushdowns(); err != nil {
		return err
	}
	return p.pushdown.fetch(ctx, q, p.steps, set)
}
