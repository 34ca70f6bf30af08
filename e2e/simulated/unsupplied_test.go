package simulated

import (
	"net/http"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
)

func TestRulesAndQueriesNameWhatNothingSupplies(t *testing.T) {
	t.Parallel()
	const joined = `kube_pod_info * on (namespace) group_left () kube_namespace_annotations{annotation_page="true"}`
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "web-0")
		c.advance(300)
		c.wantRules(map[string]string{
			"KubePodCrashLooping":   "err inactive: scrape a kube-state-metrics",
			"ContainerCrashLooping": "ok inactive",
			"Probes":                "err inactive: /metrics/probes",
			"OtherJob":              "err inactive: Rollcall scrapes the metric with the job shop/web",
			"NodeJob":               "err inactive: nodes have the job node-exporter",
			"Gauge":                 "err inactive: no target has reported it",
			"Counter":               "ok inactive: a counter may appear only with its first event",
			"Alternative":           "ok inactive: no target has reported queue_length",
		})
		for text, why := range map[string]string{
			`sum(container_memory_working_set_bytes{name!=""})`: "this metric has no label name",
			`node_load1{job="node"}`:                            "nodes have the job node-exporter",
			`container_memory_rss{job="cadvisor"}`:              "has the job kubelet",
			`kube_node_status_allocatable_cpu_cores`:            "use kube_node_status_allocatable with the label resource",
			`kube_ingress_info`:                                 "scrape a kube-state-metrics",
			`node_hwmon_temp_celsius`:                           "scrape node_exporter",
			`http_requests_total{job="kubelet"}`:                "with the job shop/web",
		} {
			c.wantResponse(http.StatusOK, why, instantPath, "query", text)
			c.wantResponse(http.StatusServiceUnavailable, why, strictInstantPath, "query", text)
		}
		for _, text := range []string{`kube_pod_info{pod="none"}`, `queue_length`, `kube_pod_info > 1 or kube_ingress_info`} {
			c.wantResponse(http.StatusOK, `"result":[]`, strictInstantPath, "query", text)
		}

		const states = `kube_namespace_annotations{namespace="shop", annotation_page="true"} 1` + "\n" + `kube_pod_info{namespace="shop", pod="web-0"} 1` + "\n"
		exporter := c.deploy("node-2", trustedNamespace, "kube-state-metrics-0")
		exporter.serves(fixed(states))
		c.edit(exporter.pod, func(p *core.Pod) {
			p.Spec.Containers[0].Image = "kube-state-metrics:v2"
			p.Spec.Containers[0].Args = []string{"--metric-allowlist=kube_namespace_annotations,kube_pod_info"}
		})
		c.deployWorker("node-3", "shop", "queue-0")
		c.wait(4 * time.Minute)
		c.wantValue(`count(kube_pod_info{pod="web-0"})`, c.second()-30, "1")
		c.wantResponse(http.StatusOK, "kube-state-metrics has not reported it", instantPath, "query", "kube_service_info")
		c.wantRules(map[string]string{"KubePodCrashLooping": "ok firing", "ContainerCrashLooping": "ok inactive", "Gauge": "ok firing"})
	}, func(c *churn) {
		c.monitor(trustedNamespace, "states", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "honorLabels": true}]}`)
		c.addRules(trustedNamespace, ruleGroup{Name: "platform", Rules: []ruleSpec{
			{Alert: "KubePodCrashLooping", Expr: joined},
			{Alert: "Probes", Expr: `rate(prober_probe_total{result="failed"}[5m]) > 0`},
			{Alert: "OtherJob", Expr: `http_requests_total{job="kubelet"} > 0`},
			{Alert: "NodeJob", Expr: `node_load1{job="node"} > 0`},
			{Alert: "Gauge", Expr: `queue_length > 0`},
			{Alert: "Counter", Expr: `rate(errors_total[5m]) > 0`},
			{Alert: "Alternative", Expr: `queue_length > 0 or kube_pod_info > 1`},
		}})
		c.flags = append(c.flags, "--alert-builtin=true", "--alert-twins=stack")
	})
}

func TestLeftoverMonitorFailsNoStrictQuery(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", trustedNamespace, "operator-0")
		c.deploy("node-2", "shop", "web-0")
		c.advance(200)
		for _, text := range []string{"sum(http_requests_total)", "sum(errors_total)"} {
			c.wantResponse(http.StatusOK, "success", strictInstantPath, "query", text)
		}
	}, (*churn).addStack)
}
