package promql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// WhyNative is the reason why a selector that satisfies [NeedsNative] has no series.
const WhyNative = "Rollcall has no native histograms; use the series with the suffixes _bucket, _sum and _count"

// NeedsNative reports whether a metric is the native form of a scraped histogram, and none of a query's selectors has its
// classic form instead. isScraped reports whether a target has had a metric.
func NeedsNative(metric string, selectors []model.Matchers, isScraped func(metric string) bool) bool {
	isClassic := func(ms model.Matchers) bool {
		suffix, ok := strings.CutPrefix(ms.Required(model.NameLabel), metric)
		return ok && slices.Contains([]string{"_bucket", "_count", "_sum"}, suffix)
	}
	return isScraped(metric+"_bucket") && !isScraped(metric) && !slices.ContainsFunc(selectors, isClassic)
}

// CallsHistogramFunction reports whether an expression has a function such as histogram_quantile. Without one, a metric
// may merely share its name with the histogram of another application.
func CallsHistogramFunction(expr parser.Expr) (found bool) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		call, isCall := node.(*parser.Call)
		found = found || (isCall && strings.HasPrefix(call.Func.Name, "histogram_"))
		return nil
	})
	return found
}

// checkNative returns a warning for the first selector that needs a native histogram. A strict query fails instead.
func (s *Session) checkNative(ctx context.Context, expr parser.Expr) (warnings annotations.Annotations, _ error) {
	e := s.evaluator
	var selectors []model.Matchers
	var suspects []string
	for _, selector := range parser.ExtractSelectors(expr) {
		ms := model.Matchers(selector)
		selectors = append(selectors, ms)
		name := ms.Required(model.NameLabel)
		if e.isScraped(name+"_bucket") && catalog.MayBeScraped(ms) && e.resolver.Resolve(ctx, ms).CountKnown() == 0 {
			suspects = append(suspects, name)
		}
	}
	if len(suspects) == 0 {
		return nil, nil
	}
	visible, err := s.Scope(ctx).Alerts(ctx) // The warning must not reveal the metrics of other namespaces.
	if err != nil {
		return nil, err
	}
	metrics := e.cfg.Scraped.Metrics(visible)
	isVisible := func(metric string) bool { return metrics[metric].Name != "" }
	i := slices.IndexFunc(suspects, func(name string) bool { return NeedsNative(name, selectors, isVisible) })
	if i < 0 {
		return nil, nil
	}
	sentence := fmt.Sprintf("%.100q has no series, because %s", suspects[i], WhyNative)
	if s.opts.Strict && CallsHistogramFunction(expr) {
		return nil, query.Errorf(query.Incomplete, "%s", sentence)
	}
	warnOfMissing(&warnings, []string{sentence})
	return warnings, nil
}
