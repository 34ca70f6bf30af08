package simulated

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	viewer "github.com/rollcall-metrics/rollcall/e2e/harness/dashboard"
)

// at formats the time so many seconds after the fleet began.
func (c *churn) at(second int64) string { return fmt.Sprint(c.epoch + second) }

// wantValue checks the result of an instant query below /strict. want is empty for no series.
func (c *churn) wantValue(query string, second int64, want string) {
	c.t.Helper()
	part := `"result":[]`
	if want != "" {
		part = fmt.Sprintf(`,"%s"]`, want)
	}
	c.wantResponse(http.StatusOK, part, strictInstantPath, "query", query, "time", c.at(second))
}

// wantGraphs checks that the Dashboard shows a node and its pod in a slot.
func (c *churn) wantGraphs(node string, second int64) {
	c.t.Helper()
	client, err := viewer.Within(c.all[0])
	if err != nil {
		c.t.Fatal(err)
	}
	pod := fmt.Sprintf("web-%s-%d", node, c.epoch+1)
	pods, err := client.Pods(c.t.Context(), "shop", []string{pod}, viewer.Memory)
	if _, ok := pods[pod].At(c.epoch + second); err != nil || !ok {
		c.t.Errorf("at %d s, the graph of %s is %v: %v", c.second(), pod, pods, err)
	}
	graph, _, err := client.Node(c.t.Context(), node, viewer.Memory)
	if _, ok := graph.At(c.epoch + second); err != nil || !ok {
		c.t.Errorf("at %d s, the graph of %s is %v: %v", c.second(), node, graph, err)
	}
}

func TestSeriesOfADepartedNode(t *testing.T) {
	t.Parallel()
	const (
		up     = `up{node="node-2",metrics_path="/metrics"}`
		pods   = `container_memory_working_set_bytes{node="node-2",namespace="shop",container="app"}`
		pushed = `count(` + pods + `)`
		pulled = `count(` + pods + ` * 1)`
	)
	withChurn(t, 4, 1, func(c *churn) {
		c.advance(297) // The last slot of node-2 ends at 300.
		c.powerOff("node-2")
		c.advance(400)
		c.wantValue(up, 290, "1")
		c.wantValue(up, 390, "0")
		c.wantValue(pushed, 240, "1")
		c.wantResponse(http.StatusServiceUnavailable, "node-2: dead", strictInstantPath, "query", pushed, "time", c.at(310))
		c.wantGraphs("node-2", 285)

		c.remove("node-2")
		c.advance(450)
		c.restartAggregators()
		c.wait(2 * time.Second)
		for _, query := range []string{pushed, pulled} {
			c.wantValue(query, 299, "1")
			c.wantValue(query, 300, "")
			c.wantValue(query, 390, "")
		}
		c.wantValue(up, 299, "1")
		c.wantValue(up, 390, "0")
		c.wantValue(up, 420, "")
		c.wantValue(`count(count_over_time(`+pods+`[2m]))`, 310, "1")
		c.wantResponse(http.StatusOK, `"node-2"`, "/strict/api/v1/label/node/values", "start", c.at(0), "end", c.at(450))
		c.wantResponse(http.StatusOK, `"node-2"`, "/strict/api/v1/label/node/values", "match[]", "up", "start", c.at(0), "end", c.at(450))
		c.wantResponse(http.StatusOK, `["node-1","node-3","node-4"]`, "/strict/api/v1/label/node/values", "match[]", "up", "start", c.at(420), "end", c.at(450))
		c.wantGraphs("node-2", 285)
	})
}

// The zeros of up show when a node was down. They outlast the Node, and a new one of its name adds none.
func TestUpOfADeletedNodeStays(t *testing.T) {
	t.Parallel()
	const up = `up{node="node-2",metrics_path="/metrics"}`
	withChurn(t, 4, 1, func(c *churn) {
		check := func() {
			t.Helper()
			c.wantValue(up, 290, "1")
			c.wantValue(up, 390, "0")
			c.wantValue(up, 890, "0")
			c.wantValue(up, 930, "")
			c.wantValue(up, 1100, "")
			c.wantResponse(http.StatusOK, `"node-2"`, "/api/v1/label/node/values", "match[]", "up", "start", c.at(800), "end", c.at(850))
		}
		c.advance(297)
		c.powerOff("node-2")
		c.advance(900)
		c.remove("node-2")
		c.advance(1200)
		check()
		c.restartAggregators()
		c.wait(2 * time.Second)
		check()
		c.join("node-2").start()
		c.advance(1500)
		check()
		c.wantValue(up, 1450, "1")
	})
}

