package promql

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Lack is a metric that a query needs and that has no series, with the reason.
type Lack = reach.Lack

// Unreachable is like [reach.Check], for the namespaces that the fleet serves. It sends no request.
func (e *Evaluator) Unreachable(ctx context.Context, text string, scope reach.Scope) reach.Report {
	scope.Served = e.fleet.Policy().Namespaces
	scope.Scrapes = e.cfg.Scraped != nil
	scope.Machines = e.cfg.Scraped
	return reach.Check(ctx, text, scope)
}

// Unavailable returns the metrics of an expression that Rollcall has, but that cannot have series: they
// are selected for a job that Rollcall lacks, or their kind is not watched. It sends no request. See
// [recording.Set.Inputs] for unknown metrics and invalid expressions.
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
		case m.Count() > 0:
			why = e.resolver.WhyUnwatched(m)
		case e.resolver.Resolve(ctx, only(model.NameLabel)).CountKnown() > 0:
			name = (&parser.VectorSelector{Name: v.Name, LabelMatchers: target}).String()
			why = reach.WhyNoJob
		}
		lack := Lack{Name: name, Why: why, Unwatched: m.Count() > 0}
		if why != "" && ctx.Err() == nil && !slices.Contains(lacks, lack) {
			lacks = append(lacks, lack)
		}
	})
	return lacks
}

// Scraped returns [Config.Scraped], which is nil if scraping is off.
func (e *Evaluator) Scraped() Scraped { return e.cfg.Scraped }

// Retention returns that of the agents, or 0 if it is unknown.
func (e *Evaluator) Retention() time.Duration {
	if e.cfg.Retention == nil {
		return 0
	}
	return e.cfg.Retention()
}
