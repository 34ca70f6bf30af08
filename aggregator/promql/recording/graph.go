package recording

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// maxWeight and maxNamespaceWeight limit [extent.weight] for a trusted rule and for any other. The budget of one of Sloth's
// SLOs has a weight of 15, so a rule can add up those of a cluster, or of a team.
const maxWeight, maxNamespaceWeight = 16384, 2048

// An extent describes the evaluation of a rule together with the rules that it uses, directly or not.
type extent struct {
	// weight counts the rules and selectors, once for each use.
	weight int
	// width counts the selectors that are read at a time. The rules of one selector are evaluated in turn.
	width int
	// depth is the longest chain of rules.
	depth int
	// back is how far before its evaluation it reads.
	back time.Duration
}

// A graph follows the rules of one namespace, or the trusted ones, to those that they use. It sets their extents and errors.
//
// A trusted rule may in turn use those of the namespace. If that causes a cycle or exceeds a limit, only the namespace's rule fails.
type graph struct {
	set       *Set
	namespace string
	// exprs has the expressions of the namespace's rules. trustedReads caches the selectors of other rules for all graphs.
	exprs        map[*Entry]parser.Expr
	trustedReads map[*Entry][]read
	extents      map[*Entry]extent
	// path holds the rules that lead to the current one.
	path []*Entry
	// work is that of all matching so far; see [Set.MatchingWork].
	work int64
}

func newGraph(s *Set, namespace string, trustedReads map[*Entry][]read) *graph {
	return &graph{set: s, namespace: namespace, exprs: map[*Entry]parser.Expr{}, trustedReads: trustedReads, extents: map[*Entry]extent{}}
}

// check prepares and visits all rules of the namespace, which are in the set.
func (g *graph) check(rules []*Entry) {
	g.set = g.set.For(g.namespace)
	for _, r := range rules {
		g.exprs[r], r.err = r.prepare()
	}
	for _, r := range rules {
		_, _ = g.visit(r) // It stores both results in r.
	}
}

// visit returns the extent of a rule. If the rule is the namespace's, it also stores the result.
func (g *graph) visit(r *Entry) (extent, error) {
	if known, ok := g.extents[r]; ok || r.err != nil {
		return known, r.err
	}
	if i := slices.Index(g.path, r); i >= 0 {
		return extent{}, cycleError(g.path[i:])
	}
	g.path = append(g.path, r)
	found, err := g.measure(r)
	g.path = g.path[:len(g.path)-1]
	if err == nil {
		g.extents[r] = found
	}
	if r.Namespace == g.namespace {
		r.extent = found
		r.err = err
		if err == nil {
			r.resultLabels = g.labelsOf(g.exprs[r])
		}
	}
	return found, err
}

// readsOf returns the selectors of a valid rule.
func (g *graph) readsOf(r *Entry) ([]read, error) {
	if expr, isOwn := g.exprs[r]; isOwn {
		return readsOf(expr), nil
	}
	if _, isCached := g.trustedReads[r]; !isCached {
		expr, err := expression.Parse(r.Expr)
		if err != nil {
			return nil, r.errorf("%w", err)
		}
		g.trustedReads[r] = readsOf(expr)
	}
	return g.trustedReads[r], nil
}

func (g *graph) measure(r *Entry) (extent, error) {
	reads, err := g.readsOf(r)
	if err != nil {
		return extent{}, err
	}
	total := extent{weight: 1, depth: 1}
	for _, selector := range reads {
		used, err := g.measureRead(r, selector)
		if err != nil {
			return extent{}, err
		}
		total.weight += 1 + used.weight
		total.width += max(1, used.width)
		total.depth = max(total.depth, 1+used.depth)
		total.back = max(total.back, r.Offset+selector.back+used.back)
		if err := g.checkLimits(r, total); err != nil {
			return extent{}, err
		}
	}
	return total, nil
}

// measureRead returns the extent of the rules that one selector of r matches.
func (g *graph) measureRead(r *Entry, selector read) (all extent, _ error) {
	rules, err := g.matching(r, selector)
	if err != nil {
		return all, err
	}
	for _, used := range rules {
		one, err := g.visit(used)
		if used.err != nil && used.Namespace != r.Namespace {
			continue // Queries report it.
		}
		if err != nil {
			return all, err
		}
		all.weight += one.weight
		all.width = max(all.width, one.width)
		all.depth = max(all.depth, one.depth)
		all.back = max(all.back, one.back)
	}
	return all, nil
}

// matching returns the rules that one selector of r matches, and accounts for the work.
func (g *graph) matching(r *Entry, selector read) ([]*Entry, error) {
	work := g.set.MatchingWork(selector.matchers)
	if g.work+work > expression.MaxMatching {
		return nil, r.errorf("%w", expression.ErrMatching)
	}
	g.work += work
	rules := g.set.Matching(selector.matchers)
	if r.Namespace == g.namespace {
		r.cost += work
		r.uses = append(r.uses, rules...)
	}
	return rules, nil
}

func (g *graph) checkLimits(r *Entry, e extent) error {
	weightLimit := maxWeight
	if g.namespace != "" {
		weightLimit = maxNamespaceWeight
	}
	switch {
	case e.width > expression.MaxSelectors:
		return r.errorf("more than %d selectors, with those of the rules that it uses", expression.MaxSelectors)
	case e.weight > weightLimit:
		return r.errorf("it uses more than %d rules and selectors, directly or not", weightLimit)
	case e.depth > expression.MaxDepth:
		return r.errorf("it ends a chain of more than %d rules", expression.MaxDepth)
	}
	return nil
}

func cycleError(cycle []*Entry) error {
	const listed = 8
	var names []string
	for _, r := range cycle[:min(len(cycle), listed)] {
		names = append(names, r.Name)
	}
	if len(cycle) > listed {
		names = append(names, "…")
	}
	return fmt.Errorf("a recording rule cannot depend on itself, because its results are not stored: %s → %s", strings.Join(names, " → "), cycle[0].Name)
}
