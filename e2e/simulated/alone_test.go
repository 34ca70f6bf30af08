package simulated

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// restartAlone replaces all aggregators with new ones, to which gossip reports no agent.
func (f *fleet) restartAlone() {
	for _, a := range f.all {
		a.close()
	}
	f.reportAll(roster.Dead)
	for _, a := range f.all {
		a.start()
	}
	synctest.Wait()
}

// reportAll lets gossip report a state of all agents to all aggregators.
func (f *fleet) reportAll(state roster.State) {
	for _, a := range f.all {
		for name := range f.nodes {
			a.hear(name, state)
		}
	}
}

func (a *aggregator) expectUnavailableList() {
	a.fleet.t.Helper()
	for _, kind := range []string{"nodes", "pods"} {
		if _, err := a.storage[kind].(rest.Lister).List(a.fleet.t.Context(), nil); !errors.IsServiceUnavailable(err) {
			a.fleet.t.Errorf("list of %s: error %v, want status 503", kind, err)
		}
	}
}

func (a *aggregator) respond(path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(a.fleet.t.Context(), http.MethodGet, path, nil))
	return w
}

func TestAggregatorsThatStartAlone(t *testing.T) {
	t.Parallel()
	const history = "/api/v1/node?window=5m"
	inFleet(t, []string{"node-1", "node-2", "node-3"}, func(f *fleet) {
		f.run(f.node(), "shop/cart/1", "app")
		f.flags = append(f.flags, "--alerts")
		f.begin()
		f.until(400)
		f.restartAlone()
		a := f.all[0]

		f.until(490)
		for _, path := range []string{history, "/api/v1/node?latest=true", "/api/v1/problem", "/api/v1/query?query=up", "/api/v1/alerts"} {
			if r := a.respond(path); r.Code != http.StatusServiceUnavailable {
				t.Errorf("%s: status %d: %s", path, r.Code, r.Body)
			}
		}
		a.expectUnavailableList()
		for _, path := range []string{"/api/v1/query?query=ALERTS", "/api/v1/rules"} {
			if r := a.respond(path); !strings.Contains(r.Body.String(), `"warnings"`) {
				t.Errorf("%s has no warning: %.300s", path, r.Body)
			}
		}
		if r := a.respond("/readyz"); r.Code != http.StatusOK {
			t.Errorf("not ready: %s", r.Body)
		}

		a.respond("/api/v1/dashboard/nodes/node-1/metrics/cpu/usage_rate") // must leave no failures in the snapshot
		a.hear("node-1", roster.Alive)
		f.until(493)
		if r := a.respond(history); r.Code != http.StatusServiceUnavailable {
			t.Errorf("with one of three agents: status %d: %.500s", r.Code, r.Body)
		}

		f.reportAll(roster.Alive)
		if nodes := a.list("nodes", "", nil); len(nodes) != 3 {
			t.Errorf("nodes %v, want all", nodes)
		}
		f.until(510)
		if r := a.respond(history); r.Code != http.StatusOK || !strings.Contains(r.Body.String(), `"complete":true`) {
			t.Errorf("after the agents have joined: status %d: %.500s", r.Code, r.Body)
		}

		// If the agents never join, they are reported, so that alerts about them can fire.
		f.restartAlone()
		f.until(650)
		if r := a.respond("/api/v1/query?query=count(kube_node_info)"); r.Code != http.StatusOK {
			t.Errorf("without agents: status %d: %s", r.Code, r.Body)
		}
		a.expectUnavailableList()
	})
}

// Clients would take an empty list for a cluster without pods.
func TestListsFailBeforeTheFirstSample(t *testing.T) {
	t.Parallel()
	inFleet(t, []string{"node-1"}, func(f *fleet) {
		f.run(f.node(), "shop/cart/1", "app")
		f.node().failing(errDown)
		f.begin()
		f.until(60)
		a := f.all[0]
		a.expectUnavailableList()

		f.node().failing(nil)
		f.until(120)
		if nodes := a.list("nodes", "", nil); len(nodes) != 1 {
			t.Errorf("nodes %v, want node-1", nodes)
		}
	})
}

// The holders of a departed node find the new aggregators later than the other agents.
func TestHoldersThatJoinLate(t *testing.T) {
	t.Parallel()
	withChurn(t, 6, 1, func(c *churn) {
		c.wait(5 * time.Minute)
		c.destroy("node-6")
		c.wait(2 * time.Minute)
		holders := c.holders("node-6")
		c.restartAlone()
		a := c.all[0]
		for _, name := range c.expected.Nodes() {
			if !slices.Contains(holders, name) {
				a.hear(name, roster.Alive)
			}
		}
		c.wait(10 * time.Second)
		body := a.respond("/api/v1/node/node-6?window=15m").Body.String()
		if strings.Contains(body, `"lost"`) || !strings.Contains(body, "have not listed their copies") {
			t.Errorf("want node-6 missing, and not lost: %s", body)
		}

		c.reportAll(roster.Alive)
		c.wait(20 * time.Second)
		if body := a.respond("/api/v1/node/node-6?window=15m").Body.String(); !strings.Contains(body, `"complete":true`) {
			t.Errorf("after the holders have joined: %.500s", body)
		}
	})
}

// An agent that has not reported may have a copy, so the new aggregators cannot determine whether the history is lost.
func TestAlertOnLostHistoryOutlastsAnUnreachableAgent(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "rules.yaml")
	rules := `groups: [{name: test, rules: [{alert: Lost, expr: 'count(rollcall_history_lost_seconds > 300)', labels: {pod: any}}]}]`
	if err := os.WriteFile(file, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	var receiver *alertmanager
	withChurn(t, 6, 8, func(c *churn) {
		c.wait(6 * time.Minute)
		c.destroy(append(c.holders("node-1"), "node-1")...)
		c.wait(5 * time.Minute)
		unreachable := c.expected.Nodes()[0]
		for _, a := range c.all {
			a.lose(unreachable, true)
		}
		c.restartAggregators()
		c.wait(8 * time.Minute)
		c.wantResponse(http.StatusServiceUnavailable, "have not reported their copies", strictInstantPath, "query", "rollcall_history_lost_seconds")

		for _, a := range c.all {
			a.lose(unreachable, false)
		}
		c.wait(3 * time.Minute)
		c.wantResponse(http.StatusOK, `"node":"node-1"`, strictInstantPath, "query", "rollcall_history_lost_seconds")
		receiver.mu.Lock()
		defer receiver.mu.Unlock()
		if len(receiver.changes) != 1 {
			t.Errorf("the receiver has seen %q, want one alert that keeps firing", receiver.changes)
		}
	}, func(c *churn) {
		c.flags = append(c.flags, "--alert-builtin=false", "--alert-rules="+file)
		receiver = c.startAlertmanager()
	})
}
