// Package reach finds the selectors of a rule that can never match a series, and determines whether the
// rule's result still has a meaning. It needs only the catalog, and so also works without a cluster.
package reach

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Lack names series that a query needs and cannot get, with the reason and any remedy.
type Lack struct {
	Name, Why string
	// Unwatched is set if the kind of the series is not watched, and Hidden if the lack is due to [Scope.Hidden].
	Unwatched, Hidden bool
}

// A Scope describes what a rule may read.
type Scope struct {
	// Namespace, if set, is the only namespace that the rule may see.
	Namespace string
	// Served, if not empty, lists the only namespaces whose pods the aggregator serves.
	Served []string
	// Scrapes is set if targets are scraped. Their series may have any labels.
	Scrapes bool
	// Shares have the scraped series that Namespace may see besides its own.
	Shares query.Shares
	// Machines may be nil.
	Machines catalog.Machines
	// Recordings holds the users' recording rules. It may be nil.
	Recordings *recording.Set
	// Hidden, if not nil, reports whether only other namespaces have the scraped series of a selector.
	Hidden func(model.Matchers) bool
	// Unsupplied, if not nil, returns why no target supplies the series of a selector, or "".
	Unsupplied func(model.Matchers) string
}

// mayBeScraped reports whether scraped series can match. Machines belong to trusted namespaces.
func (s *Scope) mayBeScraped(ms model.Matchers) bool {
	ofMachines := s.Namespace == "" && catalog.MayMatchMachines(ms, s.Machines)
	return ofMachines || s.Scrapes && catalog.MayBeScraped(ms)
}

// A Report lists the selectors of an expression that are out of its reach.
type Report struct {
	Lacks []Lack
	// Decisive is set if they decide the result: it is always empty or constant, or has series only
	// because the selectors have none. Otherwise the rest of the expression still works.
	Decisive bool
}

// Check returns the report for an expression and the recording rules that it uses. It ignores invalid
// expressions and unknown metrics; see [recording.Set.Inputs]. The result is incomplete if ctx has ended.
func Check(ctx context.Context, text string, scope Scope) Report {
	scope.Recordings = scope.Recordings.For(scope.Namespace)
	c := &checker{scope: scope, recorded: map[*recording.Entry]outcome{}}
	result := c.text(ctx, text)
	return Report{Lacks: c.lacks, Decisive: len(c.lacks) > 0 && result != varying}
}

// An outcome classifies the result of an expression.
type outcome int

const (
	// varying depends on series that exist.
	varying outcome = iota
	// constant depends on no series.
	constant
	// empty never has a series. For a scalar, it is always NaN.
	empty
	// misleading treats the series that are out of reach as missing.
	misleading
	// falseZero depends on the 0 in "a or vector(0)", where a is empty. It misleads like a missing series,
	// unless it is only a term of a sum or an alternative, or a threshold drops it.
	falseZero
)

// A checker classifies one expression, and collects its lacks.
type checker struct {
	scope Scope
	// recorded caches the outcomes of recording rules.
	recorded map[*recording.Entry]outcome
	lacks    []Lack
	// searchSteps counts towards [maxSearchSteps].
	searchSteps int
}

func (c *checker) add(l Lack) {
	if !slices.Contains(c.lacks, l) {
		c.lacks = append(c.lacks, l)
	}
}

func (c *checker) text(ctx context.Context, text string) outcome {
	if ctx.Err() != nil {
		return varying
	}
	expr, err := expression.Parse(text)
	if err != nil {
		return varying
	}
	return c.node(ctx, expr)
}

func (c *checker) node(ctx context.Context, node parser.Node) outcome {
	switch node := node.(type) {
	case *parser.VectorSelector:
		return c.selector(ctx, node)
	case *parser.BinaryExpr:
		left := c.operand(ctx, node, node.LHS, node.RHS)
		right := c.operand(ctx, node, node.RHS, node.LHS)
		return binary(node, left, right)
	}
	result := constant
	for _, child := range parser.Children(node) {
		result = both(result, c.node(ctx, child))
	}
	if result == empty && isAbsent(node) {
		return misleading
	}
	if x, ok := node.(*parser.AggregateExpr); ok {
		return c.grouped(ctx, x, result)
	}
	return result
}

// rules returns the outcome of a selector that matches some recording rules.
func (c *checker) rules(ctx context.Context, rules []*recording.Entry) outcome {
	result := empty
	for _, r := range rules {
		_, known := c.recorded[r]
		if !known {
			c.recorded[r] = varying // This ends a cycle.
			c.recorded[r] = c.rule(ctx, r)
		}
		result = either(result, c.recorded[r])
	}
	return result
}

// rule returns the outcome of a recording rule. A trusted rule reads the whole cluster for any reader.
func (c *checker) rule(ctx context.Context, r *recording.Entry) outcome {
	if r.Namespace == "" {
		outer := c.scope
		defer func() { c.scope = outer }()
		c.scope = outer.trusted()
	}
	return c.text(ctx, r.Expr)
}

// trusted returns the scope of a trusted rule.
func (s *Scope) trusted() Scope {
	return Scope{Served: s.Served, Scrapes: s.Scrapes, Machines: s.Machines, Unsupplied: s.Unsupplied, Recordings: s.Recordings.For("")}
}
