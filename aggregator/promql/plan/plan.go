package plan

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// planName is the metric name of a placeholder for an aggregation that nodes compute. planLabel
// holds the index of its plan.
const (
	planName  = "rollcall:aggregated"
	planLabel = "plan"
)

// A Plan is an expression that is computed before the engine runs. It has one of the last three fields.
type Plan struct {
	Steps seriesset.Steps
	// Pushdown is an aggregation over samples, and Objects one over Kubernetes objects.
	Pushdown *Pushdown
	Objects  *Objects
	// Side is an operand of a binary operator that is a query of its own.
	Side *Side
}

// A Config describes the query that is planned.
type Config struct {
	Resolver selector.Resolver
	// Resolution is the sampling interval, and Lookback the engine's lookback delta.
	Resolution, Lookback time.Duration
	// DefaultLookback is set unless the caller chose Lookback.
	DefaultLookback bool
}

// Rewrite replaces the parts of an expression that are computed before the engine runs by placeholder
// selectors, and returns their plans. It may modify expr. The result is incomplete if ctx has ended.
func Rewrite(ctx context.Context, cfg Config, expr parser.Expr, at seriesset.Steps) (parser.Expr, []*Plan) {
	p := planner{Config: cfg, ctx: ctx}
	rewritten := p.rewrite(expr, at)
	return rewritten, p.plans
}

// Exists reports whether an aggregation has a plan, so that the engine does not need its samples.
func Exists(ctx context.Context, cfg Config, a *parser.AggregateExpr, at seriesset.Steps) bool {
	p := planner{Config: cfg, ctx: ctx}
	return p.planOf(a, at) != nil
}

// Index returns the index of a placeholder's plan among n plans. It returns false for an ordinary selector.
func Index(ms model.Matchers, n int) (int, bool) {
	if !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return m.Name == model.NameLabel && m.Value == planName }) {
		return 0, false
	}
	for _, m := range ms {
		if i, err := strconv.Atoi(m.Value); m.Name == planLabel && err == nil && 0 <= i && i < n {
			return i, true
		}
	}
	return 0, false
}

// A planner replaces aggregations by placeholder selectors.
type planner struct {
	Config
	ctx   context.Context // Plans are incomplete once it has ended.
	plans []*Plan
}

// rewrite replaces the aggregations and series that nodes can compute by placeholders. It may
// modify e.
func (p *planner) rewrite(e parser.Expr, at seriesset.Steps) parser.Expr {
	switch x := e.(type) {
	case *parser.VectorSelector:
		if plan := p.planSeries(x, at); plan != nil {
			return p.placeholder(plan)
		}
	case *parser.AggregateExpr:
		if plan := p.planOf(p.simplify(x), at); plan != nil {
			if plan.needsCounts() {
				return p.rewrite(asQuotient(x), at)
			}
			return p.placeholder(plan)
		}
		if joined := p.planWorkloads(x, at); joined != nil {
			return joined
		}
		if equal := p.equivalent(x, at); equal != nil {
			return p.rewrite(equal, at)
		}
		if plan := p.planTop(x, at); plan != nil {
			x.Expr = p.placeholder(plan)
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
		x.LHS = p.rewrite(x.LHS, at)
		x.RHS = p.rewrite(x.RHS, at)
	case *parser.ParenExpr:
		x.Expr = p.rewrite(x.Expr, at)
	case *parser.UnaryExpr:
		x.Expr = p.rewrite(x.Expr, at)
	case *parser.Call:
		if plan := p.planSeries(x, at); plan != nil {
			return p.placeholder(plan)
		}
		for i := range x.Args {
			if _, plain := syntax.Unwrap(x.Args[i]).(*parser.VectorSelector); !plain || !inspectsSelector(x) {
				x.Args[i] = p.rewrite(x.Args[i], at)
			}
		}
		return p.reduce(x, at)
	case *parser.SubqueryExpr:
		if inner, ok := p.within(x, at); ok {
			x.Expr = p.rewrite(x.Expr, inner)
		}
	}
	return e
}

// placeholder adds a plan, and returns its placeholder.
func (p *planner) placeholder(of *Plan) parser.Expr {
	p.plans = append(p.plans, of)
	return &parser.VectorSelector{Name: planName, LabelMatchers: []*labels.Matcher{
		labels.MustNewMatcher(labels.MatchEqual, model.NameLabel, planName),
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
func (p *planner) within(x *parser.SubqueryExpr, at seriesset.Steps) (inner seriesset.Steps, ok bool) {
	if x.Timestamp != nil || x.StartOrEnd != 0 || x.OriginalOffsetExpr != nil || x.RangeExpr != nil || x.StepExpr != nil {
		return inner, false
	}
	inner.Every = x.Step.Milliseconds()
	if inner.Every == 0 {
		inner.Every = p.Resolution.Milliseconds()
	}
	inner.End = at.End - x.OriginalOffset.Milliseconds()
	before := at.Start - x.OriginalOffset.Milliseconds() - x.Range.Milliseconds()
	inner.Start = before - before%inner.Every + inner.Every
	return inner, inner.Start > 0 && inner.End >= inner.Start
}

// collapse merges nested aggregations with the same operator, if the outer one groups by a subset
// of the inner one's labels.
func collapse(outer *parser.AggregateExpr) {
	inner, ok := syntax.Unwrap(outer.Expr).(*parser.AggregateExpr)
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

// planOf returns the plan of an aggregation, or nil if nodes cannot compute it.
func (p *planner) planOf(a *parser.AggregateExpr, at seriesset.Steps) *Plan {
	if !a.Without && slices.Contains(a.Grouping, model.NameLabel) {
		return nil // The groups of a plan have no metric name.
	}
	o, ok := p.operandOf(a.Expr)
	if !ok || a.Param != nil || !slices.Contains(aggregate.Operators, aggregate.Operator(a.Op.String())) {
		return nil
	}
	m := p.Resolver.Resolve(p.ctx, o.selector.LabelMatchers)
	if m.Count() == 1 && len(m.Hardware)+len(m.States) == 1 && o.lookback == 0 {
		return p.planObjects(a, o, m, at)
	}
	return p.planPushdown(a, o, m, at)
}
