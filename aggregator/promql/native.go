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
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// WhyNative is the reason why a selector that satisfies [NeedsNative] has no series.
const WhyNative = "Rollcall has no native histograms; use the series with the suffixes _bucket, _sum and _count"

// NeedsNative reports whether a metric may be the native form of a histogram, and none of a query's selectors has its
// classic form instead. The caller must also check that targets have had the buckets, but not the metric itself.
func NeedsNative(metric string, selectors []model.Matchers) bool {
	isClassic := func(ms model.Matchers) bool {
		suffix, ok := strings.CutPrefix(ms.Required(model.NameLabel), metric)
		return ok && slices.Contains([]string{"_bucket", "_count", "_sum"}, suffix)
	}
	return metric != "" && !targets.IsScrapeMetric(metric) && !slices.ContainsFunc(selectors, isClassic)
}

// HistogramSelectors returns the selectors within functions such as histogram_quantile. Any other selector may merely share
// its name with the histogram of another application.
func HistogramSelectors(expr parser.Expr) (found []model.Matchers) {
	isHistogramCall := func(node parser.Node) bool {
		call, isCall := node.(*parser.Call)
		return isCall && strings.HasPrefix(call.Func.Name, "histogram_")
	}
	parser.Inspect(expr, func(node parser.Node, path []parser.Node) error {
		if v, ok := node.(*parser.VectorSelector); ok && slices.ContainsFunc(path, isHistogramCall) {
			found = append(found, v.LabelMatchers)
		}
		return nil
	})
	return found
}

// checkNative returns a warning for the first selector that needs a native histogram. A strict query fails instead.
func (s *Session) checkNative(ctx context.Context, expr parser.Expr) (warnings annotations.Annotations, _ error) {
	e := s.evaluator
	suspects := slices.DeleteFunc(HistogramSelectors(expr), func(ms model.Matchers) bool {
		hasBuckets := e.isScraped(ms.Required(model.NameLabel) + "_bucket")
		return !hasBuckets || !catalog.MayBeScraped(ms) || e.resolver.Resolve(ctx, ms).CountKnown() > 0
	})
	if len(suspects) == 0 {
		return nil, nil
	}
	visible, err := s.Scope(ctx).Alerts(ctx) // The warning must not reveal the metrics of other namespaces.
	if err != nil {
		return nil, err
	}
	var selectors []model.Matchers
	for _, ms := range parser.ExtractSelectors(expr) {
		selectors = append(selectors, ms)
	}
	i := slices.IndexFunc(suspects, func(ms model.Matchers) bool {
		name := ms.Required(model.NameLabel)
		mayMatch := func(namespace string, trusted bool) bool {
			return visible(namespace) && (trusted || ms.Match(model.NamespaceLabel, namespace))
		}
		isOnlyClassic := e.cfg.Scraped.HasFrom(name+"_bucket", mayMatch) && !e.cfg.Scraped.HasFrom(name, mayMatch)
		return isOnlyClassic && NeedsNative(name, selectors)
	})
	if i < 0 {
		return nil, nil
	}
	sentence := fmt.Sprintf("%.100q has no series, because %s", suspects[i].Required(model.NameLabel), WhyNative)
	if s.opts.Strict {
		return nil, query.Errorf(query.Incomplete, "%s", sentence)
	}
	warnOfMissing(&warnings, []string{sentence})
	return warnings, nil
}
