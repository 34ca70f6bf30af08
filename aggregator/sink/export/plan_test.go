package export

import (
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

func TestEachSeriesIsInOneSlice(t *testing.T) {
	for _, nodes := range []int{0, 3, 100, 170, 1000, 5000} {
		all := slicesOf(state.KindPod, nodes)
		if len(all) < min(nodes/nodesPerSlice/2, len(lastCharacters)) {
			t.Errorf("%d nodes have only %d slices", nodes, len(all))
		}
		for _, last := range "abcdefghijklmnopqrstuvwxyz0123456789" {
			series := labels.FromStrings("pod", "web-b7"+string(last))
			matching := slices.DeleteFunc(slices.Clone(all), func(ms model.Matchers) bool { return !ms.MatchSeries(series) })
			if len(matching) != 1 {
				t.Errorf("with %d nodes, %v is in %v", nodes, series, matching)
			}
		}
	}
}

// A name that agents send, or that is misspelt, must not be in the list.
func TestDashboardsReadMetricsOfAggregator(t *testing.T) {
	ofAPIServer := []string{
		"apiserver_request:availability30d", "cluster_quantile:apiserver_request_sli_duration_seconds:histogram_quantile",
		"code_resource:apiserver_request_total:rate5m",
	}
	known := slices.Concat(catalog.ComputedByAggregator(), ofAPIServer)
	for _, name := range readByDashboards {
		if !slices.Contains(known, name) && kubemetrics.Lookup(name) == nil {
			t.Errorf("the aggregator does not compute %s", name)
		}
	}
}
