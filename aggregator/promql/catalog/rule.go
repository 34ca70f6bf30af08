package catalog

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Rule defines series that are computed from other series, as a recording rule does. Several
// rules may have the same name, if their series have different labels.
type Rule struct {
	Name string
	labelSet
	help string
	// expr computes the values. Each of its selectors, and its result, must have those of the
	// labels node, namespace, pod and container that the series have. Matchers on these labels
	// can then be applied to the selectors.
	expr string
}

// A labelSet describes all labels of a rule's series, except the metric name.
type labelSet struct {
	// Entity lists the labels whose values come from the result of the rule's expression.
	Entity   []string
	Constant map[string]string
	// Unchanged is set if the expression's result has exactly these labels.
	Unchanged bool
}

// MatchingRules returns the rules that can have matching series. The result is incomplete if ctx has
// ended.
func MatchingRules(ctx context.Context, ms model.Matchers) []*Rule {
	var found []*Rule
	for i := range rules {
		r := &rules[i]
		if ctx.Err() == nil && ms.Match(model.NameLabel, r.Name) && !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
			return m.Name != model.NameLabel && !slices.Contains(r.Entity, m.Name) && !m.Matches(r.Constant[m.Name])
		}) {
			found = append(found, r)
		}
	}
	return found
}

// Definition returns the expression of a rule, limited to the entities that match.
func (r *Rule) Definition(ms model.Matchers) parser.Expr {
	expr, err := expression.NewParser().ParseExpr(r.expr)
	if err != nil {
		panic(err) // A test parses all rules.
	}
	for _, m := range ms {
		if !slices.Contains(r.Entity, m.Name) {
			continue
		}
		passed := *m // The copy shares a compiled regular expression.
		passed.Name = SourceLabel(m.Name)
		syntax.EachSelector(expr, func(v *parser.VectorSelector) { v.LabelMatchers = append(v.LabelMatchers, &passed) })
	}
	return expr
}

// LabelNames returns the label names of the rule's series, without the metric name.
func (r *Rule) LabelNames() []string {
	return slices.AppendSeq(slices.Clone(r.Entity), maps.Keys(r.Constant))
}

// LabelsOf returns the labels of the rule's series for a series in the result of its expression.
func (r *Rule) LabelsOf(result labels.Labels) labels.Labels {
	b := labels.NewBuilder(labels.FromMap(r.Constant)).Set(model.NameLabel, r.Name)
	for _, name := range r.Entity {
		b.Set(name, result.Get(SourceLabel(name)))
	}
	return b.Labels()
}

// NeedsPods reports whether the rule has no series unless Pods are watched.
func (r *Rule) NeedsPods() bool { return strings.Contains(r.expr, "kube_pod_container_") }

// SourceLabel returns the label of a rule's expression that provides an entity label.
func SourceLabel(name string) string {
	if isNode(name) {
		return "node"
	}
	return name
}
