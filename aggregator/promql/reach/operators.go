package reach

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// both returns the outcome of an operation that needs both operands.
func both(a, b outcome) outcome {
	return firstOf(a, b, empty, misleading, falseZero, varying, constant)
}

// either returns the outcome of the union of two results.
func either(a, b outcome) outcome {
	return firstOf(a, b, misleading, varying, falseZero, constant, empty)
}

// firstOf returns whichever of a and b comes first in order.
func firstOf(a, b outcome, order ...outcome) outcome {
	if slices.Index(order, a) < slices.Index(order, b) {
		return a
	}
	return b
}

// binary returns the outcome of an operator, given those of its operands.
func binary(x *parser.BinaryExpr, left, right outcome) outcome {
	switch {
	case x.Op == parser.LOR && left == empty && right == varying && isZeroed(x.RHS):
		return misleading
	case x.Op == parser.LOR && left == empty && isZeroVector(x.RHS):
		return falseZero
	case x.Op == parser.ADD && both(left, right) == falseZero:
		return either(left, right)
	case x.Op.IsComparisonOperator() && both(left, right) == falseZero:
		if rejectsDefault(x, left) {
			return empty
		}
		return misleading
	case x.Op == parser.LOR:
		return either(left, right)
	case x.Op == parser.LUNLESS && right == empty,
		x.Op == parser.LAND && right == misleading && acceptsAbsence(x.RHS):
		return withoutExclusion(x, left)
	case x.Op == parser.NEQ && (isNaN(x.LHS, left) || isNaN(x.RHS, right)):
		return misleading
	}
	return both(left, right)
}

// withoutExclusion returns the outcome of "a unless b" or "a and absent(b)" if b is empty. Usually b lists
// exceptions, and a still works without them. But if a lists healthy objects, or b reports that a target
// is up, the absence of b is the very condition of the rule.
func withoutExclusion(x *parser.BinaryExpr, left outcome) outcome {
	if left != empty && (!hasCondition(x.LHS) || requiresUp(x.RHS)) {
		return misleading
	}
	return left
}

func isAbsent(node parser.Node) bool {
	call, ok := node.(*parser.Call)
	return ok && (call.Func.Name == "absent" || call.Func.Name == "absent_over_time")
}

// acceptsAbsence reports whether an expression is absent(a), or has that as an alternative.
func acceptsAbsence(expr parser.Expr) bool {
	x, ok := syntax.Unwrap(expr).(*parser.BinaryExpr)
	if ok && x.Op == parser.LOR {
		return acceptsAbsence(x.LHS) || acceptsAbsence(x.RHS)
	}
	return isAbsent(syntax.Unwrap(expr))
}

func isZeroVector(expr parser.Expr) bool {
	call, ok := syntax.Unwrap(expr).(*parser.Call)
	return ok && call.Func.Name == "vector" && isNumber(call.Args[0], 0)
}

// rejectsDefault reports whether a comparison drops the 0 of an operand, as in "(a or vector(0)) > 5". It
// assumes that a computed threshold is not negative.
func rejectsDefault(x *parser.BinaryExpr, left outcome) bool {
	zero, threshold := x.LHS, x.RHS
	above, atLeast := x.Op == parser.GTR, x.Op == parser.GTE
	if left != falseZero {
		zero, threshold = x.RHS, x.LHS
		above, atLeast = x.Op == parser.LSS, x.Op == parser.LTE
	}
	if x.ReturnBool || !defaultsToZero(zero) {
		return false
	}
	number, ok := syntax.Unwrap(threshold).(*parser.NumberLiteral)
	switch {
	case !ok:
		return above
	case number.Val == 0:
		return above || x.Op == parser.NEQ
	}
	return number.Val > 0 && (above || atLeast || x.Op == parser.EQLC)
}

// defaultsToZero reports whether an expression is "a or vector(0)", or a sum, multiple or fraction of that.
func defaultsToZero(expr parser.Expr) bool {
	switch x := syntax.Unwrap(expr).(type) {
	case *parser.AggregateExpr:
		return x.Op == parser.SUM && defaultsToZero(x.Expr)
	case *parser.BinaryExpr:
		switch x.Op {
		case parser.LOR:
			return isZeroVector(x.RHS)
		case parser.MUL:
			return defaultsToZero(x.LHS) || defaultsToZero(x.RHS)
		case parser.DIV:
			return defaultsToZero(x.LHS)
		}
	}
	return false
}

