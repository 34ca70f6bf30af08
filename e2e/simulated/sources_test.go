package simulated

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A source is a source of labelled series that agrees with a node's stand-in kubelet.
type source struct {
	node *node
	name labelled.Source
}

// Spec implements [collect.Source].
func (s source) Spec() collect.Spec {
	if s.name == labelled.Proc {
		return collect.Spec{Name: s.name, Interval: resolution, Phase: 4 * time.Second, Target: labels.FromStrings("job", "node-exporter", "kubernetes_node", s.node.name)}
	}
	return collect.Spec{Name: s.name, Interval: time.Minute, Phase: 20 * time.Second, Target: labels.FromStrings("job", "kubelet", "metrics_path", "/metrics/cadvisor")}
}

// Read implements [collect.Source]. Each container is throttled in 80 % of its periods.
func (s source) Read(_ context.Context, out *collect.Samples) error {
	k := s.node.standIn
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := s.node.sourceError.Load(); err != nil {
		return *err
	}
	for _, e := range k.entities {
		age := out.Time().Sub(time.Unix(e.born, 0)).Seconds()
		switch {
		case e.gone:
		case e.pod.Name == "":
			// The kernel's counters are older than the kubelet's.
			uptime, busy := 100_000+age, float64(e.cpu)/1e9/nodeCores
			for core := range nodeCores {
				for mode, share := range map[string]float64{"user": busy / 2, "system": busy / 2, "idle": 1 - busy} {
					out.Add("node_cpu_seconds_total", share*uptime, "cpu", fmt.Sprint(core), "mode", mode)
				}
			}
			out.Add("node_load1", 2)
		default:
			own := []string{"namespace", e.pod.Namespace, "pod", e.pod.Name, "container", e.name, "image", "unknown"}
			out.Add("container_cpu_cfs_periods_total", 10*age, own...)
			out.Add("container_cpu_cfs_throttled_periods_total", 8*age, own...)
		}
	}
	return nil
}

// withSources runs a test at second 400 of a fleet with three nodes and two copies. Each node has a pod
// in shop and one in vault. The agent of the node named without reads no source.
func withSources(t *testing.T, without string, test func(c *churn), prepare ...func(*churn)) {
	withChurn(t, 0, 1, func(c *churn) {
		for _, name := range c.expected.Nodes() {
			c.run(c.nodes[name], "shop/web-"+name+"/web-"+name, "app")
			c.run(c.nodes[name], "vault/secret-"+name+"/secret-"+name, "app")
		}
		c.advance(400)
		test(c)
	}, func(c *churn) {
		for _, p := range prepare {
			p(c)
		}
		for _, name := range []string{"node-1", "node-2", "node-3"} {
			n := c.join(name)
			if name != without {
				n.enableSources()
			}
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			n.start()
		}
	})
}

// enableSources lets the node's agent read proc and cadvisor, from its next start on.
func (n *node) enableSources() {
	n.sources = []collect.Source{source{n, labelled.Proc}, source{n, labelled.Cadvisor}}
}

const (
	// throttledRate is 8 for each container.
	throttledRate = `round(sum(rate(container_cpu_cfs_throttled_periods_total[3m])), 0.01)`
	// busyCores is 1.5 for each node.
	busyCores = `round(sum(rate(node_cpu_seconds_total{mode!="idle"}[2m])), 0.01)`
)

// wantSeries checks results at second 330, which the nodes or the aggregator compute.
func (c *churn) wantSeries() {
	c.t.Helper()
	const second = 330
	c.wantValue(throttledRate, second, "48")
	c.wantValue(busyCores, second, "4.5")
	c.wantValue(`container_cpu_cfs_throttled_periods_total{pod="web-node-1"} / container_cpu_cfs_periods_total`, second, "0.8")
	c.wantValue(`count(node_cpu_seconds_total{mode="system"} * 1)`, second, fmt.Sprint(3*nodeCores))
}

func TestLabelledSeriesOutlivePodsAgentsAndNodes(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		const periods = `count(container_cpu_cfs_periods_total)`
		c.wantSeries()

		c.nodes["node-1"].entities[1].end()
		c.forget("shop/web-node-1")
		c.advance(540)
		c.wantValue(periods, 530, "5")
		c.restartAggregators()
		c.wait(5 * time.Second)
		c.wantSeries()

		for _, name := range c.expected.Nodes() {
			c.update(name)
			c.wait(2 * time.Second)
		}
		c.wantSeries()
		c.wait(3 * time.Minute)
		for second := int64(540); second < c.second()-slotSeconds; second += 2 * slotSeconds {
			c.wantValue(periods, second, "5")
			c.wantValue(busyCores, second, "4.5")
		}

		c.destroy("node-1")
		c.wait(repairWithin)
		c.wantSeries()
		c.restartAggregators()
		c.wait(5 * time.Second)
		c.wantSeries()
		c.wantValue(periods, c.second()-slotSeconds, "4")
	})
}

func TestSourceThatFailsOrIsOff(t *testing.T) {
	t.Parallel()
	withSources(t, "node-3", func(c *churn) {
		reports := func(query string, second int64, part string) {
			c.t.Helper()
			c.wantResponse(http.StatusOK, part, instantPath, "query", query, "time", c.at(second))
			c.wantResponse(http.StatusServiceUnavailable, part, strictInstantPath, "query", query, "time", c.at(second))
		}
		reports(throttledRate, 330, "node-3")
		reports(throttledRate, 330, "cadvisor")
		reports(`node_load1`, 330, "node-3")
		c.wantResponse(http.StatusOK, `,"32"]`, instantPath, "query", throttledRate, "time", c.at(330))

		const load = `sum(node_load1{node!="node-3"})`
		c.nodes["node-2"].sourceError.Store(new(errors.New("permission denied")))
		c.advance(600)
		c.nodes["node-2"].sourceError.Store(nil)
		c.advance(800)
		reports(load, 550, "node-2")
		reports(load, 550, "permission denied")
		reports(`sum(container_cpu_cfs_periods_total{pod="web-node-2"})`, 590, "permission denied")
		reports(busyCores, 550, "node-2") // No approximation hides the failure.
		c.wantValue(load, 330, "4")
		c.wantValue(load, 780, "4")
	})
}

