package reach_test

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
)

const (
	memory = "container_memory_working_set_bytes"
	// named has no series in any scope.
	named = memory + `{name!=""}`
	trust = "alerts.trustedNamespaces"
)

// verdict returns "works", "warns" or "stops", and the message.
func verdict(r reach.Report) (word, message string) {
	switch {
	case r.Decisive:
		_, message = reach.Describe(r.Lacks)
		return "stops", message
	case len(r.Lacks) > 0:
		return "warns", r.Warning()
	}
	return "works", ""
}

type example struct{ expr, want, part string }

func checkAll(t *testing.T, scope reach.Scope, examples []example) {
	t.Helper()
	for _, e := range examples {
		got, message := verdict(reach.Check(t.Context(), e.expr, scope))
		if got != e.want || !strings.Contains(message, e.part) {
			t.Errorf("%s %s: %s\nwant that it %s, with %q", e.expr, got, message, e.want, e.part)
		}
	}
}

func TestLabels(t *testing.T) {
	checkAll(t, reach.Scope{}, []example{
		{memory + `{namespace="shop",name!=""} > 1`, "stops", named + ` (this metric has no label name; use container!="")`},
		{`container_network_receive_bytes_total{name=~"k8s_.*"}`, "stops", `use pod!=""`},
		{`{__name__=~"container_memory_.*",name!=""}`, "stops", "no label name"},
		{memory + `{pod_name="a"}`, "stops", "use pod)"},
		{memory + `{id=~".+",container!=""}`, "stops", `{id=~".+"} (only the node's`},
		{`container_oom_events_total{id=~"/kubepods.*"}`, "stops", "only the node's"},
		{memory + `{id=~".+"}`, "warns", "without per-container series of"},
		{`container_cpu_cfs_periods_total{image=~"nginx.*"}`, "stops", "kube_pod_container_info"},
		{`absent(up{service="cart"} == 1)`, "stops", "only for kubelets"},
		{`kube_pod_info{cluster="prod"}`, "stops", "no label cluster"},
		{`kube_pod_info{label_app="a"}`, "stops", "no label label_app"},
		{`kube_pod_info or up{job="etcd"}`, "stops", reach.WhyNoJob},
		{memory + `{image!="",name!="POD",id!="/",cluster=~".*",zone=""}`, "works", ""},
		{memory + `{id="/"} + container_oom_events_total{id="/"}`, "works", ""},
		{`kube_pod_labels{label_app="a"}`, "works", ""},
		{`ALERTS{team="a",id=~".+"}`, "works", ""},
		{`node_cpu_seconds_total{mode="iowait",cpu="3"}`, "works", ""},
		{`kubelet_pleg_relist_duration_seconds_bucket{le="1"}`, "works", ""},
		{`absent(rollcall_rules_failing{namespace="rollcall"})`, "stops", "no label namespace"},
		{`rollcall_sink_failing{sink="sql",pod=""} + rollcall_history_lost_seconds{node="a"}`, "works", ""},
		{`rollcall_notifications_failing{receiver=~"slack.*"}`, "works", ""},
		{`absent(instance:node_num_cpu:sum{cluster="prod"})`, "stops", "no label cluster"},
		{`unknown{name!=""}`, "works", ""},
		{`vector(1)`, "works", ""},
	})
}

