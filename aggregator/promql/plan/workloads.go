package plan

import (
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// planWorkloads returns the replacement of an aggregation over samples that are joined with their
// pods' workloads, or nil if nodes cannot compute it. It may then have replaced X by an aggregation that nodes can
// compute. The operand has this form, in which the parts in brackets are optional:
//
//	[8 *] X [* on (namespace, pod) group_left () kube_pod_info]
//	  * on (namespace, pod) group_left (workload, workload_type) namespace_workload_pod:kube_pod_owner:relabel
func (p *planner) planWorkloads(a *parser.AggregateExpr, at seriesset.Steps) parser.Expr {
	owners, ok := p.podFactor(a.Expr, eval.OwnersFamily)
	if !ok || a.Without || a.Param != nil || p.Resolver.Kinds.Unrecorded(state.KindPod) != nil ||
		slices.ContainsFunc(owners.included, func(name string) bool { return !slices.Contains(eval.WorkloadLabels(), name) }) {
		return nil
	}
	innermost := owners.product
	join := &eval.Join{Owners: owners.selection, Labels: owners.included}
	if info, ok := p.podFactor(innermost.LHS, eval.InfoFamily); ok && len(info.included) == 0 && info.offset == owners.offset {
		innermost = info.product
		join.Info = &info.selection
	}
	x, factor := withoutFactor(innermost.LHS)
	if factor != nil && (a.Op == parser.COUNT || a.Op == parser.GROUP) {
		return nil
	}
	found := p.planPods(&parser.AggregateExpr{Op: a.Op, Grouping: a.Grouping, Expr: x}, at)
	if found == nil || found.Pushdown.Op.Scraped || found.Pushdown.Op.Start != at.Start-owners.offset {
		return nil
	}
	if found.Pushdown.Machines {
		return nil
	}
	namespace := owners.selection.Matchers.Required(model.NamespaceLabel) // It rules out nodes.
	if outlastsSeries(&found.Pushdown.Op) && mayMove(owners.selection.Matchers) {
		if namespace != "" {
			syntax.Narrow(owners.product.LHS, model.Equal(model.NamespaceLabel, namespace))
		}
		innermost.LHS = byPod(a, x, factor, owners.included)
		return nil
	}
	if factor != nil && found.Pushdown.Op.OnlyEnabled {
		return nil // The approximation's part would have the factor twice.
	}
	if found.needsCounts() {
		return p.rewrite(asQuotient(a), at)
	}
	found.Pushdown.Text = a.String()
	op := &found.Pushdown.Op
	op.Join = join
	for _, name := range owners.included { // planPods removes the labels that an inner aggregation lacks.
		if slices.Contains(a.Grouping, name) && !slices.Contains(op.Grouping, name) {
			op.Grouping = append(op.Grouping, name)
		}
	}
	if namespace != "" {
		op.Matchers = op.Matchers.With(model.Equal(model.NamespaceLabel, namespace))
	}
	return withFactor(p.placeholder(found), factor)
}

// outlastsSeries reports whether an operation has values for a series that has ended, as a rate does for its window.
func outlastsSeries(op *eval.Operation) bool { return op.Window > 0 && op.Lookback == 0 }

// mayMove reports whether a pod whose owner matches may return under its name on another node. A node knows only its own
// pods, so its join would omit the earlier series of such a pod.
func mayMove(owners model.Matchers) bool {
	hasUniqueNames := func(workloadType string) bool {
		return slices.Contains([]string{"daemonset", "deployment", "job", "replicaset", "staticpod"}, workloadType)
	}
	return !catalog.RequiresOneOf(owners, "workload_type", hasUniqueNames)
}

// byPod returns a replacement for factor * x within an aggregation that joins it with pods. If the operator allows, it has
// one series for each pod and group. factor may be nil. joined lists the labels that the join adds.
func byPod(a *parser.AggregateExpr, x parser.Expr, factor *parser.NumberLiteral, joined []string) parser.Expr {
	if slices.Contains([]parser.ItemType{parser.SUM, parser.MIN, parser.MAX}, a.Op) {
		grouping := []string{model.NamespaceLabel, model.PodLabel}
		for _, name := range a.Grouping {
			if !slices.Contains(grouping, name) && !slices.Contains(joined, name) {
				grouping = append(grouping, name)
			}
		}
		x = &parser.AggregateExpr{Op: a.Op, Grouping: grouping, Expr: x}
	}
	return withFactor(x, factor)
}

// withFactor reverses [withoutFactor].
func withFactor(e parser.Expr, factor *parser.NumberLiteral) parser.Expr {
	if factor == nil {
		return e
	}
	return &parser.ParenExpr{Expr: &parser.BinaryExpr{Op: parser.MUL, LHS: e, RHS: factor}}
}

// A podFactor is the multiplication of an expression with a family that is 1 for each pod.
type podFactor struct {
	product   *parser.BinaryExpr // The expression is its left side.
	selection kubemetrics.Selection
	offset    int64    // milliseconds
	included  []string // the labels of group_left
}

// podFactor parses "left * on (namespace, pod) group_left (…) family". No series has the label
// cluster, so on may list it too.
func (p *planner) podFactor(e parser.Expr, family string) (f podFactor, ok bool) {
	product, ok := syntax.Unwrap(e).(*parser.BinaryExpr)
	if !ok || product.Op != parser.MUL || product.VectorMatching == nil {
		return f, false
	}
	matching := product.VectorMatching
	if matching.Card != parser.CardManyToOne || !matching.On || !identifiesPod(matching.MatchingLabels) ||
		slices.ContainsFunc(matching.MatchingLabels, func(name string) bool { return name != "namespace" && name != "pod" && name != "cluster" }) {
		return f, false
	}
	v, ok := withoutDeduplication(product.RHS, matching.Include).(*parser.VectorSelector)
	if !ok || !syntax.IsPlain(v) || model.Matchers(v.LabelMatchers).Required(model.NameLabel) != family {
		return f, false
	}
	m := p.Resolver.Resolve(p.ctx, v.LabelMatchers)
	if m.Count() != 1 || len(m.States) != 1 {
		return f, false
	}
	// The selection lacks the nodes of the view. They are many, and the left side already selects them.
	return podFactor{product, selector.StateSelection(v.LabelMatchers, m.States...), v.OriginalOffset.Milliseconds(), matching.Include}, true
}

func identifiesPod(names []string) bool {
	return slices.Contains(names, "namespace") && slices.Contains(names, "pod")
}

// withoutDeduplication returns the operand of the aggregations with which dashboards ensure that each pod
// has one series of the value 1. They must keep the labels in needed.
func withoutDeduplication(e parser.Expr, needed []string) parser.Expr {
	a, ok := syntax.Unwrap(e).(*parser.AggregateExpr)
	if !ok || a.Without || !identifiesPod(a.Grouping) {
		return syntax.Unwrap(e)
	}
	k, _ := syntax.Unwrap(a.Param).(*parser.NumberLiteral)
	keeps := !slices.ContainsFunc(needed, func(name string) bool { return !slices.Contains(a.Grouping, name) })
	if a.Op == parser.TOPK && k != nil && k.Val == 1 || (a.Op == parser.MAX || a.Op == parser.GROUP) && keeps {
		return withoutDeduplication(a.Expr, needed)
	}
	return a
}

// withoutFactor splits the product of an expression and a positive number. Otherwise factor is nil.
func withoutFactor(e parser.Expr) (rest parser.Expr, factor *parser.NumberLiteral) {
	if product, ok := syntax.Unwrap(e).(*parser.BinaryExpr); ok && product.Op == parser.MUL {
		for _, sides := range [][2]parser.Expr{{product.LHS, product.RHS}, {product.RHS, product.LHS}} {
			if k, ok := syntax.Unwrap(sides[0]).(*parser.NumberLiteral); ok && k.Val > 0 {
				return sides[1], k
			}
		}
	}
	return e, nil
}

// planPods returns the pushdown of an aggregation over series of pods or containers, or nil. It removes inner
// aggregations that do not change the result. It modifies a, but not its operand.
func (p *planner) planPods(a *parser.AggregateExpr, at seriesset.Steps) *Plan {
	a.Grouping = slices.Clone(a.Grouping)
	needsSummary := false
	for p.inline(a); ; p.inline(a) {
		inner, ok := syntax.Unwrap(a.Expr).(*parser.AggregateExpr)
		if !ok {
			break
		}
		operator := aggregate.Operator(inner.Op.String())
		merges := inner.Op == a.Op && slices.Contains([]aggregate.Operator{aggregate.Sum, aggregate.Min, aggregate.Max}, operator)
		single := slices.Contains(inner.Grouping, "container") && slices.Contains([]aggregate.Operator{aggregate.Sum, aggregate.Min, aggregate.Max, aggregate.Avg}, operator)
		if inner.Without || !identifiesPod(inner.Grouping) || !merges && !single {
			return nil
		}
		needsSummary = needsSummary || !merges // A source may have several series of a container.
		a.Grouping = slices.DeleteFunc(a.Grouping, func(name string) bool { return !slices.Contains(inner.Grouping, name) })
		a.Expr = inner.Expr
	}
	found := p.planOf(a, at)
	if found == nil || found.Pushdown == nil {
		return nil
	}
	op := &found.Pushdown.Op
	op.Matchers = op.Matchers.With(model.Present(model.PodLabel))
	if !op.Subjects().Pods || needsSummary && !op.Summary {
		return nil
	}
	return found
}
