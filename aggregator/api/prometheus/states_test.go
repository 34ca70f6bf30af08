package prometheus

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func deployed(node, deployment, phase string) *state.Object {
	return &state.Object{
		Labels: state.Labels{{"app", deployment}},
		Owners: []state.Owner{{Kind: state.KindReplicaSet, Name: deployment + "-abc"}, {Kind: state.KindDeployment, Name: deployment}},
		Pod: &state.Pod{Node: node, Phase: phase, Spec: &state.PodSpec{
			HostNetwork: deployment == "proxy", Containers: []state.Container{{Name: "app", Resources: state.Resources{Requests: amounts(1, 1e9), Limits: amounts(2, 2e9)}}},
		}},
	}
}

// rolledOut returns the pods of newFleet(t, 2). On each node, pod 0 is deleted, pod 1 is pending at
// first and then finishes, pod 2 changes its owner, pod 3 uses the host's network, and pod 4 is unknown.
func rolledOut(t *testing.T, extend ...func(*model.Sample)) *recordedFleet {
	all, now := logs{}, time.Now().Unix()
	for n := 1; n <= 2; n++ {
		node := fmt.Sprint("node-", n)
		ref := func(p int) state.Ref { return podRef([]string{"shop", "batch"}[p%2], fmt.Sprintf("pod-%d-%d", n, p)) }
		at := func(ago int64, deployment, phase string) state.Version {
			return state.Version{At: now - ago, Object: deployed(node, deployment, phase)}
		}
		all.add(node, ref(0), at(3000, "web", "Running"), state.Version{At: now - 604})
		all.add("", ref(1), state.Version{At: now - 1300, Object: deployed("", "report", "Pending")}, state.Version{At: now - 1201})
		all.add(node, ref(1), at(1201, "report", "Running"), at(300, "report", "Succeeded"))
		all.add(node, ref(2), at(3000, "web", "Running"), at(900, "cart", "Running"))
		all.add(node, ref(3), at(3000, "proxy", "Running"))
	}
	return &recordedFleet{Fleet: newFleet(t, 2, extend...), logs: all}
}

func TestStates(t *testing.T) { still(t, testStates) }

func testStates(t *testing.T) {
	h := handlerOf(rolledOut(t))
	for text, want := range map[string]string{
		`count(kube_pod_info)`:                                                                    `"6"]`,
		`count(kube_pod_info offset 605s)`:                                                        `"8"]`,
		`count(kube_pod_info offset 604s + 0)`:                                                    `"6"]`,
		`count(last_over_time(kube_pod_labels{namespace="batch"}[14d]))`:                          `"4"]`,
		`sum(kube_pod_status_phase{phase="Pending"} offset 1250s)`:                                `"2"]`,
		`changes(kube_pod_status_phase{pod="pod-1-1", phase="Running"}[1h])`:                      `"2"]`,
		`count_over_time(kube_pod_owner{pod="pod-1-1"}[1h])`:                                      `"88"]`,
		`sum(kube_pod_container_resource_requests{namespace="batch", resource="cpu"})`:            `"4"]`,
		`namespace_cpu:kube_pod_container_resource_requests:sum{namespace="batch"}`:               `"2"]`,
		`count(container_spec_memory_limit_bytes)`:                                                `"4"]`,
		`count(max_over_time(kube_replicaset_owner{owner_name="web", namespace="shop"}[1d]) > 0)`: `"1"]`,
	} {
		if w := get(h, "/api/v1/query", "query", text); !strings.Contains(w.Body.String(), want) || strings.Contains(w.Body.String(), "warnings") {
			t.Errorf("%s: %d %s, want %s", text, w.Code, w.Body, want)
		}
	}
	if w := lastHour(handlerOf(rolledOut(t), func(c *promql.Config) { c.MaxSamples = 1000 }), "count by (pod) (kube_pod_info)"); !strings.Contains(w.Body.String(), "the result has more than 1000 values") || w.Code != http.StatusUnprocessableEntity {
		t.Errorf("beyond the limit: %d %.300s", w.Code, w.Body)
	}
	now := time.Now().Unix()
	for ago, want := range map[int64]int{603: 6, 605: 8} {
		if got := dataOf[[]string](t, get(h, "/api/v1/label/pod/values", "match[]", "kube_pod_info", "start", fmt.Sprint(now-ago))); len(got) != want {
			t.Errorf("pods of the last %d s: %v, want %d", ago, got, want)
		}
	}
	if body := get(h, "/federate", "match[]", "kube_pod_info").Body.String(); strings.Count(body, "kube_pod_info{") != 6 {
		t.Errorf("/federate, want 6 pods:\n%s", body)
	}
}

