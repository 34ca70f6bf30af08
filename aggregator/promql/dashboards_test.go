package promql

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
)

// A dashboardQuery is a line of testdata/queries.txt.
type dashboardQuery struct {
	project string
	// needs has the alternative names of each metric that the query selects.
	needs [][]string
}

func dashboardQueries(t *testing.T) []dashboardQuery {
	t.Helper()
	text, err := os.ReadFile("testdata/queries.txt")
	if err != nil {
		t.Fatal(err)
	}
	var all []dashboardQuery
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(line)
		project, _, _ := strings.Cut(fields[0], "/")
		q := dashboardQuery{project: project}
		for _, names := range fields[1:] {
			q.needs = append(q.needs, strings.Split(names, "|"))
		}
		all = append(all, q)
	}
	return all
}

// With all sources on, nearly all queries of well-known dashboards have their metrics.
func TestDashboardsHaveTheirMetrics(t *testing.T) {
	described := catalog.Metadata()
	known := func(name string) bool {
		_, ok := described[name]
		return ok
	}
	for name, c := range map[string]struct {
		projects       []string
		queries, least int
		missing        []string
	}{
		"Grafana": {[]string{"kube-prometheus", "dotdc"}, 573, 530, []string{
			"kube_configmap_info", "kube_endpoint_info", "kube_hpa_labels", "kube_ingress_info", "kube_networkpolicy_labels",
			"kube_secret_info", "kube_service_info", "kubelet_node_config_error", "storage_operation_errors_total",
		}},
		// These two lack only the metrics of add-ons, which a cluster may not have.
		"Headlamp": {[]string{"headlamp"}, 18, 16, []string{"keda_scaler_metrics_value"}},
		"Freelens": {[]string{"freelens"}, 40, 38, []string{
			"nginx_ingress_controller_request_duration_seconds_sum", "nginx_ingress_controller_response_duration_seconds_sum",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			queries, complete, missing := 0, 0, map[string]bool{}
			for _, q := range dashboardQueries(t) {
				if !slices.Contains(c.projects, q.project) {
					continue
				}
				queries++
				lacks := slices.DeleteFunc(q.needs, func(names []string) bool { return slices.ContainsFunc(names, known) })
				if len(lacks) == 0 {
					complete++
				}
				for _, names := range lacks {
					missing[names[0]] = true
				}
			}
			t.Logf("%d of %d queries have all their metrics", complete, queries)
			if queries != c.queries || complete < c.least {
				t.Errorf("want at least %d of %d", c.least, c.queries)
			}
			if got := slices.Sorted(maps.Keys(missing)); !slices.Equal(got, c.missing) {
				t.Errorf("missing are %q, want %q", got, c.missing)
			}
		})
	}
}
