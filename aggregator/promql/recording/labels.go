package recording

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// ForRule is like [Set.For], for the expression of one rule.
//
// The label namespace confines the series of an untrusted namespace, but must not change how they match other operands. The rules
// of that namespace therefore get them without it, as Prometheus would have recorded them. The exception is an expression that selects
// or joins such a series by that label. It would find nothing in Prometheus, so it is written for series that have the label.
func (s *Set) ForRule(namespace, text string) *Set {
	other := s.For(namespace)
	if other != nil && namespace != "" {
		other.asWritten = !other.needsAddedLabel(text)
	}
	return other
}

// needsAddedLabel reports whether a selector or a join needs the label namespace of an own rule whose result lacks it.
func (s *Set) needsAddedLabel(text string) bool {
	if !strings.Contains(text, model.NamespaceLabel) {
		return false
	}
	expr, err := expression.Parse(text)
	if err != nil {
		return false
	}
	selectors := parser.ExtractSelectors(expr)
	if s.MatchingWork(selectors...) > expression.MaxMatching {
		return false // The query fails.
	}
	lacksLabel := func(r *Entry) bool { return s.Owns(r) && !r.MayHave(model.NamespaceLabel) }
	return slices.ContainsFunc(selectorsNeedingNamespace(expr, false), func(ms model.Matchers) bool {
		return slices.ContainsFunc(s.Matching(ms), lacksLabel)
	})
}

// selectorsNeedingNamespace returns the selectors that require the label namespace, or are within a join by it. inJoin is
// set if the node itself is within such a join.
func selectorsNeedingNamespace(node parser.Node, inJoin bool) (found []model.Matchers) {
	switch x := node.(type) {
	case *parser.VectorSelector:
		if inJoin || !model.Matchers(x.LabelMatchers).Match(model.NamespaceLabel, "") {
			return []model.Matchers{x.LabelMatchers}
		}
	case *parser.BinaryExpr:
		inJoin = inJoin || joinsByNamespace(x)
	}
	for child := range parser.ChildrenIter(node) {
		found = append(found, selectorsNeedingNamespace(child, inJoin)...)
	}
	return found
}

// joinsByNamespace reports whether an operator matches on the label namespace, or has an operand that is grouped by it.
func joinsByNamespace(x *parser.BinaryExpr) bool {
	matching := x.VectorMatching
	switch {
	case matching == nil, x.Op == parser.LOR:
		return false
	case matching.On:
		return slices.Contains(matching.MatchingLabels, model.NamespaceLabel)
	case slices.Contains(matching.MatchingLabels, model.NamespaceLabel): // It is ignored.
		return false
	}
	return isGroupedByNamespace(x.LHS) || isGroupedByNamespace(x.RHS)
}

// isGroupedByNamespace reports whether one of the outermost aggregations of an expression is by the label namespace.
func isGroupedByNamespace(node parser.Node) bool {
	if x, ok := node.(*parser.AggregateExpr); ok {
		return !x.Without && slices.Contains(x.Grouping, model.NamespaceLabel)
	}
	for child := range parser.ChildrenIter(node) {
		if isGroupedByNamespace(child) {
			return true
		}
	}
	return false
}

// ShowsAsWritten reports whether the reader gets the series of a rule with the labels of [Entry.AsWritten].
func (s *Set) ShowsAsWritten(r *Entry) bool { return s.asWritten && s.Owns(r) }

// AsWritten returns the labels that Prometheus would have recorded for a series of the result. recorded is the result of [Entry.LabelsOf].
func (r *Entry) AsWritten(recorded, result labels.Labels) labels.Labels {
	var namespace string
	switch {
	case r.id.labels.Has(model.NamespaceLabel):
		namespace = r.id.labels.Get(model.NamespaceLabel)
	case r.MayHave(model.NamespaceLabel):
		namespace = result.Get(model.NamespaceLabel)
	}
	return labels.NewBuilder(recorded).Set(model.NamespaceLabel, namespace).Labels()
}

// WrittenLabels returns the labels that the rule's author has set.
func (r *Entry) WrittenLabels() map[string]string { return r.id.labels.Map() }

// MayHave reports whether Prometheus could record a label for the rule.
func (r *Entry) MayHave(label string) bool {
	return r.resultLabels.has(label) || r.id.labels.Has(label)
}

// mayMatch reports whether the rule's series can have all labels that some matchers need.
func (r *Entry) mayMatch(ms model.Matchers) bool {
	return !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		_, isSet := r.Labels[m.Name]
		mayExist := isSet || m.Name == model.NameLabel || r.MayHave(m.Name)
		return !mayExist && !m.Matches("")
	})
}

// A labelSet has the names of the labels that the series of a result may have. The zero value has all names.
type labelSet struct {
	isLimited bool
	names     []string
}

func limitedTo(names ...string) labelSet { return labelSet{true, names} }

func (l labelSet) has(name string) bool { return !l.isLimited || slices.Contains(l.names, name) }

func (l labelSet) union(other labelSet) labelSet {
	isLimited := l.isLimited && other.isLimited
	if !isLimited || len(l.names)+len(other.names) > maxSeriesLabels {
		return labelSet{}
	}
	return limitedTo(sortedSet(slices.Concat(l.names, other.names))...)
}

// labelsOf returns the labels of an expression's result. The graph must have visited the rules that it uses.
func (g *graph) labelsOf(node parser.Node) labelSet {
	if e, ok := node.(parser.Expr); ok && e.Type() == parser.ValueTypeScalar {
		return limitedTo()
	}
	found := limitedTo()
	switch x := node.(type) {
	case *parser.VectorSelector:
		return g.labelsOfSelector(x.LabelMatchers)
	case *parser.AggregateExpr:
		if x.Op == parser.COUNT_VALUES {
			return labelSet{}
		}
		if !selectsSeries(x) && !x.Without {
			return limitedTo(x.Grouping...)
		}
	case *parser.BinaryExpr:
		if x.Op == parser.LAND || x.Op == parser.LUNLESS {
			return g.labelsOf(x.LHS)
		}
	case *parser.Call:
		if x.Func.Experimental || strings.HasPrefix(x.Func.Name, "absent") {
			return labelSet{}
		}
		if x.Func.Name == "label_replace" || x.Func.Name == "label_join" {
			found = limitedTo(syntax.StringOf(x.Args[1]))
		}
	}
	for child := range parser.ChildrenIter(node) {
		found = found.union(g.labelsOf(child))
	}
	return found
}

// labelsOfSelector is limited only for the recorded series of an untrusted namespace. Any namespace may add series to a trusted name.
func (g *graph) labelsOfSelector(ms model.Matchers) labelSet {
	if g.namespace == "" || !IsRuleName(ms.Required(model.NameLabel)) {
		return labelSet{}
	}
	rules := g.set.Matching(ms)
	if len(rules) == 0 {
		return labelSet{}
	}
	found := limitedTo()
	for _, r := range rules {
		written := limitedTo()
		r.id.labels.Range(func(l labels.Label) { written.names = append(written.names, l.Name) })
		found = found.union(r.resultLabels).union(written)
	}
	return found
}
