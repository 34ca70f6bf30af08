package alert

import (
	"fmt"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// hints describes why a rule that is evaluated may not work as its author expects. It is empty if there is no such reason.
// named has the metrics that the rule's error names already.
func (n *needs) hints(c Catalogue, namespace string, named []string) string {
	var unreachable string
	if n.unreachable != nil {
		unreachable = n.unreachable.Warning()
	}
	scraped := c.Scraped()
	return joinNonEmpty("; ", unreachable, n.unmatched, n.unreportedHint(scraped, namespace, named), n.machinesHint(scraped), n.mismatchHint(), n.retentionHint(c))
}

// caveat returns the note for the alerts of a rule if a limit of Rollcall may have caused them, or else "".
func (n *needs) caveat(c Catalogue) string {
	const text = "The alert may be false, because %s."
	if hint := n.retentionHint(c); hint != "" && n.needsWholeWindow {
		return fmt.Sprintf(text, hint)
	}
	if jobs := n.unscrapedJobs(c.Scraped()); len(jobs) > 0 && n.absence {
		return fmt.Sprintf(text, "Rollcall has not scraped the job "+jobs[0]+" recently; kubectl rollcall targets shows why")
	}
	return ""
}

// unscrapedJobs returns the rule's parts of the control plane that have had no target recently. catalog may be nil.
func (n *needs) unscrapedJobs(catalog promql.Scraped) []string {
	if catalog == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(n.jobs), catalog.HasJob)
}

// retentionHint reports a rule that reads beyond the retention.
func (n *needs) retentionHint(c Catalogue) string {
	retention := c.Retention()
	tolerance := retention / 100 // for a day of rates over five minutes, with a day of retention
	if retention == 0 || n.back <= retention+tolerance {
		return ""
	}
	const text = "the rule reads %v into the past, but the retention is %v; raise the chart's value retention, or the agents' --retention"
	return fmt.Sprintf(text, prommodel.Duration(n.back), prommodel.Duration(retention))
}

// unreportedHint lists the metrics and jobs that no target has had recently. The history may still have them. catalog may be nil.
func (n *needs) unreportedHint(catalog promql.Scraped, namespace string, named []string) string {
	if catalog == nil {
		return ""
	}
	unreported := slices.DeleteFunc(n.unreported(catalog, namespace), func(name string) bool {
		return n.explains(name) || slices.Contains(named, name)
	})
	for _, job := range n.unscrapedJobs(catalog) {
		unreported = append(unreported, "the job "+job)
	}
	if len(unreported) == 0 {
		return ""
	}
	hint := "no target has reported " + obs.Some(unreported, len(unreported))
	if namespace != "" {
		hint += " for this namespace"
	}
	areCounters := !slices.ContainsFunc(unreported, func(name string) bool { return !isCounter(name) })
	if areCounters && !n.callsAbsent {
		hint += " yet; a counter may appear only with its first event"
	}
	return hint
}

// unreported returns the metrics that no target has had recently. catalog may be nil.
func (n *needs) unreported(catalog promql.Scraped, namespace string) (names []string) {
	if catalog == nil {
		return nil
	}
	for _, name := range n.scrapable {
		isPattern := strings.HasPrefix(name, model.NameLabel)
		if !isPattern && !targets.IsScrapeMetric(name) && !catalog.Has(n.scopeOf(name, namespace), name) {
			names = append(names, name)
		}
	}
	return names
}

// isCounter reports whether a metric's name marks it as an application's counter.
func isCounter(name string) bool {
	return strings.HasSuffix(name, "_total") && !recording.IsRuleName(name) && !targets.IsReservedPrefix(name)
}

// unexplainedProbes returns the probes whose lack of series [needs.hints] does not explain. catalog may be nil.
func (n *needs) unexplainedProbes(catalog promql.Scraped, namespace string) []probe {
	if len(n.probes) == 0 {
		return nil
	}
	unreported := n.unreported(catalog, namespace)
	return slices.DeleteFunc(slices.Clone(n.probes), func(p probe) bool {
		mayAppear := isCounter(p.metric) && !n.callsAbsent
		needsNoAdvice := p.bare || mayAppear // The prober has searched all namespaces for a bare name.
		return n.explains(p.metric) || (needsNoAdvice && slices.Contains(unreported, p.metric))
	})
}

// scopeOf returns the rule's namespace, or "" if only the trusted rules that it uses read a metric.
func (n *needs) scopeOf(metric, namespace string) string {
	if slices.ContainsFunc(n.confined, func(ms model.Matchers) bool { return ms.Required(model.NameLabel) == metric }) {
		return namespace
	}
	return ""
}

// builtinJobsOf returns the parts of the control plane that some selectors require.
func builtinJobsOf(selectors []model.Matchers) []string {
	return slices.DeleteFunc(targets.BuiltinJobs(), func(job string) bool {
		return !slices.ContainsFunc(selectors, func(ms model.Matchers) bool { return ms.Required(targets.JobLabel) == job })
	})
}

// isUpperThreshold reports whether an expression is like increase(a[7d]) > 5, which fewer samples cannot make true.
func isUpperThreshold(expr parser.Expr) bool {
	x, ok := syntax.Unwrap(expr).(*parser.BinaryExpr)
	if !ok || x.Op != parser.GTR && x.Op != parser.GTE {
		return false
	}
	_, isNumber := syntax.Unwrap(x.RHS).(*parser.NumberLiteral)
	return isNumber && growsWithSamples(x.LHS)
}

// growsWithSamples reports whether more samples can only raise the value of an expression.
func growsWithSamples(expr parser.Expr) bool {
	switch x := syntax.Unwrap(expr).(type) {
	case *parser.VectorSelector, *parser.MatrixSelector:
		return true
	case *parser.AggregateExpr:
		return slices.Contains([]parser.ItemType{parser.SUM, parser.MAX, parser.COUNT}, x.Op) && growsWithSamples(x.Expr)
	case *parser.Call:
		growing := []string{"changes", "count_over_time", "increase", "max_over_time", "rate", "resets"}
		return slices.Contains(growing, x.Func.Name) && growsWithSamples(x.Args[0])
	}
	return false
}

func joinNonEmpty(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), separator)
}