func TestOperators(t *testing.T) {
	const large = memory + " > 1e9"
	checkAll(t, reach.Scope{}, []example{
		{`topk(3, -max_over_time(rate(` + named + `[5m])[1h:]))`, "stops", ""},
		{large + ` and ` + named, "stops", ""},
		{large + ` or ` + named, "warns", "evaluated without " + named},
		{named + ` or ` + named, "stops", ""},
		{large + ` or absent_over_time(` + named + `[5m])`, "stops", ""},
		{`absent(` + memory + ` or ` + named + `)`, "warns", ""},
		{`(sum(` + named + `) or vector(0)) == 0`, "stops", ""},
		{`(` + named + ` or kube_pod_info * 0) == 0`, "stops", ""},
		{memory + ` > scalar(count(` + named + `) or vector(0))`, "stops", ""},
		{`(count(up{service="cart"}) or vector(0)) < on () kube_deployment_spec_replicas{deployment="cart"}`, "stops", ""},
		{`sum(` + memory + `) + (sum(` + named + `) or vector(0)) > 1e9`, "warns", ""},
		{memory + ` > scalar(sum(` + named + `) or vector(1e9))`, "warns", ""},
		{large + ` unless on () (count(` + named + `) or vector(0)) > 0`, "warns", ""},
		{large + ` and on () (absent(` + named + `) or ` + named + ` == 0)`, "warns", ""},
		{`kube_pod_status_ready{condition="true"} == 1 unless on (pod) ` + named, "stops", ""},
		{`kube_pod_status_ready{condition="false"} == 1 unless on (pod) ` + named, "warns", ""},
		{`kube_pod_status_ready{condition="true"} == 0 unless on (pod) ` + named, "warns", ""},
		{`kube_pod_info{namespace="shop",pod=~"cart.*"} unless on (pod) ` + named, "stops", ""},
		{memory + ` > scalar(` + named + `)`, "stops", ""},
		{large + ` or ` + memory + ` != scalar(` + named + `)`, "stops", ""},
		{named + ` unless ` + large, "stops", ""},
		{large + ` unless ` + named, "warns", ""},
		{large + ` and on () absent(` + named + `)`, "warns", ""},
		{large + ` unless on () absent(` + named + `)`, "stops", ""},
		{`kube_job_failed > 0 unless on () ` + named, "warns", ""},
		{large + ` unless on () up{service="a"} == 0`, "warns", ""},
		{large + ` unless on () up{service="a"} == 1`, "stops", ""},
		{`kube_pod_labels{label_app="cart"} unless on (pod) ` + named, "stops", ""},
		{`kube_pod_labels{label_team=""} unless on (pod) ` + named, "warns", ""},
		{large + ` or (count(` + named + `) or vector(0)) == 0`, "stops", ""},
		{large + ` or 100 * (sum(` + named + `) or vector(0)) / sum(` + memory + `) > 5`, "warns", ""},
		{large + ` or (sum(` + named + `) or vector(0)) > 5 * 1024`, "warns", ""},
		{large + ` or (sum(` + named + `) or vector(0)) > -1`, "stops", ""},
		{large + ` unless on () 0 < sum(` + named + ` or vector(0))`, "warns", ""},
		{large + ` or 2 > (count(` + named + `) or vector(0))`, "stops", ""},
		{large + ` or 3 - (count(` + named + `) or vector(0)) > 0`, "stops", ""},
		{large + ` or (count(` + named + `) or vector(0)) > 5`, "warns", ""},
		{large + ` and on () (count(` + named + `) or vector(0)) == 0`, "stops", ""},
		{large + ` and on () (count(` + named + `) or vector(0)) > 0`, "stops", ""},
		{large + ` unless on () (count(` + named + `) or vector(0)) == 0`, "stops", ""},
		{`kube_pod_info unless on (pod) ` + named, "stops", ""},
		{`kube_pod_status_phase{phase="Running"} == 1 unless on (pod) ` + named, "stops", ""},
		{`count(kube_pod_info) > 0 and absent(` + named + `)`, "stops", ""},
	})
}

func TestUntrustedNamespace(t *testing.T) {
	const exception = ` unless on (namespace) kube_namespace_labels{namespace="bank", label_maintenance="true"}`
	checkAll(t, reach.Scope{Namespace: "shop"}, []example{
		{`(kube_deployment_spec_replicas - kube_deployment_status_replicas_available) > 0` + exception, "warns", trust},
		{`kube_pod_container_info{image=~".*:latest"}` + exception, "warns", trust},
		{memory + `{id=~".+"}`, "stops", "only the node's series has the label id"},
		{`absent(up{job="kubelet"} == 1)`, "stops", "the rule needs up (the rules of the namespace shop see only its own series; add it to " + trust},
		{`kube_node_info`, "stops", trust},
		{`node_load1`, "stops", trust},
		{`machine_cpu_cores`, "stops", trust},
		{`instance:node_num_cpu:sum`, "stops", trust},
		{`kube_namespace_created`, "works", ""},
		{`rollcall_rules_failing`, "stops", trust},
		{`container_memory_cache{id="/"}`, "stops", trust},
		{`kube_pod_info{namespace=~"bank|web"}`, "stops", trust},
		{`ALERTS{namespace!="shop"}`, "stops", trust},
		{`kube_job_failed unless on () kube_node_spec_unschedulable == 1`, "warns", trust},
		{`kube_pod_info{namespace=~"bank|shop"} + kubelet_volume_stats_used_bytes + ALERTS + ` + memory, "works", ""},
	})
}

func TestServedNamespaces(t *testing.T) {
	checkAll(t, reach.Scope{Served: []string{"shop"}}, []example{
		{`absent(kube_pod_info{namespace="bank"})`, "stops", "--namespaces"},
		{`kube_pod_info{namespace!=""} + up`, "works", ""},
	})
	const noCart = `absent(kube_pod_info{pod=~"cart.*"})`
	checkAll(t, reach.Scope{Namespace: "bank", Served: []string{"shop"}}, []example{{noCart, "stops", "--namespaces"}})
	checkAll(t, reach.Scope{Namespace: "shop", Served: []string{"shop"}}, []example{{noCart, "works", ""}})
}