func TestTenantsSeeOnlyTheirLabelledSeries(t *testing.T) {
	t.Parallel()
	withSources(t, "node-3", func(c *churn) {
		c.destroy("node-1") // Its series come from a copy.
		c.wait(repairWithin)
		for _, q := range []struct{ path, param, expr, want string }{
			{instantPath, "query", `container_cpu_cfs_periods_total`, "web-node-1"},
			{instantPath, "query", `sum by (pod) (rate(container_cpu_cfs_periods_total[3m]))`, "web-node-2"},
			{instantPath, "query", throttledRate, `,"16"]`},
			{instantPath, "query", `{__name__=~"node_(cpu|load).+|container_cpu_cfs_.+",job!=""}`, "web-node-1"},
			{instantPath, "query", `container_cpu_cfs_periods_total{namespace!="shop"}`, `"result":[]`},
			{instantPath, "query", `sum(node_load1)`, `"result":[]`},
			{instantPath, "query", busyCores, `"result":[]`},
			{"/api/v1/series", "match[]", `container_cpu_cfs_periods_total`, "web-node-1"},
			{"/api/v1/label/pod/values", "match[]", `container_cpu_cfs_periods_total`, "web-node-2"},
		} {
			form := url.Values{q.param: {q.expr}, "time": {c.at(330)}, "start": {c.at(200)}, "end": {c.at(330)}}
			w, ctx := httptest.NewRecorder(), query.WithCaller(c.t.Context(), query.NewCaller(shopOnly{}))
			c.all[0].ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, q.path+"?"+form.Encode(), nil))
			body := w.Body.String()
			if !strings.Contains(body, q.want) {
				c.t.Errorf("%s lacks %s: %s", q.expr, q.want, body)
			}
			for _, hidden := range []string{"vault", "secret", `"node_`, "node-3"} {
				if strings.Contains(body, hidden) {
					c.t.Errorf("%s shows %s: %s", q.expr, hidden, body)
				}
			}
		}
	})
}

// The CPU of node-3 is approximated until its agent gets sources, and again after it has lost them.
func TestMixedFleetCountsNothingTwice(t *testing.T) {
	t.Parallel()
	withSources(t, "node-3", func(c *churn) {
		n := c.nodes["node-3"]
		n.enableSources()
		n.restart(true)
		c.advance(700)
		n.sources = nil
		n.restart(true)
		c.advance(960)

		for second := int64(330); second <= 930; second += slotSeconds {
			c.wantValue(`count(node_cpu_seconds_total{mode="idle"})`, second, fmt.Sprint(3*nodeCores))
			c.wantValue(`count(node_cpu_seconds_total{mode="idle"} * 1)`, second, fmt.Sprint(3*nodeCores))
			// A rate extrapolates a mode that begins or ends in its window.
			c.wantValue(`abs(`+busyCores+` - 4.5) < bool 0.25`, second, "1")
		}
		const system = `count(node_cpu_seconds_total{mode="system"})` // The approximation lacks this mode.
		c.wantValue(system, 600, fmt.Sprint(3*nodeCores))
		c.wantValue(busyCores, 600, "4.5")
		for _, second := range []int64{330, 930} {
			c.wantValue(busyCores, second, "4.5")
			c.wantResponse(http.StatusServiceUnavailable, "proc on node node-3", strictInstantPath, "query", system, "time", c.at(second))
		}
		// One query spans both switches.
		c.wantResponse(http.StatusOK, `,"0"]`, strictInstantPath, "time", c.at(930), "query",
			`max_over_time(abs(count(node_cpu_seconds_total{mode="idle"}) - `+fmt.Sprint(3*nodeCores)+`)[10m:15s])`)
	})
}

// The agent reads cadvisor at second 620, and is cut off soon after.
func TestCopyHasTheLastReading(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		const periods = `sum(container_cpu_cfs_periods_total{pod="web-node-1"})`
		c.advance(625)
		c.partition([][]string{{"node-2", "node-3"}, {"node-1"}}, true)
		c.advance(700)
		newest := 10 * (c.epoch + 620 - c.nodes["node-1"].entities[1].born)
		c.wantValue(periods, 621, fmt.Sprint(newest))
	})
}

// No later reading can arrive, so the copy is all that there is.
func TestCopyOfADepartedNodeIsComplete(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.advance(665)
		c.destroy("node-1")
		c.advance(1050)
		c.wantValue(`count(container_cpu_cfs_periods_total{pod="web-node-1"})`, 645, "1")
	})
}

// No copy has the series, and the samples remain from which they could be approximated.
func TestLostSeriesAreNotSilentlyApproximated(t *testing.T) {
	t.Parallel()
	withChurn(t, 0, 1, func(c *churn) {
		c.advance(400)
		n := c.nodes["node-1"]
		n.kill()
		if err := n.disk.RemoveAll("series"); err != nil {
			t.Fatal(err)
		}
		n.start()
		for range 4 {
			c.wait(10 * time.Second)
			c.wantResponse(http.StatusServiceUnavailable, "the source was on", strictInstantPath, "query", busyCores, "time", c.at(390))
		}
	}, func(c *churn) {
		n := c.join("node-1")
		n.enableSources()
		n.start()
	})
}