func TestUpAroundADeletion(t *testing.T) {
	t.Parallel()
	const up = `up{node="node-2",metrics_path="/metrics"}`
	for name, test := range map[string]func(*churn){
		"the holders are down": func(c *churn) {
			c.powerOff("node-2")
			c.advance(1000)
			c.remove("node-2")
			c.advance(1100)
			c.powerOff(c.holders("node-2")...)
			c.advance(1130)
			c.wantValue(up, 800, "0")
		},
		"the Node is registered again while the agent samples": func(c *churn) {
			c.remove("node-2")
			c.advance(498)
			c.nodes["node-2"].created = time.Now().Unix()
			c.expected.set("node-2", true)
			c.advance(800)
			for second := int64(390); second < 540; second += 5 {
				c.wantValue(up, second, "1")
			}
		},
		"the node had a long interval": func(c *churn) {
			c.nodes["node-2"].every = time.Minute
			c.nodes["node-2"].restart(true)
			c.advance(720)
			c.powerOff("node-2")
			c.advance(1400)
			c.remove("node-2")
			c.advance(1800)
			c.wantValue(up, 885, "1")
			c.wantValue(up, 990, "0")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withChurn(t, 5, 1, func(c *churn) {
				c.advance(400)
				test(c)
			})
		})
	}
}

func TestExpiredSamplesAreNoOutage(t *testing.T) {
	t.Parallel()
	const up = `up{node="node-2",metrics_path="/metrics"}`
	withChurn(t, 3, 1, func(c *churn) {
		for _, n := range c.nodes {
			n.retention = 30 * time.Minute
			n.restart(true)
		}
		c.advance(2000)
		c.powerOff("node-2")
		c.advance(2200)
		c.remove("node-2")
		for now := int64(2600); now < 3700; now += 110 {
			c.advance(now)
			for window := 100; window < 2000; window += 150 {
				c.wantValue(fmt.Sprintf("min_over_time(%s[%ds])", up, window), 1990, "1")
			}
			c.wantValue(up, 2190, "0")
		}
		c.wantValue(up, 300, "")
	})
}

func TestUpEndsWithTheNodeAlthoughItsAgentRuns(t *testing.T) {
	t.Parallel()
	const up = `up{node="node-2",metrics_path="/metrics"}`
	withSources(t, "", func(c *churn) {
		c.nodes["node-2"].failing(errors.New("connection refused"))
		c.advance(600)
		c.remove("node-2")
		c.advance(1200)
		c.wantValue(`min_over_time(`+up+`[15m])`, 1190, "0")
		c.wantValue(`count_over_time(`+up+`[9m])`, 1190, "")
	})
}

func TestNewCapacityLeavesThePast(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.nodes["node-2"].cores = 2 * nodeCores
		c.expected.set("node-2", true)
		c.advance(430)
		c.wantValue(`machine_cpu_cores{node="node-2"}`, 200, fmt.Sprint(nodeCores))
		c.wantValue(`machine_cpu_cores{node="node-2"}`, 425, fmt.Sprint(2*nodeCores))

		c.destroy("node-2")
		c.advance(500)
		c.cores = 2 * nodeCores
		c.join("node-2").start()
		c.advance(700)
		c.nodes["node-2"].cores = nodeCores
		c.expected.set("node-2", true)
		c.advance(730)
		c.wantValue(`machine_cpu_cores{node="node-2"}`, 600, fmt.Sprint(2*nodeCores))
	})
}

func TestPromQLReportsLostHistory(t *testing.T) {
	t.Parallel()
	const sum = `sum(container_memory_working_set_bytes)`
	withChurn(t, 3, 1, func(c *churn) {
		c.advance(400)
		past := []string{"query", sum, "start", c.at(120), "end", c.at(240), "step", "60"}
		c.wantResponse(http.StatusOK, "values", strictRangePath, past...) // It is cached now.
		c.destroy("node-1")
		c.wait(time.Minute)
		const warning = "samples of 1 of 3 nodes are lost, and are not in the result (node-1 from "
		c.wantResponse(http.StatusOK, warning, "/api/v1/query_range", past...)
		c.wantResponse(http.StatusServiceUnavailable, warning, strictRangePath, past...)
		c.wantResponse(http.StatusOK, warning, strictInstantPath, "query", sum, "time", c.at(240))
		c.wantValue(`up{node="node-1"}`, 240, "")
	}, func(c *churn) { c.flags = []string{"--copies=0"} })
}

// The node reads no source, so the series of its cores are approximated.
func TestReusedNameKeepsItsCores(t *testing.T) {
	t.Parallel()
	withSources(t, "node-1", func(c *churn) {
		c.destroy("node-1")
		c.advance(450)
		c.cores = 2
		c.join("node-1").start()
		c.advance(700)
		for _, query := range []string{`machine_cpu_cores{node="node-1"}`, `count(node_cpu_seconds_total{node="node-1",mode="idle"} * 1)`} {
			c.wantValue(query, 300, fmt.Sprint(nodeCores))
		}
		c.wantValue(`machine_cpu_cores{node="node-1"}`, 650, "2")
		c.wantValue(`count(node_cpu_seconds_total{node="node-1",mode="idle"} * 1)`, 650, "2")
		for _, second := range []int64{300, 650} {
			c.wantValue(busyCores, second, "4.5")
		}
	})
}
