package export

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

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