func TestRecordingRules(t *testing.T) {
	records := recording.NewSet([]recording.Rule{
		{Name: "a:named", Expr: "sum(" + named + ")"},
		{Name: "a:chain", Expr: "a:named * 2"},
		{Name: "a:mixed", Expr: named, Labels: map[string]string{"kind": "named"}},
		{Name: "a:mixed", Expr: memory, Labels: map[string]string{"kind": "all"}},
		{Name: "a:nodes", Expr: "count(up)"},
		{Name: "a:cycle", Expr: "a:cycle"},
		{Name: "a:share", Expr: "sum by (namespace) (" + memory + ") / scalar(sum(machine_memory_bytes))"},
		{Name: "a:total", Expr: "sum(" + memory + ")"},
		{Name: "a:limit", Expr: "vector(1)"},
		{Name: "a:own", Expr: memory, Namespace: "shop"},
	})
	checkAll(t, reach.Scope{Recordings: records}, []example{
		{`absent(a:chain)`, "stops", named},
		{`a:mixed`, "warns", named},
		{`a:mixed{kind="other"}`, "stops", "other values"},
		{`a:mixed{kind="all",pod="a"} + a:nodes + a:cycle`, "works", ""},
	})
	checkAll(t, reach.Scope{Namespace: "shop", Recordings: records}, []example{
		{`a:nodes`, "stops", "alerts.trustedNamespaces"},
		{`a:total`, "stops", "keep or set that label"},
		{`a:share > scalar(a:limit)`, "works", ""},
		{`a:own{namespace="bank"}`, "stops", trust},
		{`a:own + a:mixed{kind="all"}`, "works", ""},
	})
}

func TestRecordedLabels(t *testing.T) {
	records := recording.NewSet([]recording.Rule{
		{Name: "a:sum", Expr: "sum by (cluster, namespace) (" + memory + ")"},
		{Name: "a:without", Expr: "max without (pod) (rate(" + memory + "[5m]))"},
		{Name: "a:top", Expr: "topk(3, " + memory + ")"},
		{Name: "a:team", Expr: "a:sum", Labels: map[string]string{"team": "web"}},
		{Name: "a:chain", Expr: "a:sum or a:team * 2"},
		{Name: "a:replaced", Expr: `label_replace(a:sum, "stage", "$1", "namespace", "(.*)")`},
		{Name: "a:joined", Expr: memory + " * on (pod) group_left (label_app) kube_pod_labels"},
		{Name: "a:filtered", Expr: memory + " and on (pod) kube_pod_labels"},
		{Name: "a:values", Expr: `count_values("size", a:sum)`},
		{Name: "a:named", Expr: named},
	})
	const why = "no such label"
	checkAll(t, reach.Scope{Recordings: records}, []example{
		{`absent(a:sum{cluster="prod",namespace="shop"})`, "stops", `a:sum{cluster="prod"} (`},
		{`a:sum{pod=~"cart.*"}`, "stops", why},
		{`a:without{pod!=""}`, "stops", why},
		{`a:chain{team="bank"}`, "stops", why},
		{`a:filtered{label_app="cart"}`, "stops", why},
		{`a:sum{` + strings.Repeat(`namespace!="",`, 100) + `pod="a"}`, "works", ""}, // The search gives up.
		{`a:named{pod="a"}`, "stops", named},
		{`a:sum{namespace="shop",pod!="a"} + a:without{container="a"} + a:top{pod="a"}`, "works", ""},
		{`a:chain{team="web",namespace="shop"} + a:replaced{stage="a",namespace="a"}`, "works", ""},
		{`a:joined{label_app="cart"} + a:values{size="1"}`, "works", ""},
	})
}

func TestIdentity(t *testing.T) {
	const port, identity = "without a port", "identify a container"
	checkAll(t, reach.Scope{}, []example{
		{`node_load1{instance=~".*:9100"} > 4`, "stops", port},
		{`node_load1{instance="10.0.0.1:9100"} > 4`, "stops", port},
		{`absent(up{job="kubelet",instance=~"(a:10250|b:10255)"})`, "stops", port},
		{`node_load1{instance!="db:9100"} > 4`, "warns", port},
		{`node_load1{instance=~"(?:db)(:9100)?"} + up{instance=~"a|b:1"} + up{instance=~"[^:]+"}`, "works", ""},
		{`ALERTS{instance="a:1",instance!="b:1"}`, "works", ""},
		{`absent({job="cart"})`, "stops", reach.WhyNoJob},
		{`{alertname="A",team="a"} or {namespace="shop"}`, "works", ""},
		{memory + `{image!~".*redis.*"} > 1`, "warns", `without the filter image!~".*redis.*"`},
		{memory + `{image!~".*pause.*",name!~"k8s_POD.*"} + kube_pod_container_info{image!="a"}`, "works", ""},
		{`sum by (instance, name) (` + memory + `) > 1`, "stops", identity},
		{`sum by (image) (` + memory + `) > 1`, "stops", identity},
		{`sum by (pod, name) (` + memory + `) + sum without (name) (` + memory + `)`, "works", ""},
		{`sum by (image) (` + memory + ` * on (pod) group_left (image) kube_pod_container_info)`, "works", ""},
		{`kube_pod_info unless on (namespace, pod) up`, "stops", "only for kubelets"},
		{`node_load1 > 4 and on (instance, pod) up == 1`, "works", ""},
		{`sum by (node, id) (` + memory + `{id="/"}) > 1`, "works", ""},
		{`sum by (id) (` + memory + `{id="/"} or ` + memory + `{container!=""}) > 1`, "stops", identity},
		{`up == 0 and on (pod) kube_pod_info`, "stops", "only for kubelets"},
		{`kube_pod_info and on (pod) (kube_pod_info unless on (node) up == 1)`, "works", ""},
	})
}
