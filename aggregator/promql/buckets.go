package promql

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

// WhyNoBuckets is the warning of a result with [Result.LacksBuckets]. In text, a native histogram has only that bucket.
const WhyNoBuckets = "a histogram has only the bucket +Inf, so its quantiles are NaN; " +
	"Rollcall has no native histograms, so give it classic buckets too"

var errNoBuckets = fmt.Errorf("%w: %s", annotations.PromQLWarning, WhyNoBuckets)

// lacksBuckets reports whether histogram_quantile has read a histogram without a finite bucket. The query must have run.
func (e *evaluation) lacksBuckets() (found bool) {
	parser.Inspect(e.statement.Expr, func(node parser.Node, path []parser.Node) error {
		if v, ok := node.(*parser.VectorSelector); ok && e.sets[v] != nil && suppliesAllBuckets(path) {
			found = found || hasOnlyInfBucket(e.sets[v].Series)
		}
		return nil
	})
	return found
}

// suppliesAllBuckets reports whether a selector with some ancestors is the only input of histogram_quantile.
func suppliesAllBuckets(path []parser.Node) bool {
	for _, node := range slices.Backward(path) {
		switch node := node.(type) {
		case *parser.BinaryExpr:
			return false
		case *parser.Call:
			if node.Func.Name == "histogram_quantile" {
				return true
			}
		}
	}
	return false
}

// hasOnlyInfBucket reports whether any histogram among some series has no finite bucket.
func hasOnlyInfBucket(all []*seriesset.Series) bool {
	hasFinite := map[uint64]bool{} // by histogram
	var buffer []byte
	for _, s := range all {
		bound := s.Labels().Get(labels.BucketLabel)
		if bound == "" {
			continue
		}
		var histogram uint64
		histogram, buffer = s.Labels().HashWithoutLabels(buffer, labels.BucketLabel)
		hasFinite[histogram] = hasFinite[histogram] || bound != "+Inf"
	}
	for _, finite := range hasFinite {
		if !finite {
			return true
		}
	}
	return false
}
