package simulated

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// byWorkload returns the query for the sum of an expression over the pods of a workload.
func byWorkload(expr, workload string) string {
	const owners = `* on (namespace, pod) group_left (workload) namespace_workload_pod:kube_pod_owner:relabel`
	return fmt.Sprintf(`sum by (workload) (%s %s{workload=%q})`, expr, owners, workload)
}

const appMemory = `container_memory_working_set_bytes{container="app"}`

func TestJoinWithAnAgentThatCannotEvaluate(t *testing.T) {
	t.Parallel()
	withStory(t, roster.CanEvaluate, func(c *churn) {
		c.wantStory()
		c.restartAggregators()
		c.wait(5 * time.Second)
		c.wantValue(byWorkload(appMemory, "web"), 200, fmt.Sprint(usual.memory))
	})
}

func TestJoinReportsAnAgentThatCannotRecord(t *testing.T) {
	t.Parallel()
	withStory(t, roster.CanRecord|roster.CanEvaluate, func(c *churn) {
		c.restartAggregators()
		c.wait(5 * time.Second)
		c.wantValue(byWorkload(appMemory, "web"), 200, fmt.Sprint(usual.memory))
		c.loseClusterLog()
		c.wantResponse(http.StatusServiceUnavailable, "its agent is too old", strictInstantPath, "query", byWorkload(appMemory, "web"), "time", c.at(200))
	})
}

// The new agent has not received the changes that the aggregator's request builds on.
func TestJoinRightAfterAnAgentRestarts(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		c.launch("node-2", ownedBy("second", "ReplicaSet", "web-2"), "256Mi")
		c.advance(540)
		c.update("node-2")
		for range 5 {
			c.wait(time.Second)
			c.wantValue(byWorkload(appMemory, "web"), 525, fmt.Sprint(2*usual.memory))
		}
	})
}

func TestJoinReportsUnwatchedTime(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		for _, a := range c.all {
			a.close()
		}
		c.advance(600)
		for _, a := range c.all {
			a.start()
		}
		c.advance(720)
		query := byWorkload(appMemory, "web")
		c.wantResponse(http.StatusServiceUnavailable, "no aggregator watched", strictInstantPath, "query", query, "time", c.at(540))
		c.wantValue(query, 400, fmt.Sprint(usual.memory))
		c.wantValue(query, 690, fmt.Sprint(usual.memory))
	})
}

// Each container has 10 periods per second. The pod runs for about 300 s on each node.
func TestJoinCountsAPodBeforeItMoved(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		first := c.launch("node-1", ownedBy("db-0", "StatefulSet", "db"), "64Mi")
		c.advance(700)
		first.end()
		c.forget("shop/db-0")
		c.advance(705)
		moved := ownedBy("db-0", "StatefulSet", "db")
		moved.UID = "moved"
		c.launch("node-2", moved, "64Mi")
		c.advance(1020)

		const periods = `increase(container_cpu_cfs_periods_total{pod="db-0"}[10m])`
		for expr, second := range map[string]int64{
			periods: 990,
			`increase(container_cpu_cfs_periods_total{pod="db-0"}[2m])`:           750,
			`count_over_time(container_memory_working_set_bytes{pod="db-0"}[1h])`: 990,
			`count_over_time(container_memory_working_set_bytes{pod="db-0"}[2m])`: 750,
		} {
			c.wantValue(byWorkload(expr, "db")+` == bool on () sum(`+expr+`)`, second, "1")
		}
		c.wantValue(`round(`+byWorkload(periods, "db")+`, 2000)`, 990, "6000")
	})
}
