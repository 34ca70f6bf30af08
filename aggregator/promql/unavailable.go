package promql

import (
	"context"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Lack is a metric that a query needs and that has no series, with the reason.
type Lack = reach.Lack

// Unreachable is like [reach.Check], for the namespaces that the fleet serves. It sends no request.
func (e *Evaluator) Unreachable(ctx context.Context, text string, scope reach.Scope) reach.Report {
	scope.Served = e.fleet.Policy().Namespaces
	scope.Scrapes = e.cfg.Scraped != nil
	return reach.Check(ctx, text, scope)
}

// Unavailable returns the metrics of an expression that Rollcall has, but that cannot have series: they
// are selected for a job that Rollcall lacks, or their kind is not watched. It sends no request. See
// [recording.MissingMetrics] for unknown metrics and invalid expressions.
func (e *Evaluator) Unavailable(ctx context.Context, text string) (lacks []Lack) {
	expr, err := e.parser.ParseExpr(text)
	if err != nil {
		return nil
	}
	syntax.EachSelector(expr, func(v *parser.VectorSelector) {
		if ctx.Err() != nil {
			return
		}
		only := func(names ...string) []*labels.Matcher {
			return slices.DeleteFunc(slices.Clone(v.LabelMatchers), func(m *labels.Matcher) bool { return !slices.Contains(names, m.Name) })
		}
		target := only(model.NameLabel, "job", "metrics_path")
		var why string
		name := (&parser.VectorSelector{Name: v.Name, LabelMatchers: only(model.NameLabel)}).String()
		m := e.resolver.Resolve(ctx, target)
		switch {
		case m.Scraped && e.lacksBuiltinJob(target):
			name = (&parser.VectorSelector{Name: v.Name, LabelMatchers: target}).String()
			why = "no pod of this job is scraped; see kubectl rollcall targets"
		case m.Count() > 0:
			why = e.resolver.WhyUnwatched(m)
		case e.resolver.Resolve(ctx, only(model.NameLabel)).CountKnown() > 0:
			name = (&parser.VectorSelector{Name: v.Name, LabelMatchers: target}).String()
			why = reach.WhyNoJob
		}
		if lack := (Lack{Name: name, Why: why}); why != "" && ctx.Err() == nil && !slices.Contains(lacks, lack) {
			lacks = append(lacks, lack)
		}
	})
	return lacks
}

// lacksBuiltinJob reports whether the matchers require a part of the control plane that has no target. In a managed
// cluster, a rule such as absent(up{job="apiserver"}) would otherwise always fire.
func (e *Evaluator) lacksBuiltinJob(ms model.Matchers) bool {
	job := ms.Required(targets.JobLabel)
	return slices.Contains(targets.BuiltinJobs(), job) && !e.cfg.Scraped.HasJob(job)
}

// Scrapable divides the result of [recording.Set.Inputs] for some expressions. missing are the metrics that no target is
// likely to have. awaited are the others that none has had recently for a namespace, which is empty for all. It sends no request.
func (e *Evaluator) Scrapable(namespace string, exprs, unknown []string) (missing, awaited []string) {
	if e.cfg.Scraped == nil || len(unknown) == 0 {
		return unknown, nil
	}
	return Scrapable(exprs, unknown, func(metric string) bool { return e.cfg.Scraped.Has(namespace, metric) })
}

// Scrapable is like [Evaluator.Scrapable] with scraping on. reported returns whether a target has had a metric recently.
func Scrapable(exprs, unknown []string, reported func(metric string) bool) (missing, awaited []string) {
	scrapable := map[string]bool{}
	for _, text := range exprs {
		expr, err := expression.Parse(text)
		if err != nil {
			continue
		}
		for _, ms := range parser.ExtractSelectors(expr) {
			for _, name := range recording.NamesIn(ms) {
				scrapable[name] = scrapable[name] || catalog.MayBeScraped(ms)
			}
		}
	}
	for _, name := range unknown {
		isPattern := strings.HasPrefix(name, model.NameLabel)
		switch {
		case !scrapable[name]:
			missing = append(missing, name)
		case isPattern || reported(name) || targets.IsScrapeMetric(name):
		case strings.Contains(name, ":") || targets.IsReservedPrefix(name): // It is that of a recording rule, or of an exporter that is skipped.
			missing = append(missing, name)
		default:
			awaited = append(awaited, name)
		}
	}
	return missing, awaited
}
