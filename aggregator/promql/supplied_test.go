package promql

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// notSupplied are the names in testdata/dashboards.txt and queries.txt that have no series, by the
// reason. A * at the end matches any suffix.
var notSupplied = map[string][]string{
	"aggregators do not watch these kinds": {
		"kube_configmap_info", "kube_endpoint_info", "kube_ingress_info", "kube_networkpolicy_*", "kube_secret_info", "kube_service_info",
	},
	"kube-state-metrics 2 has renamed them to `kube_horizontalpodautoscaler_*`": {"kube_hpa_*"},
	"agents do not keep them from cAdvisor":                                     {"container_cpu_load_average_10s", "container_memory_failcnt"},
	"current kubelets no longer have them":                                      {"kubelet_node_config_error", "storage_operation_errors_total"},
	"they are about other programs, which need [scraping](applications.md)":     {"keda_*", "nginx_*", "prometheus_*"},
}

// All metrics that well-known dashboards and clients ask for are supplied, or known not to
// be, and docs/prometheus.md says which are not.
func TestSupplied(t *testing.T) {
	described := catalog.Metadata()
	known := func(name string) bool {
		_, ok := described[name]
		return ok
	}
	asked, err := os.ReadFile("testdata/dashboards.txt")
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	needed := strings.Fields(string(asked))
	for _, q := range dashboardQueries(t) {
		for _, names := range q.needs {
			if !slices.ContainsFunc(names, known) {
				needed = append(needed, names...)
			}
		}
	}
	for _, name := range needed {
		lacks := ""
		for _, names := range notSupplied {
			for _, n := range names {
				if begin, open := strings.CutSuffix(n, "*"); n == name || open && strings.HasPrefix(name, begin) {
					lacks = n
				}
			}
		}
		used[lacks] = true
		switch {
		case known(name) && lacks != "":
			t.Errorf("%s is supplied, and listed as not supplied", name)
		case !known(name) && lacks == "":
			t.Errorf("%s is neither supplied nor listed as not supplied", name)
		}
	}
	for why, names := range notSupplied {
		for _, n := range names {
			if !used[n] {
				t.Errorf("no dashboard asks for %s, which is not supplied: %s", n, why)
			}
		}
	}

	const path = "../../../docs/prometheus.md" // from testdata
	doc, err := os.ReadFile("testdata/" + path)
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	for _, why := range slices.Sorted(maps.Keys(notSupplied)) {
		table.WriteString("| `" + strings.Join(slices.Sorted(slices.Values(notSupplied[why])), "` `") + "` | " + why + " |\n")
	}
	place := regexp.MustCompile(`(?s)(\| metrics \| because \|\n\|---\|---\|\n).*?\n\n`)
	if !place.Match(doc) {
		t.Fatal("docs/prometheus.md has no table of metrics")
	}
	golden.Compare(t, path, place.ReplaceAllString(string(doc), "${1}"+strings.ReplaceAll(table.String(), "$", "$$")+"\n"))
}
