package promql

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// notSupplied are names of testdata/dashboards.txt, or how they begin (with a * at the end),
// of which there are no series, by why.
var notSupplied = map[string][]string{
	"the kubelet's summary lacks them": {
		"container_cpu_cfs_*", "container_cpu_load_average_10s", "container_fs_reads_*", "container_fs_writes_*", "container_last_seen",
		"container_memory_failcnt", "container_oom_events_total", "container_network_receive_packets_*", "container_network_transmit_packets_*",
	},
	"agents do not store them": {
		"node_memory_Swap*",
	},
	"only node_exporter has them": {
		"instance:node_load1_per_cpu:ratio", "instance:node_network_receive_drop_*", "instance:node_network_transmit_drop_*",
		"instance:node_vmstat_pgmajfault:rate5m", "instance_device:node_disk_*", "node_context_switches_total", "node_cpu_core_throttles_total",
		"node_disk_*", "node_filefd_*", "node_filesystem_device_error", "node_intr_total", "node_load*", "node_netstat_*", "node_network_receive_drop_total", "node_network_receive_packets_total",
		"node_network_transmit_drop_total", "node_network_transmit_packets_total", "node_nf_conntrack_*", "node_timex_*",
	},
	"aggregators do not watch these kinds": {
		"kube_configmap_info", "kube_endpoint_info", "kube_ingress_info", "kube_networkpolicy_*", "kube_secret_info", "kube_service_info",
	},
	"kube-state-metrics 2 has renamed them to `kube_horizontalpodautoscaler_*`": {"kube_hpa_*"},
	"they are about the kubelet or Prometheus itself": {
		"kubelet_cgroup_*", "kubelet_node_config_error", "kubelet_pleg_*", "kubelet_pod_*", "kubelet_runtime_*", "prometheus_*",
	},
}

// All metrics that well-known dashboards and clients ask for are supplied, or known not to
// be, and docs/prometheus.md says which are not.
func TestSupplied(t *testing.T) {
	described := Metadata()
	known := func(name string) bool {
		_, ok := described[name]
		return ok
	}
	asked, err := os.ReadFile("testdata/dashboards.txt")
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	for name := range strings.FieldsSeq(string(asked)) {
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
