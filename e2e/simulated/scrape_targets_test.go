package simulated

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// reportAfter is how long Kubernetes takes to report a node that is down.
const reportAfter = 50 * time.Second

// setReady sets the condition Ready of a Node at the API server.
func (f *fleet) setReady(name string, status core.ConditionStatus) {
	n := &core.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: f.nodes[name].uid, CreationTimestamp: metav1.Unix(f.nodes[name].created, 0)},
		Status:     core.NodeStatus{Conditions: []core.NodeCondition{{Type: core.NodeReady, Status: status, LastTransitionTime: metav1.Now()}}},
	}
	for _, api := range f.apis {
		api.Set(n.DeepCopy())
	}
}

// withQueues is like [withScraping] at 400 s. The namespace shop has a queue of 10 on node-1, and the namespace bank
// has another application on every node.
func withQueues(t *testing.T, test func(c *churn), prepare ...func(*churn)) {
	t.Helper()
	withScraping(t, func(c *churn) {
		c.monitor("bank", "daemon", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		for _, node := range []string{"node-1", "node-2", "node-3"} {
			c.deploy(node, "bank", "daemon-"+node)
		}
		c.deployQueue("node-1", "a")
		c.advance(400)
		test(c)
	}, prepare...)
}

func (c *churn) deployQueue(node, name string) *application {
	a := c.deploy(node, "shop", name)
	a.serves(func(time.Duration) string { return "queue 10\n" })
	return a
}

// wantQueue checks the present sum of the queues below /strict, by each kind of selector.
func (c *churn) wantQueue(want string) {
	c.t.Helper()
	for _, query := range []string{`sum(queue)`, `sum(queue{namespace="shop"})`, `sum(queue{job="shop/web"} * 1)`} {
		c.wantValue(query, c.second(), want)
	}
}

func (c *churn) wantRefusal(part, query string, second int64) {
	c.t.Helper()
	c.wantResponse(http.StatusServiceUnavailable, part, strictInstantPath, "query", query, "time", c.at(second))
}

// wantRange checks the status of a range query below /strict, from 200 s until now.
func (c *churn) wantRange(status int, query string) {
	c.t.Helper()
	c.wantResponse(status, "", strictRangePath, "query", query, "start", c.at(200), "end", c.at(c.second()), "step", "15")
}

func TestNodesWithoutTheApplicationDoNotMatter(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		poll := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); c.wait(10 * time.Second) {
				c.wantQueue("10")
			}
		}
		c.powerOff("node-2")
		poll(reportAfter)
		c.wantRefusal("bank/daemon-node-2", `sum(http_requests_total)`, c.second())
		c.setReady("node-2", core.ConditionUnknown)
		poll(30 * time.Second)

		joining := c.join("node-4")
		c.deploy("node-4", "bank", "daemon-node-4")
		poll(time.Minute)
		c.wantRefusal("bank/daemon-node-4", `sum(http_requests_total)`, c.second())
		joining.start()
		poll(30 * time.Second)

		c.terminate("node-3")
		poll(20 * time.Second)
		c.nodes["node-3"].restart(true)
		c.remove("node-2")
		poll(time.Minute)
		c.wantRange(http.StatusOK, `sum(rate(queue[2m]))`)
		c.wantRange(http.StatusServiceUnavailable, `sum(http_requests_total)`)
	})
}