func isNaN(operand parser.Expr, o outcome) bool {
	return o == empty && operand.Type() == parser.ValueTypeScalar
}

func isNumber(expr parser.Expr, value float64) bool {
	number, ok := syntax.Unwrap(expr).(*parser.NumberLiteral)
	return ok && number.Val == value
}

// isZeroed reports whether an expression is a product with 0, like the default in "a or b * 0".
func isZeroed(expr parser.Expr) bool {
	x, ok := syntax.Unwrap(expr).(*parser.BinaryExpr)
	return ok && x.Op == parser.MUL && (isNumber(x.LHS, 0) || isNumber(x.RHS, 0))
}

// isPresenceTest reports whether a comparison only tests that a flag is set or that a count is not 0.
func isPresenceTest(x *parser.BinaryExpr) bool {
	if x.Op == parser.GTR || x.Op == parser.NEQ {
		return isNumber(x.RHS, 0)
	}
	return (x.Op == parser.EQLC || x.Op == parser.GTE) && isNumber(x.RHS, 1)
}

// contains reports whether a node of an expression satisfies a condition.
func contains(expr parser.Expr, condition func(parser.Node) bool) (found bool) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		found = found || condition(node)
		return nil
	})
	return found
}

// hasCondition reports whether an expression selects objects by their health or configuration. Otherwise
// it is an inventory, which also lists the healthy ones.
func hasCondition(expr parser.Expr) bool {
	// "> 0" only tests for presence in kube_pod_info > 0, but is a threshold in kube_job_failed > 0.
	readsMeasurement := contains(expr, func(node parser.Node) bool {
		v, ok := node.(*parser.VectorSelector)
		return ok && !listsObjects(v)
	})
	return contains(expr, func(node parser.Node) bool {
		switch node := node.(type) {
		case *parser.VectorSelector:
			if listsObjects(node) {
				return filtersByProperty(node)
			}
			return !catalog.HasFamily(node.Name) // A recording rule may hold a condition.
		case *parser.BinaryExpr:
			if node.Op.IsComparisonOperator() {
				return readsMeasurement || !isPresenceTest(node) || hasDifference(node.LHS)
			}
			return node.Op == parser.LUNLESS
		}
		return isAbsent(node)
	})
}

// hasDifference reports whether an expression subtracts, as in desired minus available replicas.
func hasDifference(expr parser.Expr) bool {
	return contains(expr, func(node parser.Node) bool {
		x, ok := node.(*parser.BinaryExpr)
		return ok && x.Op == parser.SUB
	})
}

// listsObjects reports whether healthy objects have series of a selector with a value above 0.
func listsObjects(v *parser.VectorSelector) bool {
	ms := model.Matchers(v.LabelMatchers)
	suffixes := []string{"_info", "_labels", "_created", "_owner", "_start_time", "_replicas", "_available", "_status_running"}
	hasSuffix := slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(v.Name, suffix) })
	isReady := strings.HasSuffix(v.Name, "_status_ready") && ms.Match("condition", "true")
	isRunning := ms.Required("phase") == "Running"
	return hasSuffix || isReady || isRunning || v.Name == catalog.UpName
}

// filtersByProperty reports whether a selector has a matcher like image=~".*:latest". The other matchers
// identify objects or their owners, or are those that [listsObjects] has checked.
func filtersByProperty(v *parser.VectorSelector) bool {
	others := model.Matchers(v.LabelMatchers).Without(
		model.NameLabel, "job", "metrics_path", "instance", "cluster", "node", "namespace", "pod", "container", "uid",
		"deployment", "statefulset", "daemonset", "replicaset", "cronjob", "job_name", "service", "persistentvolumeclaim",
		"owner_kind", "owner_name", "created_by_kind", "created_by_name", "phase", "condition",
	)
	return slices.ContainsFunc(others, func(m *labels.Matcher) bool {
		// label_app="cart" identifies objects, but label_team="" finds those that lack a label.
		return !strings.HasPrefix(m.Name, "label_") || m.Matches("")
	})
}

func isUp(node parser.Node) bool {
	v, ok := node.(*parser.VectorSelector)
	return ok && v.Name == catalog.UpName
}

// requiresUp reports whether an expression selects the targets that are up, as opposed to those that are down.
func requiresUp(expr parser.Expr) bool {
	return contains(expr, isUp) && !contains(expr, func(node parser.Node) bool {
		x, ok := node.(*parser.BinaryExpr)
		return ok && x.Op.IsComparisonOperator() && !isPresenceTest(x)
	})
}
