package simulated

import (
	"errors"
	"net/http"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// withFailingKubelet runs a test with one node, whose agent reads some sources but cannot read the summary.
func withFailingKubelet(t *testing.T, sources []labelled.Source, test func(c *churn, n *node)) {
	withChurn(t, 0, 1, func(c *churn) { test(c, c.nodes["node-1"]) }, func(c *churn) {
		n := c.join("node-1")
		for _, name := range sources {
			n.sources = append(n.sources, source{n, name})
		}
		n.failing(errors.New("connection refused"))
		n.start()
	})
}

// The node's kubelet fails until second 400, so that time has series but no samples. A new register
// has no record of the sources that the previous agent read.
func TestUnreachableSeriesOfAnEarlierAgentAreReported(t *testing.T) {
	t.Parallel()
	withFailingKubelet(t, []labelled.Source{labelled.Proc}, func(c *churn, n *node) {
		const load = `sum(node_load1)`
		c.advance(400)
		n.failing(nil)
		n.restart(true)
		c.advance(500)
		for _, a := range c.all {
			a.kill()
		}
		c.register = sharedstate.Memory{}
		for _, a := range c.all {
			a.start()
		}
		c.advance(600)
		c.wantValue(load, 330, "2")

		n.kill()
		c.wantResponse(http.StatusOK, "proc on node node-1", instantPath, "query", load, "time", c.at(330))
		c.wantResponse(http.StatusServiceUnavailable, "proc on node node-1", strictInstantPath, "query", load, "time", c.at(330))
	})
}

// An agent reads cadvisor only while the aggregators are down, so the register has that source as off.
func TestUnreachableSeriesOfAnUnseenAgentAreReported(t *testing.T) {
	t.Parallel()
	withFailingKubelet(t, []labelled.Source{labelled.Proc}, func(c *churn, n *node) {
		const periods = `count(container_cpu_cfs_periods_total)`
		c.run(n, "shop/web/web", "app")
		c.advance(150)
		for _, a := range c.all {
			a.close()
		}
		n.enableSources()
		n.restart(true)
		c.advance(900)
		n.failing(nil)
		n.restart(true)
		for _, a := range c.all {
			a.start()
		}
		c.advance(1100)
		c.wantValue(periods, 690, "1")

		n.kill()
		c.wantResponse(http.StatusServiceUnavailable, "cadvisor on node node-1", strictInstantPath, "query", periods, "time", c.at(690))
	})
}

// The pod runs only while the summary fails, so the pod index lacks it.
func TestNamespaceFindsSeriesOfAPodWithoutSamples(t *testing.T) {
	t.Parallel()
	withFailingKubelet(t, []labelled.Source{labelled.Cadvisor}, func(c *churn, n *node) {
		c.advance(300)
		containers := c.run(n, "shop/web/web", "app")
		c.advance(760)
		containers[0].end()
		c.forget("shop/web")
		c.advance(900)
		n.failing(nil)
		c.advance(1100)
		c.wantValue(`count(container_cpu_cfs_periods_total{namespace="shop"})`, 690, "1")
		c.wantValue(`count(container_cpu_cfs_periods_total{namespace=~"sho.+"})`, 690, "1")
	})
}

func TestDisabledSourceIsReportedBeforeTheFirstSample(t *testing.T) {
	t.Parallel()
	withFailingKubelet(t, []labelled.Source{labelled.Proc}, func(c *churn, n *node) {
		const periods = `count(container_cpu_cfs_periods_total)`
		c.advance(900)
		n.failing(nil)
		c.advance(1100)
		c.wantValue(`sum(node_load1)`, 500, "2")
		c.wantResponse(http.StatusServiceUnavailable, "set the Helm value sources.kubeletMetrics", strictInstantPath, "query", periods, "time", c.at(500))
	})
}

// The node leaves without a copy. It has lost no series of cadvisor, which was off.
func TestLostSeriesDoNotFailTheApproximationOfAnotherSource(t *testing.T) {
	t.Parallel()
	withFailingKubelet(t, []labelled.Source{labelled.Proc}, func(c *churn, n *node) {
		c.advance(400)
		n.failing(nil)
		c.advance(600)
		c.join("node-2").start()
		c.destroy(n.name)
		c.advance(900)
		c.wantResponse(http.StatusServiceUnavailable, "proc on node node-1", strictInstantPath, "query", `sum(node_load1)`, "time", c.at(420))
		c.wantValue(`sum(container_memory_cache)`, 420, "")
	})
}

// A reading's period begins with its interval, so the first one of cadvisor begins 46 s before the agent.
func TestTimeBeforeANewAgentIsNotReported(t *testing.T) {
	t.Parallel()
	withChurn(t, 0, 1, func(c *churn) {
		c.advance(466)
		n := c.join("node-2")
		n.enableSources()
		n.start()
		c.advance(700)
		c.wantValue(`count(node_load1)`, 464, "1")
		c.wantValue(`count(node_load1)`, 510, "2")

		c.destroy(n.name)
		c.advance(900)
		c.wantValue(`count(node_load1)`, 464, "1")
	}, func(c *churn) {
		c.flags = []string{"--copies=0"}
		n := c.join("node-1")
		n.enableSources()
		n.start()
	})
}

// The container runs without a Pod and without samples, so neither the pod locations nor a copy lists its namespace.
func TestNamespaceFindsSeriesOfADepartedNodeWithoutSamples(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		n := c.join("node-4")
		n.enableSources()
		n.failing(errors.New("connection refused"))
		n.start()
		containers := c.run(n, "batch/job/job", "app")
		c.advance(500)
		c.forget("batch/job")
		c.advance(1300)
		containers[0].end()
		n.failing(nil)
		c.advance(1500)
		c.terminate(n.name)
		c.remove(n.name)
		c.advance(1700)
		c.wantValue(`count(container_cpu_cfs_periods_total{namespace="batch"})`, 1200, "1")
	})
}