// A pod that is created again has another UID, but cAdvisor's series continue.
func TestRecreatedPod(t *testing.T) {
	still(t, func(t *testing.T) {
		all, ref, now := logs{}, podRef("shop", "db-0"), time.Now().Unix()
		o := deployed("node-1", "db", "Running")
		all.add("node-1", ref, state.Version{At: now - 600, Object: o}, state.Version{At: now - 300})
		ref.UID = "second"
		all.add("node-1", ref, state.Version{At: now - 200, Object: o})
		c := catalogueClient{t, handlerOf(&recordedFleet{Fleet: &fakeFleet{}, logs: all})}
		for name, want := range map[string]int{"kube_pod_info": 2, "container_spec_cpu_quota": 1, "container_spec_memory_limit_bytes": 1} {
			if got := c.instant("max_over_time("+name+"[1h])", now); len(got) != want {
				t.Errorf("%s: %v, want %d series", name, got, want)
			}
		}
	})
}

func TestUnwatchedKind(t *testing.T) { still(t, testUnwatchedKind) }

func testUnwatchedKind(t *testing.T) {
	f := rolledOut(t)
	f.lacks = []state.Kind{state.KindDeployment, state.KindReplicaSet}
	some, none := handlerOf(f), handlerOf(f.Fleet)
	for _, c := range []struct {
		h     http.Handler
		query string
		warns bool
	}{
		{some, `kube_deployment_spec_replicas`, true},
		{some, `sum(kube_deployment_spec_replicas)`, true},
		{some, `kube_replicaset_owner`, false},
		{some, `{namespace="shop"}`, false},
		{none, `kube_pod_owner`, true},
		{none, `container_spec_cpu_quota`, true},
		{none, `sum(container_memory_working_set_bytes * on (namespace, pod) group_left (workload) ` + relabel + `)`, true},
		{none, `kube_pod_info`, false},
		{none, `{namespace="shop"}`, false},
	} {
		body := get(c.h, "/api/v1/query", "query", c.query).Body.String()
		if strings.Contains(body, errUnwatched.Error()) != c.warns || strings.Contains(body, `"result":[]`) != c.warns {
			t.Errorf("%s: %.500s", c.query, body)
		}
		if w := get(c.h, "/strict/api/v1/query", "query", c.query); (w.Code == http.StatusServiceUnavailable) != c.warns {
			t.Errorf("%s below /strict: %d %.500s", c.query, w.Code, w.Body)
		}
	}
}

const relabel = "namespace_workload_pod:kube_pod_owner:relabel"

// The nodes' sums by workload equal those of the engine, which "+ 0" forces to compute them.
func TestSumsByWorkload(t *testing.T) { still(t, testSumsByWorkload) }

func testSumsByWorkload(t *testing.T) {
	f := rolledOut(t)
	delete(f.logs, "") // The test data has samples from before a pod was scheduled.
	h, end := handlerOf(f), time.Now().Unix()
	const (
		cpu    = "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate"
		memory = `container_memory_working_set_bytes{job="kubelet", cluster="", container!="", image!=""}`
		owner  = " * on (cluster, namespace, pod) group_left (workload, workload_type) " + relabel
		remote = ` * on (cluster, namespace, pod) group_left () topk by (cluster, namespace, pod) (1, max by (cluster, namespace, pod) (kube_pod_info{host_network="false"}))`
	)
	for _, c := range []struct {
		aggregation, operand string
		onNodes              bool
	}{
		{"sum by (workload, workload_type)", cpu + `{cluster="", namespace="shop"}` + owner + `{cluster="", namespace="shop", workload_type=~"deployment"}`, true},
		{"sum by (pod)", cpu + owner + `{workload="web"}`, true},
		{"avg by (workload)", cpu + owner, true},
		{"sum by (namespace, workload)", memory + owner, true},
		{"sum by (namespace, workload)", memory + owner + `{workload!="web"}`, true},
		{"max by (workload, container, node)", memory + owner + `{pod=~"pod-1.*"}`, true},
		{"count by (workload_type, job)", memory + owner, true},
		{"sum", "container_memory_working_set_bytes" + owner, true},
		{"sum by (workload, node)", "max by (cluster, namespace, pod, container) (" + memory + ")" + owner, true},
		{"sum by (workload, workload_type)", "sum by (namespace, pod) (" + memory + ") * on (namespace, pod) group_left (workload) " + relabel, true},
		{"sum by (workload)", memory + " offset 5m" + owner + " offset 5m", true},
		{"sum by (workload)", `(8 * rate(container_network_receive_bytes_total{node="node-2"}[4m]))` + remote + owner + `{workload_type=~"deployment|job"}`, true},
		{"sum by (workload)", `(8 * rate(container_network_receive_bytes_total{node="node-2"}[4m]))` + remote + owner, false},
		{"max by (workload, container, pod)", "avg_over_time(" + memory + "[10m])" + owner, false},
		{"avg by (workload)", "avg_over_time(" + memory + "[10m])" + owner, false},
		{"count by (workload)", "avg_over_time(" + memory + "[10m])" + owner, false},
		{"sum by (workload)", memory + " offset 5m" + owner, false},
		{"max by (workload)", "sum by (namespace, pod) (" + memory + ")" + owner, false},
		{"sum without (pod)", memory + owner, false},
	} {
		run := func(format string) map[string]float64 {
			return values(t, get(h, "/api/v1/query_range", "query", fmt.Sprintf(format, c.aggregation, c.operand), "start", fmt.Sprint(end-1800), "end", fmt.Sprint(end), "step", "37"))
		}
		want := run("%s ((%s) + 0)")
		f.joins.Store(0)
		for range 2 { // The second result comes partly from the cache.
			got := run("%s (%s)")
			if len(want) == 0 || len(got) != len(want) || (f.joins.Load() > 0) != c.onNodes {
				t.Errorf("%s (%s): %d values from %d joins, want %d values", c.aggregation, c.operand, len(got), f.joins.Load(), len(want))
			}
			for key, v := range want {
				if g, ok := got[key]; !ok || math.Abs(g-v) > 1e-8*v {
					t.Errorf("%s (%s), %s: %v, want %v", c.aggregation, c.operand, key, g, v)
					break
				}
			}
		}
	}
}

