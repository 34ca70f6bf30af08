package recording

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// An UnmatchedOperation is an operation between vectors that the label namespace keeps from matching. One operand has that label
// only because a team's rule is confined, and the other operand lacks it.
type UnmatchedOperation struct {
	operation *parser.BinaryExpr
	// metric is the name that the team records.
	metric string
}

// IgnoreNamespace modifies the operation so that it matches as in Prometheus. That is correct only if both operands
// are computed from a single namespace.
func (u UnmatchedOperation) IgnoreNamespace() {
	u.operation.VectorMatching = ignoringNamespace(u.operation.VectorMatching)
}

func ignoringNamespace(matching *parser.VectorMatching) *parser.VectorMatching {
	other := *matching
	other.MatchingLabels = append(slices.Clip(matching.MatchingLabels), model.NamespaceLabel)
	return &other
}

// UnmatchedWarning describes the first of some operations that loses series, with the remedy. It is empty if there is none.
func UnmatchedWarning(all []UnmatchedOperation) string {
	const text = "%.100s gets the label namespace from the team that records it, so it never matches the other operand of %q, " +
		"which lacks that label; add ignoring (namespace), or keep namespace in both operands"
	for _, u := range all {
		if u.operation.Op != parser.LOR { // It keeps both operands, and is often meant as a union.
			return fmt.Sprintf(text, u.metric, u.operation.Op.String())
		}
	}
	return ""
}

// Unmatched returns the unmatched operations of an expression, innermost first. It considers only names with a colon that no
// trusted rule records, because other names may also have series that are not a team's.
func (s *Set) Unmatched(expr parser.Expr) []UnmatchedOperation {
	if s == nil || len(s.namespaces) == 0 {
		return nil
	}
	search := unmatchedSearch{set: s}
	search.visit(expr)
	return search.found
}

// InRule reports whether the reader is a rule; see [Set.For].
func (s *Set) InRule() bool { return s != nil && s.inRule }

// A namespaceOrigin describes the label namespace of a result. The zero value means that the label may be that of stored series.
type namespaceOrigin struct {
	// isAbsent is set if no series has the label.
	isAbsent bool
	// addedTo is the name of a team's rule, if series have the label only because that rule is confined.
	addedTo string
}

type unmatchedSearch struct {
	set   *Set
	found []UnmatchedOperation
}

// visit adds the unmatched operations of a node, and describes its result as if they ignored the label.
func (s *unmatchedSearch) visit(node parser.Node) namespaceOrigin {
	switch x := node.(type) {
	case *parser.VectorSelector:
		return s.ofSelector(x.LabelMatchers)
	case *parser.BinaryExpr:
		if x.LHS.Type() == parser.ValueTypeVector && x.RHS.Type() == parser.ValueTypeVector {
			return s.visitOperation(x)
		}
	}
	origin := namespaceOrigin{isAbsent: true} // as for vector(1)
	for child := range parser.ChildrenIter(node) {
		ofChild := s.visit(child)
		if e, ok := child.(parser.Expr); ok && e.Type() != parser.ValueTypeScalar && e.Type() != parser.ValueTypeString {
			origin = ofChild
		}
	}
	switch {
	case maySetNamespace(node):
		return namespaceOrigin{}
	case dropsNamespace(node):
		return namespaceOrigin{isAbsent: true}
	}
	return origin
}

func (s *unmatchedSearch) ofSelector(ms model.Matchers) namespaceOrigin {
	if !IsRuleName(ms.Required(model.NameLabel)) {
		return namespaceOrigin{}
	}
	rules := s.set.Matching(ms)
	if len(rules) == 0 {
		return namespaceOrigin{}
	}
	hasLabel := map[string]bool{} // by the namespace of the rules
	for _, r := range rules {
		hasLabel[r.Namespace] = hasLabel[r.Namespace] || r.MayHave(model.NamespaceLabel)
	}
	name := rules[0].Name
	if len(s.set.rules[ruleKey{name: name}]) > 0 {
		isOnlyTrusted := len(hasLabel) == 1 && rules[0].Namespace == ""
		return namespaceOrigin{isAbsent: isOnlyTrusted && !hasLabel[""]}
	}
	for _, has := range hasLabel {
		if !has {
			return namespaceOrigin{addedTo: name}
		}
	}
	return namespaceOrigin{}
}

// visitOperation is like visit for an operation between two vectors.
func (s *unmatchedSearch) visitOperation(x *parser.BinaryExpr) namespaceOrigin {
	left := s.visit(x.LHS)
	right := s.visit(x.RHS)
	matching := x.VectorMatching
	metric := addedToOne(left, right)
	isExplicit := matching.On || slices.Contains(matching.MatchingLabels, model.NamespaceLabel)
	if metric != "" && !isExplicit {
		s.found = append(s.found, UnmatchedOperation{x, metric})
		matching = ignoringNamespace(matching)
	}
	if matching.Card == parser.CardOneToMany {
		left, right = right, left
	}
	matchesByNamespace := matching.On == slices.Contains(matching.MatchingLabels, model.NamespaceLabel)
	switch {
	case x.Op == parser.LOR && metric != "":
		return namespaceOrigin{addedTo: metric}
	case x.Op == parser.LOR && left.isAbsent != right.isAbsent, x.Op == parser.LOR && right == namespaceOrigin{}:
		return namespaceOrigin{}
	case x.Op.IsSetOperator():
		return left
	case slices.Contains(matching.Include, model.NamespaceLabel):
		return right
	case matching.Card == parser.CardOneToOne && !matchesByNamespace:
		return namespaceOrigin{isAbsent: true}
	}
	return left
}

// addedToOne returns the name to which the label of one operand was added, if the other operand lacks the label.
func addedToOne(left, right namespaceOrigin) string {
	switch {
	case left.isAbsent:
		return right.addedTo
	case right.isAbsent:
		return left.addedTo
	}
	return ""
}

// maySetNamespace reports whether a function or an aggregation may give its result another label namespace than its input has.
func maySetNamespace(node parser.Node) bool {
	switch x := node.(type) {
	case *parser.AggregateExpr:
		return x.Op == parser.COUNT_VALUES
	case *parser.Call:
		if x.Func.Name == "label_replace" || x.Func.Name == "label_join" {
			return syntax.StringOf(x.Args[1]) == model.NamespaceLabel
		}
		return x.Func.Experimental || strings.HasPrefix(x.Func.Name, "absent")
	}
	return false
}

// dropsNamespace reports whether a node is an aggregation that removes the label namespace.
func dropsNamespace(node parser.Node) bool {
	x, ok := node.(*parser.AggregateExpr)
	return ok && !selectsSeries(x) && x.Without == slices.Contains(x.Grouping, model.NamespaceLabel)
}

// selectsSeries reports whether an aggregation returns some of its input series, with all their labels.
func selectsSeries(x *parser.AggregateExpr) bool {
	return slices.Contains([]parser.ItemType{parser.TOPK, parser.BOTTOMK, parser.LIMITK, parser.LIMIT_RATIO}, x.Op)
}
