package simulated

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// fixed returns the metrics of an application that never change.
func fixed(metrics string) func(time.Duration) string {
	return func(time.Duration) string { return metrics }
}

// deploySeveral starts applications on node-1. They are scraped at different times.
func (c *churn) deploySeveral(count int, metrics string) (all []*application) {
	for i := range count {
		a := c.deploy("node-1", "shop", fmt.Sprint("web-", i))
		a.serves(fixed(metrics))
		all = append(all, a)
	}
	return all
}

// handOver starts a second agent on a node. It calls during once that has taken over, and then stops the first.
func (c *churn) handOver(name string, overlap time.Duration, during func()) {
	n := c.nodes[name]
	previous, from := n.agent, n.at
	n.at, n.disk = c.newAddress(), vfs.NewMem()
	n.start()
	if err := n.holder.Inherit(c.t.Context(), from.String()); err != nil {
		c.t.Fatal(err)
	}
	during()
	c.wait(overlap)
	previous.stopSampling()
	previous.holder.Finish(c.t.Context())
	previous.stop()
	_ = previous.server.Close()
	previous.running.Wait()
	_ = previous.holder.Close()
	_ = previous.ring.Abandon()
}

func TestSeriesEndDuringAHandOver(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		all := c.deploySeveral(9, "state{s=\"old\"} 1\n")
		c.advance(160)
		c.handOver("node-1", 5*time.Second, func() {
			for _, a := range all[:3] {
				a.serves(fixed("state{s=\"new\"} 1\n"))
			}
			for _, a := range all[3:6] {
				_ = a.server.Close()
			}
		})
		for _, a := range all[6:] {
			c.undeploy(a)
		}
		c.advance(260)
		c.wantValue(`sum(state)`, 150, "9")
		c.wantValue(`sum(state)`, 200, "3")
		for second := int64(160); second <= 200; second++ {
			c.wantValue(`count(up{pod=~"web-[0-5]"})`, second, "6")
			c.wantValue(`sum(state{pod=~"web-[0-2]"})`, second, "3")
		}
		c.wantValue(`count(up{job="shop/web"})`, 200, "6")
	})
}

func TestSeriesWithOneSampleEndsDuringARestart(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		a := c.deploySeveral(1, "steady 1\n")[0]
		c.advance(250)
		a.serves(fixed("steady 1\nbrief 1\n"))
		c.advance(280)
		c.wantValue(`sum(brief)`, 280, "1")
		a.serves(fixed("steady 1\n"))
		c.update("node-1")
		c.advance(400)
		c.wantValue(`sum(brief)`, 400, "")
	})
}

// endpoints returns a monitor with an endpoint for each text such as "a 15s". It keeps the metric with the name of its path.
func endpoints(each ...string) string {
	const endpoint = `{"port":"http","path":"/%[1]s","interval":%[2]q,"metricRelabelings":[{"action":"keep","sourceLabels":["__name__"],"regex":%[1]q}]}`
	var all []string
	for _, text := range each {
		path, interval, _ := strings.Cut(text, " ")
		all = append(all, fmt.Sprintf(endpoint, path, interval))
	}
	return `{"podMetricsEndpoints":[` + strings.Join(all, ",") + `]}`
}

func TestOneOfTwoEndpointsIsRemoved(t *testing.T) {
	t.Parallel()
	for name, before := range map[string][]string{"the first": {"a 15s", "b 30s"}, "beside a slow one": {"b 2m", "a 15s"}} {
		t.Run(name, func(t *testing.T) {
			withScraping(t, func(c *churn) {
				c.monitor("shop", "web", endpoints(before...))
				c.deploySeveral(6, "a 1\nb 1\n")
				c.advance(250)
				c.monitor("shop", "web", endpoints(slices.DeleteFunc(before, func(e string) bool { return e == "a 15s" })...))
				c.advance(310)
				for second := int64(245); second < 300; second += 5 {
					c.wantValue(`sum(b)`, second, "6")
					c.wantValue(`count(up{job="shop/web"})`, second, "6")
				}
				c.wantValue(`sum(a)`, 290, "")
			})
		})
	}
}

func TestHolderThatReadsScrapedSeriesIsPreferred(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"node-2", "node-3"} {
		t.Run(old, func(t *testing.T) {
			withScraping(t, func(c *churn) {
				c.nodes[old].lacks = roster.CanServeScraped
				c.nodes[old].restart(true)
				c.deploySeveral(1, "connections 10\n")
				c.advance(300)
				c.destroy("node-1")
				c.advance(400)
				// The old agent's own node causes a warning.
				c.wantResponse(http.StatusOK, `,"10"]`, "/api/v1/query", "query", "sum(connections)", "time", c.at(200))
			})
		})
	}
}
