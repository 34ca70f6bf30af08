package simulated

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A panel is like a [graph], but has a range that moves.
type panel struct {
	*churn
	query string
	step  int64 // in seconds
}

// load describes the result between two seconds, with its warnings and the nodes that count.
func (p panel) load(ctx context.Context, label string, from, to int64, opts promql.Options) string {
	start := time.Unix(p.epoch+from/p.step*p.step, 0)
	end := time.Unix(p.epoch+to, 0)
	r, err := p.all[0].app.Evaluator().Range(ctx, fmt.Sprintf(p.query, label), start, end, time.Duration(p.step)*time.Second, opts)
	if err != nil {
		return err.Error()
	}
	warnings, _ := promql.Texts(r.Warnings, "")
	return fmt.Sprintf("%q of %d nodes: %q", warnings, r.Coverage.Expected, r.Value)
}

// wantAsCold compares the refreshed panel with one that the cache lacks, for a caller with all rights and for a tenant.
func (p panel) wantAsCold(from, to int64) {
	p.t.Helper()
	for _, ctx := range []context.Context{p.t.Context(), query.Within(p.t.Context(), "shop")} {
		for _, strict := range []bool{false, true} {
			opts := promql.Options{Strict: strict}
			got := p.load(ctx, "refreshed", from, to, opts)
			want := p.load(ctx, fmt.Sprint("cold", p.random.Uint64()), from, to, opts)
			if got != want {
				p.t.Fatalf("at %d s, %s from %d to %d:\n%s\nwant\n%s", p.second(), p.query, from, to, got, want)
			}
		}
	}
}

// wantCached checks that a range needs no request to an agent.
func (p panel) wantCached(from, to int64) {
	p.t.Helper()
	var result string
	requests := p.requestsDuring(func() { result = p.load(p.t.Context(), "refreshed", from, to, promql.Options{}) })
	if len(requests) > 0 {
		p.t.Errorf("%s from %d to %d sent %q for %s", p.query, from, to, requests, result)
	}
}

func (c *churn) panels() []panel {
	return []panel{
		{c, `count by (%s) (container_memory_working_set_bytes)`, 30},
		{c, `count by (%s) (container_memory_working_set_bytes{namespace="shop"})`, 300},
		{c, `count by (%s) (rate(node_cpu_seconds_total[1m]))`, 30},
	}
}

// The range moves over a gap of an agent, one of a kubelet, and the end of a node.
func TestRefreshOverGaps(t *testing.T) {
	t.Parallel()
	for _, copies := range []string{"--copies=0", "--copies=2"} {
		t.Run(copies, func(t *testing.T) {
			t.Parallel()
			withSources(t, "", func(c *churn) {
				c.advance(420)
				c.destroy("node-3")
				c.advance(460)
				c.terminate("node-1")
				c.advance(800)
				c.nodes["node-1"].restart(true)
				for second := int64(840); second < 2200; second += 60 {
					c.advance(second)
					switch second {
					case 1260:
						c.nodes["node-2"].failing(errDown)
					case 1380:
						c.nodes["node-2"].failing(nil)
					}
					for _, p := range c.panels() {
						p.wantAsCold(second-720, second)
						if second == 1140 {
							p.wantCached(420, 840)
							p.wantAsCold(420, 600)
						}
					}
				}
			}, func(c *churn) { c.flags = []string{copies} })
		})
	}
}

// The range moves over a short and a long pause of an agent.
func TestRefreshOverMissedScrapes(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a")
		c.deploy("node-2", "shop", "b")
		for _, pause := range []time.Duration{40 * time.Second, 3 * time.Minute} {
			c.wait(5 * time.Minute)
			c.terminate("node-1")
			c.wait(pause)
			c.nodes["node-1"].restart(true)
		}
		panels := []panel{
			{c, `count by (%s) (http_requests_total)`, 30},
			{c, `count by (%s) (rate(http_requests_total[2m]))`, 30},
			{c, `count by (%s) (rate(http_requests_total[5m]))`, 300},
		}
		for second := int64(840); second < 3000; second += 60 {
			c.advance(second)
			for _, p := range panels {
				p.wantAsCold(max(0, second-1740), second)
				if second == 1740 {
					p.wantCached(0, 1260)
				}
			}
		}
	})
}

// A node reports many missed scrapes of a target as one period.
func TestCleanRangeBetweenManyMissedScrapes(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a")
		for i := range 18 {
			c.wait(time.Minute)
			if i == 1 {
				c.advance(1200)
			}
			c.terminate("node-1")
			c.wait(80 * time.Second)
			c.nodes["node-1"].restart(true)
		}
		p := panel{c, `count by (%s) (http_requests_total)`, 30}
		p.wantAsCold(0, c.second())
		p.wantAsCold(900, 1110)
	})
}

func TestRefreshAfterLostSamplesReturn(t *testing.T) {
	t.Parallel()
	withChurn(t, 3, 1, func(c *churn) {
		p := c.panels()[0]
		c.advance(400)
		c.destroy("node-3")
		c.advance(700)
		p.wantAsCold(120, 540)
		p.wantCached(150, 510)
		p.wantAsCold(150, 300)
		disk := c.nodes["node-3"].disk
		n := c.join("node-3")
		n.disk = disk
		n.start()
		c.advance(800)
		p.wantAsCold(150, 300)
	}, func(c *churn) { c.flags = []string{"--copies=0"} })
}
