package simulated

import (
	"fmt"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
)

func TestMachineWithTheJobOfTheNodes(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.advance(200)
		c.wantRules(map[string]string{"Loaded": "ok inactive: ", "Gone": "err inactive: scrape node_exporter"})
		instance, fail := c.addMachine("node-exporter")
		c.advance(600)
		for query, want := range map[string]string{
			`sum(node_load1)`:                                              "12",
			`sum(node_load1{job="node-exporter"})`:                         "12",
			`avg(node_load1{job="node-exporter"})`:                         "3",
			`count(node_load1{job="node-exporter"} * 1)`:                   "4",
			`up{job="node-exporter"}`:                                      "1",
			`node_load1{job="node-exporter", instance="` + instance + `"}`: "6",
			`ALERTS{alertname=~"Node.*", node=""}`:                         "",
			`:node_memory_MemAvailable_bytes:sum unless sum(node_memory_MemAvailable_bytes{node!=""})`: "",
			`count(instance:node_load1_per_cpu:ratio) == bool count(machine_cpu_cores)`:                "1",
		} {
			c.wantValue(query, 590, want)
		}
		c.wantValue(`node_load1 > 1000`, 590, "")
		c.wantRules(map[string]string{"Loaded": "ok firing: ", "Gone": "ok inactive: up of the job node-exporter covers only other machines"})

		fail()
		c.advance(1600)
		c.wantValue(`count(ALERTS{alertname="ScrapeTargetDown", job="node-exporter"})`, 1590, "1")
	}, readLoads, evaluating(t, `{alert: Loaded, expr: 'node_load1{job="node-exporter"} > 5'}, {alert: Gone, expr: 'absent(up{job="node-exporter"})'}`))
}

func TestKeptNodeExporterAddsWhatRollcallLacks(t *testing.T) {
	t.Parallel()
	const rules = `{alert: Hot, expr: 'node_hwmon_temp_celsius > 75'}, {alert: HotInJob, expr: 'node_hwmon_temp_celsius{job="node-exporter"} > 75'},
		{alert: Pool, expr: 'node_zfs_zpool_state > 0'}, {alert: Either, expr: 'node_zfs_zpool_state > 0 or node_load1 > 1'},
		{alert: Evictions, expr: 'node_collector_evictions_total > 0'}`
	withScraping(t, func(c *churn) {
		c.advance(200)
		const lacking = "err inactive: scrape node_exporter"
		c.wantRules(map[string]string{"Hot": lacking, "HotInJob": lacking, "Pool": lacking, "Either": "ok firing: node_zfs_zpool_state"})
		c.wantRules(map[string]string{"Evictions": "err inactive: needs node_collector_evictions_total (no target has reported it"})

		exporter := c.deploy("node-1", trustedNamespace, "exporter")
		exporter.serves(func(time.Duration) string { return "node_load1 2\nnode_hwmon_temp_celsius 95\n" })
		c.edit(exporter.pod, func(pod *core.Pod) { pod.Spec.Containers[0].Image = "prometheus/node-exporter:v1" })
		c.monitor(trustedNamespace, "exporter", `{"podMetricsEndpoints": [{"port": "http", "relabelings": [{"targetLabel": "job", "replacement": "node-exporter"}]}]}`)
		c.advance(500)
		c.wantValue(`sum(node_load1)`, 490, "6")
		c.wantValue(`(node_hwmon_temp_celsius > 75) and on (instance) node_load1`, 490, "95")
		c.wantValue(`count(node_load1{job="node-exporter"})`, 490, "3")
		c.wantRules(map[string]string{"Hot": "ok firing: ", "HotInJob": "ok firing: ", "Pool": "err inactive: needs node_zfs_zpool_state (no target has reported it"})
		c.wantValue(`count(rollcall_rules_not_evaluated)`, 490, "")
	}, readLoads, evaluating(t, rules))
}

func TestKeptNodeExporterHasTheLabelsOfItsNode(t *testing.T) {
	t.Parallel()
	const (
		endpoint = `{"port": "http", "relabelings": [{"targetLabel": "job", "replacement": "node-exporter"}]}`
		spec     = `{%s "podMetricsEndpoints": [` + endpoint + `]}`
	)
	withScraping(t, func(c *churn) {
		exporter := c.deploy("node-1", trustedNamespace, "exporter")
		exporter.serves(fixed("node_reboot_required 1\ngo_goroutines 7\n"))
		c.edit(exporter.pod, func(pod *core.Pod) { pod.Spec.Containers[0].Image = "prometheus/node-exporter:v1" })
		c.monitor(trustedNamespace, "exporter", fmt.Sprintf(spec, ""))
		c.deploy("node-2", "shop", "web-0").serves(fixed("go_goroutines 3\n"))
		c.advance(300)
		c.wantValue(`node_reboot_required and node_load1`, 290, "1")
		c.wantValue(`node_reboot_required unless node_load1`, 290, "")
		c.wantValue(`up{job="node-exporter", kubernetes_node="node-1"}`, 290, "1")
		c.wantValue(`sum(go_goroutines)`, 290, "3")
		if got, _ := c.queryAs("shop", `node_reboot_required`, 290); len(got) > 0 {
			t.Errorf("a tenant reads %v", got)
		}

		c.log("its monitor is refused")
		c.monitor(trustedNamespace, "exporter", fmt.Sprintf(spec, `"scrapeClass": "default",`))
		c.advance(400)
		c.wantRefusal("refuses the PodMonitor", `node_reboot_required`, 400)
		c.wantValue(`sum(go_goroutines{namespace="shop"})`, 400, "3")
	}, readLoads)
}
