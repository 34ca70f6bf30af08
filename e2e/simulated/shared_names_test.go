package simulated

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

func TestMetricsOfApplicationsDoNotNeedTheSourceKubelet(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a").serves(func(time.Duration) string { return "go_goroutines 7\n" })
		c.advance(400)
		for _, query := range []string{`go_goroutines`, `sum(go_goroutines)`, `sum(go_goroutines{namespace="shop"})`, `{__name__=~"go_.*"}`} {
			c.wantValue(query, 390, "7")
		}
		c.wantResponse(http.StatusOK, `"pod":"a"`, "/strict/api/v1/series", "match[]", "go_goroutines", "start", c.at(300), "end", c.at(390))
		c.wantResponse(http.StatusOK, `go_goroutines{`, "/strict/federate", "match[]", "go_goroutines")
		c.wantResponse(http.StatusServiceUnavailable, "source kubelet", strictInstantPath, "query", `go_goroutines{job="kubelet"}`, "time", c.at(390))
	})
}

// The selector also matches a state, so its source is optional like that of a scraped name. The failure of a node
// does not affect that state.
func TestNodeWithoutAnOptionalSourceIsNotNeeded(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		want := func(status int, part string) {
			t.Helper()
			c.wantResponse(status, part, strictInstantPath, "query", `count({__name__=~"go_goroutines|kube_node_info"})`)
		}
		c.powerOff("node-1")
		c.join("node-4")
		c.advance(500)
		want(http.StatusOK, `"4"]`)

		reader := c.nodes["node-2"]
		reader.sources = append(reader.sources, source{reader, labelled.Kubelet})
		reader.restart(true)
		c.advance(700)
		c.powerOff("node-2")
		c.advance(705)
		want(http.StatusServiceUnavailable, "node-2")
	})
}

// goroutines is a source with one series.
type goroutines struct{ source }

// Read implements [collect.Source].
func (goroutines) Read(_ context.Context, out *collect.Samples) error {
	out.Add("go_goroutines", 7)
	return nil
}

// restartWithoutReports restarts the node's agent. The new one serves queries, but fails the polls of the inventory.
func (n *node) restartWithoutReports() {
	n.answers.Store(new(http.NotFoundHandler()))
	n.restart(true)
	agent := n.handler
	n.answers.Store(new(http.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == copies.Path {
			http.Error(w, "busy", http.StatusServiceUnavailable)
			return
		}
		agent.ServeHTTP(w, withoutAttachments(r))
	}))))
}

func TestSourceCountsBeforeItsAgentHasReported(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		const mixed = `count({__name__=~"go_goroutines|kube_node_info"})`
		c.nodes["node-1"].restartWithoutReports()
		reader := c.nodes["node-2"]
		reader.sources = append(reader.sources, goroutines{source{reader, labelled.Kubelet}})
		reader.restartWithoutReports()
		c.advance(460)
		c.wantValue(mixed, 460, "4")

		reader.answers.Store(new(http.NotFoundHandler()))
		reader.restart(true) // Its holders can no longer follow it.
		c.advance(500)
		c.wantValue(mixed, 390, "3")
		c.wantResponse(http.StatusServiceUnavailable, "node-2", strictInstantPath, "query", mixed)
	})
}

func TestAgentThatDiesBeforeItsReportHasTheUsualSources(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.nodes["node-1"].restartWithoutReports()
		c.powerOff("node-1")
		c.advance(500)
		c.wantValue(`count({__name__=~"go_goroutines|kube_node_info"})`, 500, "3")
	})
}
