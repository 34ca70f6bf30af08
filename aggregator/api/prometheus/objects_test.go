package prometheus

import (
	"fmt"
	"iter"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// cluster has the pods and nodes of newFleet(t, 2).
type cluster struct{}

func (cluster) logs() map[string]state.Log {
	started, all := time.Now().Add(-10*time.Minute).Unix(), logs{}
	spec := &state.PodSpec{Containers: []state.Container{{Name: "app", Resources: state.Resources{Requests: amounts(.5, 1e9)}}}}
	for i := range 10 {
		node := fmt.Sprintf("node-%d", i/5+1)
		after := func(restarts int32) *state.Object {
			return &state.Object{Owners: []state.Owner{{Kind: state.KindStatefulSet, Name: "pod"}}, Pod: &state.Pod{
				Node: node, Phase: "Running", Spec: spec, Containers: []state.ContainerStatus{{Name: "app", Running: started, Restarts: restarts}},
			}}
		}
		ref := podRef([]string{"shop", "batch"}[i%5%2], fmt.Sprintf("pod-%d-%d", i/5+1, i%5))
		all.add(node, ref, state.Version{At: started, Object: after(0)}, state.Version{At: started + 64, Object: after(1)}, state.Version{At: started + 300, Object: after(2)})
	}
	for n := range (cluster{}).Nodes() {
		all.add(n.Name, state.Ref{Kind: state.KindNode, Name: n.Name}, state.Version{At: 1, Object: &state.Object{Node: &state.Node{Capacity: amounts(4, 16e9)}}})
	}
	return all
}

func (cluster) Nodes() iter.Seq[*hardware.Node] {
	return slices.Values([]*hardware.Node{
		{Name: "node-1", Start: 1, Capacity: []hardware.Amount{{Resource: "cpu", Value: 4}, {Resource: "memory", Value: 16e9}}},
		{Name: "node-2", Start: 1, Capacity: []hardware.Amount{{Resource: "cpu", Value: 2}, {Resource: "memory", Value: 8e9}}},
	})
}

func TestObjects(t *testing.T) {
	f := newFleet(t, 2)
	alone := handlerOf(f)
	known := handlerOf(f, func(c *promql.Config) { c.Objects = cluster{} })
	for _, c := range []struct {
		name  string
		h     http.Handler
		query string
		want  string // a part of the answer; a value is "VALUE"]
	}{
		{"known", known, `sum(kube_pod_container_resource_requests{resource="cpu", namespace="shop"})`, `"3"]`},
		{"joined", known, `sum by (workload) (container_memory_working_set_bytes{container="app"} * on (namespace, pod) group_left (workload) namespace_workload_pod:kube_pod_owner:relabel) > 0`, `{"workload":"pod"}`},
		{"recorded", known, `namespace_cpu:kube_pod_container_resource_requests:sum{namespace="batch"}`, `"2"]`},
		{"recorded, with a constant label", known, `sum(instance:node_num_cpu:sum{job="node-exporter"})`, `"6"]`},
		{"recorded, with another one", known, `instance:node_num_cpu:sum{job="other"}`, `"result":[]`},
		{"recorded in an expression", known, `count(1 - node_memory_MemAvailable_bytes{instance="node-1"} / node_memory_MemTotal_bytes)`, `"1"]`},
		{"recorded, over time", known, `count(avg_over_time(node_memory_MemAvailable_bytes[5m] offset 5m))`, `"2"]`},
		{"cores", known, `count by (mode) (node_cpu_seconds_total{instance="node-1"})`, `"4"]`},
		{"as Lens asks for cores", known, `count(rate(node_cpu_seconds_total{mode=~"user|system"}[5m])) by (kubernetes_node)`, `{"kubernetes_node":"node-2"}`},
		{"as Lens asks for pods", known, `sum({__name__=~"kubelet_running_pod_count|kubelet_running_pods", instance=~"node-1"})`, `"5"]`},
		{"a pod's start", known, `count_over_time(kube_pod_info{pod="pod-1-0"}[1h]) < 42 > 38`, `"pod":"pod-1-0"`},
		{"restarts", known, `changes(kube_pod_container_status_restarts_total{pod="pod-1-0"}[1h])`, `"2"]`},
		{"a label that there is not", known, `kube_node_info{pod!=""}`, `"result":[]`},
		{"only sampled pods", alone, `count(kube_pod_info{namespace="shop",node="node-2"})`, `"3"]`},
		{"only sampled nodes", alone, `count(kube_node_info)`, `"2"]`},
		{"nobody knows", alone, `kube_pod_container_resource_requests or machine_cpu_cores or node_cpu_seconds_total or node_memory_MemAvailable_bytes`, `"result":[]`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if w := get(c.h, "/api/v1/query", "query", c.query); !strings.Contains(w.Body.String(), c.want) {
				t.Errorf("%d %s, want %s", w.Code, w.Body, c.want)
			}
		})
	}
	for path, want := range map[string]string{
		"/api/v1/label/owner_name/values?match[]=kube_pod_owner":                  `"data":["pod"]`,
		"/api/v1/label/instance/values?match[]=node_memory_MemAvailable_bytes":    `"data":["node-1","node-2"]`,
		"/api/v1/labels?match[]=kube_pod_owner":                                   `"owner_kind"`,
		"/api/v1/series?match[]=kube_node_info{node=\"node-1\"}":                  `"data":[{"__name__":"kube_node_info","job":"kube-state-metrics","kubeproxy_version":"deprecated","node":"node-1"}]`,
		"/api/v1/metadata?metric=kube_pod_container_status_restarts_total":        `"type":"counter"`,
		"/federate?match[]=machine_cpu_cores":                                     "# TYPE machine_cpu_cores gauge\nmachine_cpu_cores{instance=\"node-1\",",
		"/api/v1/label/__name__/values?match[]={__name__=~\"node_memory_M.*\"}":   `"data":["node_memory_MemAvailable_bytes","node_memory_MemTotal_bytes"]`,
		"/api/v1/label/pod/values?match[]=kube_pod_info{namespace=\"batch\"}":     `"data":["pod-1-1","pod-1-3","pod-2-1","pod-2-3"]`,
		"/api/v1/label/__name__/values?match[]={__name__=~\"kube_pod_i.*|nope\"}": `"data":["kube_pod_info"]`,
	} {
		path, parameter, _ := strings.Cut(path, "?")
		name, value, _ := strings.Cut(parameter, "=")
		if w := get(known, path, name, value); !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s?%s: %d %s, want %s", path, parameter, w.Code, w.Body, want)
		}
	}
}

