package selector

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A Resolver finds the metrics that label matchers select.
type Resolver struct {
	// Kinds.Unrecorded returns why a kind of Kubernetes object is not watched, or nil.
	Kinds interface{ Unrecorded(state.Kind) error }
	// HasJournal is set if the metrics of package journal exist.
	HasJournal bool
	// Scrapes is set if targets are scraped.
	Scrapes bool
	// Machines is nil if selectors match the series of machines only by listing their jobs.
	Machines catalog.Machines
	// Recordings are the users' rules that selectors can match. It may be nil.
	Recordings *recording.Set
	View       View
}

// A View changes how a query reads collected metrics.
//
// An approximation is a family or a rule that has the name of a collected metric. It stands in for that
// metric on the nodes and in the periods in which the source was off. Selectors of the zero view do not
// match approximations. The nodes' responses report where they are needed, and a query in the view of
// approximations then reads them.
type View struct {
	// Approximations makes selectors match the approximations, at any time, and no collected series.
	Approximations bool
	// Raw keeps nodes from aggregating collected series.
	Raw bool
	// Optional omits a source that was off without a warning.
	Optional bool
	// OnlyScraped makes selectors match scraped series, and no others.
	OnlyScraped bool
	// Nodes, if not nil, is added to every selector. Machines then do not match.
	Nodes *labels.Matcher
}

// OnlyRules returns the rules that match, or nil if any other metric does.
func (r Resolver) OnlyRules(ctx context.Context, ms model.Matchers) []*catalog.Rule {
	if len(catalog.MatchingRules(ctx, ms)) == 0 {
		return nil
	}
	if m := r.Resolve(ctx, ms); len(m.Rules) > 0 && len(m.Rules) == m.Count() {
		return m.Rules
	}
	return nil
}

// OnlyRecorded reports whether users' rules match, and no other metric does.
func (r Resolver) OnlyRecorded(ctx context.Context, ms model.Matchers) bool {
	n := len(r.Recordings.Matching(ms))
	return n > 0 && n == r.Resolve(ctx, ms).Count()
}

// suppliedMetrics returns the sorted names of the supplied metrics that match.
func (r Resolver) suppliedMetrics(ms model.Matchers) (names []string) {
	for name := range journal.Help {
		if r.HasJournal && ms.Match(model.NameLabel, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Resolve returns the selector with the given matchers, in the resolver's view. The result is
// incomplete if ctx has ended.
func (r Resolver) Resolve(ctx context.Context, ms model.Matchers) Selector {
	machines := r.matchesMachines(ms)
	if r.View.OnlyScraped || machines && catalog.NamesAddresses(ms) {
		return Selector{Matchers: ms, Scraped: true}
	}
	// The owners of pods have no label node, so the caller must limit the query of their logs to View.Nodes.
	if r.View.Nodes != nil && ms.Required(model.NameLabel) != eval.OwnersFamily {
		ms = append(slices.Clip(ms), r.View.Nodes)
	}
	m := Selector{
		Matchers: ms,
		Samples:  catalog.MatchingSummary(ctx, ms),
		Hardware: catalog.MatchingHardware(ms),
		States:   catalog.MatchingStates(ctx, ms),
		Rules:    catalog.MatchingRules(ctx, ms),
	}
	if !r.View.Approximations {
		m.Recorded = r.Recordings.Matching(ms)
		m.Supplied = r.suppliedMetrics(ms)
		m.Approximated = m.removeApproximations()
		m.Collected = append(catalog.MatchingCollected(ctx, ms), m.Approximated...)
		slices.Sort(m.Collected)
		m.Collected = slices.Compact(m.Collected)
		m.Scraped = r.Scrapes && catalog.MayBeScraped(ms) && !m.namesRule(r.Recordings)
		m.Shared = m.Scraped && m.collectsOnlyShared() && !catalog.NamesKubelets(ms)
	}
	m.Machines = machines
	m.Scraped = m.Scraped || machines
	return m
}

func (r Resolver) matchesMachines(ms model.Matchers) bool {
	ofNodes := r.View.Approximations || r.View.Nodes != nil
	return !ofNodes && catalog.MayMatchMachines(ms, r.Machines)
}

// Definition is like [catalog.Rule.Definition], but excludes machines. Built-in rules describe the cluster's nodes.
func (r Resolver) Definition(rule *catalog.Rule, ms model.Matchers) parser.Expr {
	expr := rule.Definition(ms)
	syntax.EachSelector(expr, func(v *parser.VectorSelector) {
		if r.matchesMachines(v.LabelMatchers) {
			v.LabelMatchers = catalog.WithoutMachines(v.LabelMatchers)
		}
	})
	return expr
}

// Available returns the selector without the metrics of kinds that are not watched, if it also matches
// other metrics. A selector of such metrics alone is unchanged, so that its result has a warning.
func (r Resolver) Available(m Selector) Selector {
	if rest := r.watched(m); rest.CountKnown() > 0 {
		return rest
	}
	return m
}

// watched returns the selector without the metrics of kinds that are not watched.
func (r Resolver) watched(m Selector) Selector {
	rest := m
	rest.States = slices.DeleteFunc(slices.Clone(m.States), func(f *kubemetrics.Family) bool {
		return r.Kinds.Unrecorded(f.Kind) != nil && catalog.Inferred[f.Name] == nil && (!f.FromPods || r.Kinds.Unrecorded(state.KindPod) != nil)
	})
	if len(m.Rules) > 0 && r.Kinds.Unrecorded(state.KindPod) != nil {
		rest.Rules = slices.DeleteFunc(slices.Clone(m.Rules), (*catalog.Rule).NeedsPods)
	}
	return rest
}

// IsInferred reports whether a family's series come from the current samples, because its kind is not watched.
func (r Resolver) IsInferred(f *kubemetrics.Family) bool {
	return catalog.Inferred[f.Name] != nil && r.Kinds.Unrecorded(f.Kind) != nil
}

// WhyUnwatched returns why none of a selector's metrics is available, or "" if one is.
func (r Resolver) WhyUnwatched(m Selector) string {
	if r.watched(m).CountKnown() > 0 || m.Scraped && m.CountKnown() == 0 {
		return ""
	}
	kind := state.KindPod // Rules need only pods.
	if len(m.States) > 0 {
		kind = m.States[0].Kind
	}
	if err := r.Kinds.Unrecorded(kind); err != nil {
		return err.Error()
	}
	return ""
}