// The queries of KRR and of the VPA recommender find all pods of a CronJob that has run for a day.
func TestRecommenders(t *testing.T) { still(t, testRecommenders) }

func testRecommenders(t *testing.T) {
	const pods = 90
	all, reply, now := logs{}, query.Reply{Node: "node-1"}, time.Now().Unix()
	for i := range int64(pods) {
		block, ref := model.BlockOf(now)-(pods-i)*model.BlockSeconds, podRef("batch", fmt.Sprint("report-", i))
		o := deployed(reply.Node, "report", "Running")
		o.Owners = []state.Owner{{Kind: state.KindJob, Name: ref.Name}, {Kind: state.KindCronJob, Name: "report"}}
		o.Pod.Containers = []state.ContainerStatus{{Name: "app", Last: &state.Termination{Reason: state.OOMKilled}}}
		all.add(reply.Node, ref, state.Version{At: block, Object: o}, state.Version{At: block + 300})
		b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: ref.Namespace, Name: ref.Name, UID: ref.UID}, Block: block, Resolution: resolution})
		for slot := block; slot < block+300; slot += 15 {
			s := model.Sample{Name: "app", Start: block}
			s.Set(model.Measured, uint64(slot))
			s.Set(model.CPUTotal, uint64(slot-block)*1e9)
			s.Set(model.WorkingSet, 1e8)
			if err := b.Append(slot, []model.Sample{s}); err != nil {
				t.Fatal(err)
			}
		}
		reply.Chunks = append(reply.Chunks, b.AppendChunk(nil))
	}
	f := &recordedFleet{Fleet: &fakeFleet{replies: []query.Reply{reply}}, logs: all}
	// A value at each step of two weeks would take 29 MB.
	h := handlerOf(f, func(c *promql.Config) { c.Memory = budget.NewMemory(1<<30, 16<<20) })
	type result struct {
		Result []struct {
			Metric labels.Labels
			Values [][2]any
		}
	}
	const of, by = `namespace="batch", pod=~"report-.*", container="app"`, " by (container, pod, job)"
	for _, text := range []string{
		`kube_job_owner{owner_name="report", owner_kind="CronJob", namespace="batch"}[14d]`,
		`last_over_time(kube_pod_owner{owner_name=~"report-.*", owner_kind="Job", namespace="batch"}[14d])`,
		`quantile_over_time(0.95, max(rate(container_cpu_usage_seconds_total{` + of + `}[75s]))` + by + `[14d:75s])`,
		`count_over_time(max(container_memory_working_set_bytes{` + of + `})` + by + `[14d:75s])`,
		`max_over_time(max(max(kube_pod_container_resource_limits{resource="memory", ` + of + `})` + by + ` * on (pod, container, job) group_left (reason) ` +
			`max(kube_pod_container_status_last_terminated_reason{reason="OOMKilled", ` + of + `}) by (pod, container, job, reason))` + by + `[14d:75s])`,
		`kube_pod_labels[8d]`,
	} {
		got := dataOf[result](t, get(h, "/api/v1/query", "query", text)).Result
		if len(got) != pods || strings.HasSuffix(text, "]") && len(got[0].Values) != 2 {
			t.Errorf("%s: %d series, want %d: %.200v", text, len(got), pods, got)
		}
	}
	const rate = `rate(container_cpu_usage_seconds_total{job="kubelet", pod=~".+", container!="POD", container!=""}[1h])`
	if got := dataOf[result](t, get(h, "/api/v1/query_range", "query", rate, "start", fmt.Sprint(now-8*86400), "end", fmt.Sprint(now), "step", "1h")).Result; len(got) != pods {
		t.Errorf("%s: %d series, want %d", rate, len(got), pods)
	}
	// An offset keeps a subquery from being shortened.
	c, sum := catalogueClient{t, handlerOf(f)}, `sum_over_time(sum(rate(container_cpu_usage_seconds_total[20m]))[3d:75s]%s)`
	c.equal(sum, c.instant(fmt.Sprintf(sum, ""), now), c.instant(fmt.Sprintf(sum, " offset 1ms"), now))
}