// The modes of a node's cores add up to their number. The offset into the block decides where the
// counter of the test data is reset, which happens without a reboot.
func TestCoresAddUp(t *testing.T) {
	for _, offset := range []time.Duration{181 * time.Second, 300 * time.Second, 437 * time.Second, 899 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(offset)
			testCoresAddUp(t)
		})
	}
}

func testCoresAddUp(t *testing.T) {
	f := newFleet(t, 2)
	h := handlerOf(f, func(c *promql.Config) { c.Objects = cluster{} })
	end := time.Now().Unix()
	all := values(t, get(h, "/api/v1/query_range", "query", `sum by (instance) (rate(node_cpu_seconds_total{instance="node-1"}[2m]))`,
		"start", fmt.Sprint(end-1800), "end", fmt.Sprint(end), "step", "7"))
	if len(all) < 100 {
		t.Fatalf("%d values", len(all))
	}
	for key, v := range all {
		if math.Abs(v-4) > 1e-6 {
			t.Fatalf("%s: %v cores", key, v)
		}
	}
}

// Aggregations over objects are what the engine makes of their series, which "+ 0" has it do.
func TestObjectsAggregated(t *testing.T) { still(t, testObjectsAggregated) }

func testObjectsAggregated(t *testing.T) {
	h := handlerOf(newFleet(t, 2), func(c *promql.Config) { c.Objects = cluster{} })
	end := time.Now().Unix()
	span := []string{"start", fmt.Sprint(end - 900), "end", fmt.Sprint(end + 90), "step", "13"}
	for _, operator := range []string{"sum", "min", "max", "count", "group"} {
		for _, by := range []string{"", "by (namespace)", "by (node, pod)", "without (pod, container)", "by (nothing)"} {
			for _, of := range []string{
				`kube_pod_container_resource_requests{resource="cpu"}`, `kube_pod_container_resource_requests{pod=~"pod-1.*"} offset 2m`,
				`kube_pod_container_status_restarts_total`, `kube_node_status_capacity`, `machine_cpu_cores`, `kube_pod_status_phase`,
				`changes(kube_pod_container_status_restarts_total[5m])`, `kube_node_info{node="none"}`,
			} {
				got := values(t, get(h, "/api/v1/query_range", append(span, "query", fmt.Sprintf("%s %s (%s)", operator, by, of))...))
				want := values(t, get(h, "/api/v1/query_range", append(span, "query", fmt.Sprintf("%s %s ((%s) + 0)", operator, by, of))...))
				if !maps.Equal(got, want) || len(want) == 0 && !strings.Contains(of, "none") {
					t.Fatalf("%s %s (%s): %d values, want %d:\n%v\n%v", operator, by, of, len(got), len(want), got, want)
				}
			}
		}
	}
}

// many is a cluster that has only logs.
type many logs

func (m many) logs() map[string]state.Log { return m }

func (many) Nodes() iter.Seq[*hardware.Node] { return slices.Values([]*hardware.Node{}) }

// BenchmarkObjects asks for an hour of requests by namespace, and joins what pods use now.
func BenchmarkObjects(b *testing.B) {
	h := handlerOf(newFleet(b, 1), func(c *promql.Config) { c.Objects, c.MaxSamples = clusterOf(150_000), promql.DefaultMaxSamples })
	end := time.Now().Unix()
	for name, query := range map[string]string{
		"sum":  `sum by (namespace) (kube_pod_container_resource_requests{resource="cpu"})`,
		"pods": `count(kube_pod_info * 1)`,
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				start := end - 3600
				if name == "pods" {
					start = end
				}
				w := get(h, "/api/v1/query_range", "query", query, "start", fmt.Sprint(start), "end", fmt.Sprint(end), "step", "15")
				if w.Code != http.StatusOK {
					b.Fatal(w.Body)
				}
			}
		})
	}
}