func TestTargetsAreDownWithTheirNode(t *testing.T) {
	t.Parallel()
	rules := filepath.Join(t.TempDir(), "rules.yaml")
	const text = `groups: [{name: app, interval: 30s, rules: [
		{alert: Down, expr: 'up{namespace="shop"} == 0', for: 1m}, {alert: Long, expr: "sum(queue) > 15"}, {alert: Gone, expr: 'absent(queue{pod="b"})'}]}]`
	if err := os.WriteFile(rules, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	withQueues(t, func(c *churn) {
		wantFiring := func(name, want string) {
			t.Helper()
			c.wantValue(`count(ALERTS{alertstate="firing", alertname="`+name+`"})`, c.second(), want)
		}
		c.deployQueue("node-2", "b")
		c.advance(520)
		c.wantQueue("20")

		c.powerOff("node-2")
		c.advance(610) // Only the agent may be down.
		c.wantRefusal("shop/b of job shop/web on node node-2", `sum(queue)`, 610)
		c.wantValue(`sum(queue{pod="a"})`, 610, "10")
		wantFiring("Down", "")
		wantFiring("Long", "1")

		c.setReady("node-2", core.ConditionUnknown)
		c.wait(2 * time.Second)
		c.wantQueue("10")
		c.wantValue(`up{pod="b"}`, c.second(), "0")
		c.wantValue(`sum(up{namespace="shop"})`, c.second(), "1")
		c.advance(800)
		wantFiring("Down", "1")
		wantFiring("Gone", "1")
		wantFiring("Long", "")

		c.remove("node-2")
		c.wait(repairWithin)
		c.restartAggregators()
		c.wait(repairWithin)
		c.wantValue(`up{pod="b"}`, 700, "0")
		c.wantValue(`up{pod="b"}`, 580, "0") // Kubernetes reported the node later.
		c.wantValue(`up{pod="b"}`, c.second(), "")
		c.wantValue(`count(count_over_time(queue[2m]))`, 720, "1") // The window begins before that report.
		c.wantQueue("10")

		c.join("node-2") // Another machine gets the name, and has no agent yet.
		c.deployQueue("node-2", "c")
		c.wait(time.Minute)
		c.wantRefusal("shop/c", `up{namespace="shop"}`, c.second())
	}, func(c *churn) { c.flags = append(c.flags, "--alert-rules="+rules, "--alert-builtin=false") })
}

func TestRateReportsTheScrapeThatWentWithItsNode(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		c.monitor("cart", "often", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": "15s"}]}`)
		c.deploy("node-2", "cart", "a")
		c.advance(520)
		c.powerOff("node-2")
		c.advance(570)
		c.setReady("node-2", core.ConditionUnknown)
		c.advance(580)
		c.wantResponse(http.StatusOK, "may have lost its last scrape", strictInstantPath, "query", `sum(rate(http_requests_total{namespace="cart"}[2m]))`)
	})
}

func TestTargetIsDownUntilItsPodIsDeleted(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		early := c.deployQueue("node-2", "b")
		c.advance(520)
		c.powerOff("node-2")
		c.advance(550)
		c.undeploy(early)
		c.advance(570)
		c.setReady("node-2", core.ConditionUnknown)
		c.advance(580)
		c.wantValue(`up{pod="b"}`, 545, "0")
		c.wantValue(`up{pod="b"}`, 555, "")
	})
}

func TestTargetIsMissingUntilItsNewAgentHasScrapedIt(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		joining := c.joinListed("node-4")
		c.deployQueue("node-4", "b")
		c.advance(460)
		joining.start()
		c.advance(462) // The agent has its list, and is about to scrape.
		c.wantRefusal("shop/b", `sum(queue)`, 462)
		c.advance(466)
		c.wantQueue("20")
	})
}

func TestFirstScrapeIsDueFromThePodsStart(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		c.monitor("bar", "slow", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": "1m"}]}`)
		c.deploy("node-2", "bar", "new")
		c.advance(415)
		c.terminate("node-2")
		c.advance(500)
		c.nodes["node-2"].restart(true)
		c.advance(700)
		c.wantRefusal("bar/new", `up{namespace="bar"}`, 473)
	})
}

func TestTargetsWithoutAnAgentAreReported(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		c.join("windows")
		c.expected.set("windows", false)
		unscraped := c.deployQueue("windows", "b")
		c.advance(420)
		c.wantQueue("10") // No scrape is due yet.
		c.advance(500)
		c.wantRefusal("shop/b of job shop/web on node windows", `sum(queue)`, 500)
		c.wantValue(`count(http_requests_total)`, 500, "3")
		c.wantValue(`sum(queue{namespace="bank"})`, 500, "")

		c.all[0].close()
		c.all[0].start()
		c.advance(520)
		for second := int64(500); second < 520; second += 3 {
			c.wantRefusal("shop/b", `sum(queue)`, second)
		}
		c.undeploy(unscraped)
		c.advance(550)
		c.restartAggregators()
		c.wait(repairWithin)
		c.wantQueue("10")
		c.wantRefusal("no agent was scraping", `sum(queue)`, 490)
	})
}

func TestTargetsWithoutTheirSecretAreReported(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		c.monitor("shop", "web", `{"podMetricsEndpoints": [{"port": "http", "authorization": {"credentials": {"name": "token", "key": "value"}}}]}`)
		c.advance(410)
		c.wantRefusal("no such Secret", `sum(queue)`, 405)
		c.wantValue(`sum(queue)`, 395, "10")
		c.wantValue(`count(http_requests_total)`, 410, "3")
	})
}
