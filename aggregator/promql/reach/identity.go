package reach

import (
	"context"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// This file finds the labels by which Prometheus identifies a container or a target, and Rollcall does not.

const (
	instanceLabel = "instance"
	whyNoPort     = "the label instance is the name of a node, without a port"
	whyNoIdentity = "only the labels namespace, pod and container identify a container"
	whyNoUp       = "without scraping, Rollcall has up only for kubelets; set the Helm value scrape.enabled, or use kube_pod_status_ready"
)

// isCadvisorIdentity reports whether a label distinguishes containers in cAdvisor's own series, but not in Rollcall's.
func isCadvisorIdentity(label string) bool {
	return slices.Contains([]string{"name", idLabel, imageLabel, "pod_name", "container_name"}, label)
}

func isContainerMetric(node parser.Node) bool {
	v, ok := node.(*parser.VectorSelector)
	return ok && strings.HasPrefix(v.Name, "container_")
}

// selectsContainers is like [isContainerMetric], except for id="/", which has one series for each machine.
func selectsContainers(node parser.Node) bool {
	v, ok := node.(*parser.VectorSelector)
	return ok && isContainerMetric(v) && model.Matchers(v.LabelMatchers).Required(idLabel) != rootID
}

func isNegative(m *labels.Matcher) bool {
	return m.Type == labels.MatchNotEqual || m.Type == labels.MatchNotRegexp
}

// namesPort reports whether a matcher selects or excludes only instances with a port.
func namesPort(m *labels.Matcher) bool {
	if m.Name != instanceLabel || !strings.Contains(m.Value, ":") {
		return false
	}
	if m.Type == labels.MatchEqual || m.Type == labels.MatchNotEqual {
		return true
	}
	re, err := syntax.Parse(m.Value, syntax.Perl)
	return err == nil && needsColon(re)
}

// needsPort reports whether a matcher rejects the name of every node.
func needsPort(m *labels.Matcher) bool { return !isNegative(m) && namesPort(m) }

// needsColon reports whether each match of a regular expression contains a colon. In doubt, it returns false.
func needsColon(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpLiteral:
		return slices.Contains(re.Rune, ':')
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		return slices.ContainsFunc(re.Sub, needsColon)
	case syntax.OpAlternate:
		return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !needsColon(sub) })
	default:
		return false
	}
}

// addIdleFilters adds a lack for each negative matcher that cannot exclude what it names.
func (c *checker) addIdleFilters(v *parser.VectorSelector) {
	for _, m := range v.LabelMatchers {
		switch {
		case !isNegative(m):
		case namesPort(m):
			c.add(Lack{Name: "the filter " + m.String(), Why: whyNoPort})
		case isContainerMetric(v) && isCadvisorIdentity(m.Name) && !namesNoWorkload(m):
			c.add(Lack{Name: "the filter " + m.String(), Why: whyNoIdentity})
		}
	}
}

// namesNoWorkload reports whether a negative matcher is one of the usual filters of sums, sandboxes and system services.
func namesNoWorkload(m *labels.Matcher) bool {
	return m.Name == idLabel || !m.Matches("") || strings.Contains(m.Value, "POD") || strings.Contains(m.Value, "pause")
}

// grouped returns the outcome of an aggregation, given that of its input. "sum by (name)" would merge all containers.
func (c *checker) grouped(ctx context.Context, x *parser.AggregateExpr, input outcome) outcome {
	if input != varying || x.Without || slices.Contains(x.Grouping, model.PodLabel) || slices.Contains(x.Grouping, model.ContainerLabel) {
		return input
	}
	for _, label := range x.Grouping {
		if isCadvisorIdentity(label) && contains(x.Expr, selectsContainers) && !c.canVary(ctx, x.Expr, label) {
			c.add(Lack{Name: "groups by " + label, Why: whyNoIdentity})
			return misleading
		}
	}
	return input
}

// operand returns the outcome of one side of an operator. In a join on the label pod, up has no series.
func (c *checker) operand(ctx context.Context, x *parser.BinaryExpr, side, other parser.Expr) outcome {
	result := c.node(ctx, side)
	matching := x.VectorMatching
	joinsPods := x.Op != parser.LOR && matching != nil && matching.On && slices.Contains(matching.MatchingLabels, model.PodLabel)
	if result != varying || !joinsPods || !contains(side, isUp) {
		return result
	}
	if c.canVary(ctx, other, model.PodLabel) && !c.canVary(ctx, side, model.PodLabel) {
		c.add(Lack{Name: "up of pods", Why: whyNoUp})
		return empty
	}
	return result
}

// canVary reports whether the result of an expression can have a label whose value is not constant.
func (c *checker) canVary(ctx context.Context, expr parser.Expr, label string) bool {
	return c.searchFor(model.Equal(label, "any")).inNode(ctx, expr)
}
