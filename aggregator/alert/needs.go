package alert

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/mismatch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Catalogue reports which selectors can have no series in this cluster. [promql.Evaluator] implements it.
type Catalogue interface {
	Unavailable(ctx context.Context, text string) []promql.Lack
	Unreachable(ctx context.Context, text string, scope reach.Scope) reach.Report
	Mismatch(ctx context.Context, ms model.Matchers, namespace string, at time.Time) (mismatch.Finding, error)
	Scraped() promql.Scraped
	Shares() query.Shares
	Retention() time.Duration
}

// needs describes what a rule reads, including what it reads through recording rules.
type needs struct {
	expr string
	// ofOwnMetrics holds the expressions that select Rollcall's metrics, among the rule's and those of its recording rules.
	ofOwnMetrics []string
	// unknown and scrapable are as in [recording.Inputs].
	unknown, scrapable []string
	// confined is as in [recording.Inputs].
	confined []model.Matchers
	// selectors has the selectors of confined that are checked for mistakes.
	selectors []*checkedSelector
	// unmatched is the [recording.UnmatchedWarning] of a trusted rule.
	unmatched string
	// jobs lists the parts of the control plane that the rule selects.
	jobs []string
	// probes has the selectors of a namespace's rule that may be about the targets of other namespaces.
	// [needs.setProbes] sets it and shares.
	probes []probe
	shares query.Shares
	// back is how far before its evaluation the rule reads. It is 0 for a built-in rule, which works with any retention.
	back time.Duration
	// needsWholeWindow is set if a history that is too short can start an alert.
	needsWholeWindow bool
	// absence is set if a series that is missing can add to the result.
	absence bool
	// callsAbsent is set if that is the rule's purpose.
	callsAbsent bool
	// histograms is the result of [histogramsOf].
	histograms map[string]bool
	// shortfall is set if the rule matches a sum or count that is too low, as missing series make it.
	shortfall bool
	// lowRate is set if the rule matches a rate or increase that is too low, as missed scrapes make it.
	lowRate bool
	// up is set if the rule reads the metric up.
	up bool
	// journal is set if the rule reads a metric that the aggregator supplies itself.
	journal bool
	// scraped is set if a selector can match scraped series, and does not name a recording rule.
	scraped bool
	// stored is as in [recording.Inputs]. It is nil for a built-in rule, which reads no machines.
	stored []model.Matchers
	// rewritesLabels is set if the labels of its result may differ from those of the series that decide it.
	rewritesLabels bool
	// unreachable is nil until [needs.lacks] has checked the selectors. It does so again only if a later field changes.
	// hidden has those of probes whose series only other namespaces have, and machines is [needs.machineSelectors].
	// whyUnsupplied is [needs.unsupplied].
	unreachable   *reach.Report
	hidden        []probe
	machines      int
	whyUnsupplied map[string]string
	// awaited is the result of the last [needs.await].
	awaited awaited

	err error
}

// needsOf analyzes a rule of a group.
func needsOf(r rule.Rule, g *rule.Group, records *recording.Set) *needs {
	if err := records.Check(recordOf(r, g)); err != nil {
		return &needs{err: err}
	}
	in, err := records.For(g.Namespace).Inputs(r.Expr)
	if err != nil {
		return &needs{err: err}
	}
	n := &needs{expr: r.Expr, unknown: in.Unknown, scrapable: in.Scrapable}
	if g.Source != rule.FromBuiltin {
		n.stored = in.Stored
		n.confined = in.Confined
		n.selectors = checkedSelectorsOf(g.Namespace, in.Confined)
		n.jobs = builtinJobsOf(in.Stored)
		n.back = g.Offset + in.Back
		n.needsWholeWindow = len(in.Exprs) > 1 || in.Foreign || !isUpperThreshold(in.Exprs[0].Expr)
	}
	if g.Namespace == "" {
		n.unmatched = unmatchedHint(in.Exprs, records.For(""))
	}
	n.histograms = histogramsOf(in.Exprs)
	n.scraped = in.Foreign
	n.rewritesLabels = in.Foreign
	isTotal := func(used recording.Input) bool { return hasTotal(used.Expr, false) }
	recordsTotal := in.Foreign || slices.ContainsFunc(in.Exprs[1:], isTotal)
	isRate := func(used recording.Input) bool { return hasRate(used.Expr, false) }
	recordsRate := slices.ContainsFunc(in.Exprs[1:], isRate)
	for _, input := range in.Exprs {
		n.lowRate = n.lowRate || matchesLowRate(input.Expr, recordsRate)
		n.inspect(input.Expr, recordsTotal)
		if input.ReadsOwnMetrics {
			n.ofOwnMetrics = append(n.ofOwnMetrics, input.Text)
		}
	}
	return n
}

// unmatchedHint returns the warning about the operations of some expressions that a team's label namespace keeps from matching.
func unmatchedHint(inputs []recording.Input, records *recording.Set) string {
	var all []recording.UnmatchedOperation
	for _, input := range inputs {
		all = append(all, records.Unmatched(input.Expr)...)
	}
	return recording.UnmatchedWarning(all)
}

