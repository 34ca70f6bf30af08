package promql

import (
	"context"
	"maps"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/join"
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

// A plan is an aggregation that nodes compute.
type plan struct {
	steps steps
	parts []part
	// objects replaces parts in an aggregation over Kubernetes objects.
	objects *objectPlan
	// collected replaces parts in an aggregation over a collected metric.
	collected *collectedPlan
}

// A part is a plan's request for one kind of series.
type part struct {
	name    string // of the series
	request aggregate.Request
	// by lists the labels of the groups. constant holds those that are the same for all series of
	// the kind.
	by       []string
	constant map[string]string
	// join is set if the samples are joined with their pods' workloads.
	join *join.Workloads
	aggregation
}

// byNode reports whether the groups of different nodes stay apart.
func (p *part) byNode() bool { return slices.ContainsFunc(p.by, isNode) }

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
	operator := aggregate.Operator(a.Op.String())
	if a.Param != nil || !slices.Contains(aggregate.Operators, operator) {
		return nil
	}
	e, lookback := p.whileCurrent(unwrap(a.Expr))
	window, function := p.lookback, aggregate.Function("")
	if c, ok := e.(*parser.Call); ok && len(c.Args) == 1 {
		m, ok := unwrap(c.Args[0]).(*parser.MatrixSelector)
		var err error
		if function, err = aggregate.ParseFunction(c.Func.Name); !ok || err != nil || m.RangeExpr != nil {
			return nil
		}
		e, window = m.VectorSelector, m.Range
	}
	v, ok := e.(*parser.VectorSelector)
	if !ok || !isPlain(v) {
		return nil
	}
	selected := p.newSelector(p.ctx, v.LabelMatchers)
	if selected.families() == 1 && len(selected.hardware)+len(selected.states) == 1 && lookback == 0 {
		return p.planObjects(a, v, selected, function, window, at)
	}
	if selected.families() == 1 && len(selected.collected) == 1 {
		return p.planCollected(a, v, selected, eval.Operation{Function: function, Window: window, Lookback: lookback}, at)
	}
	found := selected.samples
	if len(found) == 0 || selected.families() > len(found) || !function.OfSamples() || (at.every > 0 && (at.end-at.start)/at.every >= aggregate.MaxSteps) {
		return nil
	}
	result := &plan{steps: at}
	offset := v.OriginalOffset.Milliseconds()
	for i := range found {
		if found[i].family != found[0].family || found[0].family.name == upName || found[0].family.derived != nil {
			return nil // Series of several metrics would collide without their names.
		}
		for _, kind := range slices.Sorted(maps.Keys(found[i].family.kinds)) { // topk breaks ties by order
			constant := found[i].family.kinds[kind]
			if found[i].of&kind == 0 {
				continue
			}
			by := slices.Compact(slices.Sorted(slices.Values(a.Grouping)))
			by = slices.DeleteFunc(by, func(label string) bool { return isNode(label) && !slices.Contains(nodeLabelsOf(constant), label) })
			if a.Without {
				by = labelsWithout(kind, constant, a.Grouping)
			}
			s := &found[i]
			result.parts = append(result.parts, part{name: s.family.name, by: by, constant: constant, request: aggregate.Request{
				Of: kind, Namespace: s.Namespace, Pod: s.Pod, Container: s.Container, Where: s.Where, Metric: s.family.metric,
				Function: function, Window: window, Lookback: lookback, Operator: operator, By: groupingOf(by, kind),
				Start: at.start - offset, End: at.end - offset, Step: time.Duration(at.every) * time.Millisecond,
			}})
		}
	}
	if len(result.parts) > 1 && operator == aggregate.Avg {
		return nil // Averages of several parts cannot be merged without their counts.
	}
	return result
}

// labelsWithout returns the label names of a kind of series, except the metric name and those in
// without.
func labelsWithout(kind model.Kinds, constant map[string]string, without []string) []string {
	all := slices.Clone(nodeLabelsOf(constant))
	switch kind {
	case model.Pods:
		all = append(all, "namespace", "pod")
	case model.Containers:
		all = append(all, "namespace", "pod", "container")
	case model.Volumes:
		all = append(all, "namespace", claimLabel)
	}
	for name := range constant {
		all = append(all, name)
	}
	return slices.DeleteFunc(all, func(label string) bool { return slices.Contains(without, label) })
}

// groupingOf returns the labels in by that nodes group by.
func groupingOf(by []string, kind model.Kinds) aggregate.Labels {
	return aggregate.Labels{
		Namespace: kind != model.Nodes && slices.Contains(by, "namespace"),
		Pod:       kind != model.Nodes && slices.Contains(by, podLabel(kind)),
		Container: kind == model.Containers && slices.Contains(by, "container"),
	}
}

// podLabel returns the label that nodes treat as the pod name.
func podLabel(kind model.Kinds) string {
	if kind == model.Volumes {
		return claimLabel
	}
	return "pod"
}

// fetch adds the groups to the set. Several parts may have groups with the same labels.
func (p *plan) fetch(ctx context.Context, e *evaluation, set *seriesSet) error {
	q := e.querier
	if p.objects != nil {
		return p.objects.fetch(ctx, q, p.steps, set)
	}
	if p.collected != nil {
		if err := e.aggregatedCollected(); err != nil {
			return err
		}
		return p.collected.fetch(ctx, q, p.steps, set)
	}
	if err := e.aggregated(); err != nil {
		return err
	}
	add := func(l labels.Labels, values []float64) error {
		return set.add(stepped(l, values, p.steps.start, p.steps.every))
	}
	if len(p.parts) == 1 {
		return p.parts[0].read(q, set, add)
	}
	found := map[string][]float64{}
	for i := range p.parts {
		part := &p.parts[i]
		err := part.read(q, set, func(l labels.Labels, values []float64) error {
			key := l.String()
			if had := found[key]; had != nil {
				part.request.Operator.Join(had, values)
				return nil
			}
			if err := set.take(int64(entryBytes + len(key) + len(values)*valueBytes)); err != nil {
				return err
			}
			found[key] = slices.Clone(values)
			return add(l, found[key])
		})
		if err != nil {
			return err
		}
		part.memory.release()
		part.aggregation = aggregation{}
	}
	return nil
}

// read calls each with every group's labels and its values at all steps.
func (p *part) read(q *querier, set *seriesSet, each func(labels.Labels, []float64) error) error {
	var b labels.ScratchBuilder
	keys := slices.AppendSeq(make([]aggregate.Key, 0, len(p.groups)), maps.Keys(p.groups))
	slices.SortFunc(keys, aggregate.Key.Compare)
	for _, key := range keys {
		b.Reset()
		for _, name := range p.by {
			v := p.constant[name]
			switch {
			case isNode(name):
				v = key.Node
			case name == "namespace":
				v = key.Namespace
			case name == podLabel(p.request.Of):
				v = key.Pod
			case name == "container":
				v = key.Container
			case name == "workload":
				v = key.Workload
			case name == "workload_type":
				v = key.WorkloadType
			}
			if v != "" {
				b.Add(name, v)
			}
		}
		b.Sort()
		if err := each(b.Labels(), p.groups[key]); err != nil {
			return err
		}
	}
	return q.reportMissing(&p.coverage, set)
}
