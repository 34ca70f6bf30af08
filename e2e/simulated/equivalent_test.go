package simulated

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	prommodel "github.com/prometheus/common/model"
)

// Adding 0 keeps nodes from computing the sum. The StatefulSet's pod has samples on two nodes for a while.
func TestSumsOfTheStackEqualTheEngines(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "web-bbbbbbbb-x7k2p")
		c.deploy("node-2", "shop", "web-bbbbbbbb-zr4mn")
		c.deploy("node-2", "bank", "api-cccccccc-x7k2p")
		c.deploy("node-3", "shop", "db-0")
		c.advance(400)
		c.deploy("node-1", "shop", "db-0")
		c.advance(600)
		c.powerOff("node-3")
		c.advance(900)
		graph := func(text string) string {
			params := url.Values{"query": {text}, "start": {c.at(200)}, "end": {c.at(860)}, "step": {"30"}}
			data, warnings := dataOf[struct{ Result prommodel.Matrix }](c.all[0], "/api/v1/query_range", params)
			if len(data.Result) == 0 {
				t.Errorf("%s is empty", text)
			}
			var points []string
			for _, series := range data.Result {
				for _, p := range series.Values {
					points = append(points, fmt.Sprintf("%v %v %.6g", series.Metric, p.Timestamp.Time().Sub(time.Unix(c.epoch, 0)), float64(p.Value)))
				}
			}
			return fmt.Sprint(points, warnings)
		}
		for _, operand := range []string{
			`max by (cluster, namespace, pod, container) (container_memory_working_set_bytes{container!=""})`,
			`max by (namespace, pod, container) (container_memory_working_set_bytes)`,
			`max by (cluster, namespace, pod, container) (node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m)`,
			`8 * rate(container_cpu_usage_seconds_total[4m])`,
		} {
			if got, want := graph("sum by (namespace) ("+operand+")"), graph("sum by (namespace) ("+operand+" + 0)"); got != want {
				t.Errorf("the sum of %s is\n%s\nwant\n%s", operand, got, want)
			}
		}
	})
}