// hasTotal reports whether an expression contains a sum or count. If recorded is set, any selector may be one.
func hasTotal(expr parser.Expr, recorded bool) (found bool) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		switch node := node.(type) {
		case *parser.AggregateExpr:
			found = found || node.Op == parser.SUM || node.Op == parser.COUNT
		case *parser.VectorSelector:
			found = found || recorded
		}
		return nil
	})
	return found
}

// hasRate reports whether an expression contains a rate or increase. If recorded is set, any selector may be one.
func hasRate(expr parser.Expr, recorded bool) (found bool) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		switch node := node.(type) {
		case *parser.Call:
			found = found || node.Func.Name == "rate" || node.Func.Name == "increase"
		case *parser.VectorSelector:
			found = found || recorded
		}
		return nil
	})
	return found
}

// matchesLowRate reports whether a lower rate or increase can satisfy a comparison. See [hasRate] for recorded.
func matchesLowRate(expr parser.Expr, recorded bool) (found bool) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		x, ok := node.(*parser.BinaryExpr)
		if !ok {
			return nil
		}
		switch x.Op {
		case parser.LSS, parser.LTE:
			found = found || hasRate(x.LHS, recorded)
		case parser.GTR, parser.GTE:
			found = found || hasRate(x.RHS, recorded)
		case parser.EQLC:
			found = found || hasRate(x, recorded)
		}
		return nil
	})
	return found
}

// misledByHoles reports whether missing data can start an alert of the rule.
func (n *needs) misledByHoles() bool { return n.absence || n.shortfall }

func (n *needs) inspect(expr parser.Expr, recordsTotal bool) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		switch node := node.(type) {
		case *parser.Call: // vector is the default in "x or vector(0)".
			n.callsAbsent = n.callsAbsent || node.Func.Name == "absent" || node.Func.Name == "absent_over_time"
			n.absence = n.absence || n.callsAbsent || node.Func.Name == "vector"
			n.rewritesLabels = n.rewritesLabels || node.Func.Name == "label_replace" || node.Func.Name == "label_join"
		case *parser.BinaryExpr:
			n.absence = n.absence || node.Op == parser.LUNLESS
			if m := node.VectorMatching; m != nil && (m.On || len(m.MatchingLabels) > 0) {
				n.rewritesLabels = true
			}
			if op := node.Op; op.IsComparisonOperator() {
				n.shortfall = n.shortfall ||
					op != parser.GTR && op != parser.GTE && hasTotal(node.LHS, recordsTotal) ||
					op != parser.LSS && op != parser.LTE && hasTotal(node.RHS, recordsTotal)
			}
		case *parser.VectorSelector:
			n.up = n.up || node.Name == "up"
			n.journal = n.journal || journal.Help[node.Name] != ""
			isRule := recording.IsRuleName(node.Name) && !slices.Contains(n.scrapable, node.Name)
			n.scraped = n.scraped || !isRule && catalog.MayBeScraped(node.LabelMatchers)
		}
		return nil
	})
}

// machineSelectors returns the number of selectors that satisfy [catalog.MayMatchMachines] at present.
func (n *needs) machineSelectors(c Catalogue) (count int) {
	for _, ms := range n.stored {
		if catalog.MayMatchMachines(ms, c.Scraped()) {
			count++
		}
	}
	return count
}

// lacks returns what the rule needs and cannot get at present. hidden is like that field.
func (n *needs) lacks(ctx context.Context, c Catalogue, scope reach.Scope, hidden []probe) (all []promql.Lack) {
	all = n.unknownLacks(c.Scraped(), scope.Namespace)
	all = append(all, n.exporterLacks(c.Scraped())...)
	for _, text := range n.ofOwnMetrics {
		if ctx.Err() != nil {
			break
		}
		for _, l := range c.Unavailable(ctx, text) {
			if !slices.Contains(all, l) {
				all = append(all, l)
			}
		}
	}
	if len(all) > 0 {
		return all
	}
	machines := n.machineSelectors(c)
	whyUnsupplied := n.unsupplied(c.Scraped(), scope.Namespace)
	isOutdated := machines != n.machines || !slices.Equal(hidden, n.hidden) || !maps.Equal(whyUnsupplied, n.whyUnsupplied)
	if n.unreachable == nil || isOutdated {
		scope.Unsupplied = func(ms model.Matchers) string { return whyUnsupplied[ms.Selector("")] }
		scope.Shares = withoutWithheld(n.shares, hidden)
		scope.Hidden = func(ms model.Matchers) bool {
			p, ok := probeOf(scope.Namespace, ms, n.shares)
			return ok && slices.Contains(hidden, p)
		}
		report := c.Unreachable(ctx, n.expr, scope)
		if ctx.Err() != nil {
			return nil
		}
		n.unreachable = &report
		n.hidden = hidden
		n.machines = machines
		n.whyUnsupplied = whyUnsupplied
	}
	if n.unreachable.Decisive {
		return n.unreachable.Lacks
	}
	n.await(ctx, c, scope)
	return nil
}
