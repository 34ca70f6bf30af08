package simulated

import (
	"encoding/json"
	"net/http"
	"net/url"
	"testing"
)

// wantWholePast checks that all kinds of data are complete at a second, in which the fleet had so many nodes.
func (c *churn) wantWholePast(second int64, nodes string) {
	c.t.Helper()
	for _, query := range []string{
		`count(node_memory_working_set_bytes)`, `count(node_memory_working_set_bytes * 1)`, `count(node_load1)`, `count(kube_node_info)`,
		`count(up{metrics_path="/metrics"})`,
	} {
		c.wantValue(query, second, nodes)
	}
	c.wantResponse(http.StatusOK, `"expected":`+nodes, "/api/v1/node", "start", c.at(second-30), "end", c.at(second), "partial", "deny")
}

func TestNodeIsNotMissingBeforeItsCreation(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		joining := c.join("node-4")
		c.advance(500)
		wantOnlyThePresentMissing := func() {
			t.Helper()
			c.wantWholePast(330, "3")
			c.wantValue(`node_memory_working_set_bytes{node="node-4"}`, 330, "")
			c.wantResponse(http.StatusOK, `"complete":true`, "/api/v1/node/node-4", "start", c.at(300), "end", c.at(330))
			c.wantResponse(http.StatusServiceUnavailable, "node-4", strictInstantPath, "query", "count(node_memory_working_set_bytes)", "time", c.at(470))
		}
		wantOnlyThePresentMissing()

		joining.failing(errDown)
		joining.start()
		c.advance(560)
		wantOnlyThePresentMissing()
	})
}

func TestReusedNameIsNotMissingBetweenItsNodes(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.terminate("node-1")
		c.remove("node-1")
		c.advance(800)
		c.wantWholePast(700, "2")
		ends := func() (all string) {
			for _, query := range []string{"node_load1", "count(node_load1)", "node_memory_working_set_bytes", "count(container_memory_working_set_bytes)"} {
				parameters := url.Values{"query": {query}, "start": {c.at(330)}, "end": {c.at(600)}, "step": {"15"}}
				data, _ := dataOf[json.RawMessage](c.all[0], strictRangePath, parameters)
				all += string(data) + "\n"
			}
			return all
		}
		before := ends()
		wantTheSameEnds := func() {
			if got := ends(); got != before {
				c.t.Errorf("at %d s, got\n%swant\n%s", c.second(), got, before)
			}
		}
		second := c.join("node-1")
		c.advance(810)
		wantTheSameEnds()
		c.wantWholePast(330, "3")
		c.wantWholePast(700, "2")

		second.enableSources()
		second.start()
		c.advance(1000)
		wantTheSameEnds()
		c.wantWholePast(700, "2")
		c.wantResponse(http.StatusOK, `"3"]]`, strictRangePath, "query", "count(node_memory_working_set_bytes)", "start", c.at(330), "end", c.at(960), "step", "30")
	})
}

// PromQL reads slots after the time of a query, or the newest values.
func TestNodeIsNotMissingJustBeforeItsCreation(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		queries := []string{
			`node_memory_working_set_bytes`, `count(node_memory_working_set_bytes)`,
			`container_network_receive_bytes_total`, `sum(rate(container_network_receive_bytes_total[2m]))`,
		}
		wantMissingOnlySinceCreation := func() {
			t.Helper()
			c.wantWholePast(402, "3")
			for _, query := range queries {
				c.wantResponse(http.StatusOK, "success", strictInstantPath, "query", query, "time", c.at(402))
				c.wantResponse(http.StatusServiceUnavailable, "node-4", strictInstantPath, "query", query)
			}
		}
		c.advance(403)
		joining := c.join("node-4")
		for _, second := range []int64{404, 410, 420} {
			c.advance(second)
			wantMissingOnlySinceCreation()
		}

		joining.failing(errDown)
		joining.start()
		c.advance(430)
		wantMissingOnlySinceCreation()

		joining.failing(nil)
		c.advance(470)
		c.powerOff("node-4")
		c.advance(600)
		wantMissingOnlySinceCreation()
	})
}
