package simulated

import (
	"context"
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	aggregatorfleet "github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
)

// A longCounter counts the queries that are admitted as long ones.
type longCounter struct {
	aggregatorfleet.Fanout
	count atomic.Int64
}

func (l *longCounter) BeginLong(ctx context.Context, nodes int, timeout time.Duration) (*fanout.Query, error) {
	l.count.Add(1)
	return l.Fanout.BeginLong(ctx, nodes, timeout)
}

func TestQueryIsLongIfAnyNodeReadsALongPeriod(t *testing.T) {
	withSources(t, "", func(c *churn) {
		c.setRetention(twoWeeks, "node-1", "node-2", "node-3")
		c.wait(time.Minute)
		aggregator := c.all[0]
		f := aggregator.app.Fleet()
		long := &longCounter{Fanout: f.Fanout}
		f.Fanout = long
		peak := func(selection string) string {
			return "sum(max_over_time(container_memory_working_set_bytes" + selection + "))"
		}
		for _, tc := range []struct {
			left, right string
			long        bool
		}{
			{`[5m]`, `[10m]`, false},
			{`[5m]`, `[7d]`, true},
			{`[5m]`, `{node="node-2"}[7d]`, true},
			{`{node="node-2"}[7d]`, `[5m]`, true},
			{`{node="node-1"}[5m]`, `{node!="node-1"}[7d]`, true},
			{`{node="node-1"}[5m]`, `{node="node-2"}[5m] offset 7d`, false},
		} {
			text := peak(tc.left) + " / " + peak(tc.right)
			if w := aggregator.respond("/api/v1/query?query=" + url.QueryEscape(text)); w.Code != http.StatusOK {
				c.t.Fatalf("%s: status %d: %s", text, w.Code, w.Body)
			}
			if got := long.count.Swap(0) > 0; got != tc.long {
				c.t.Errorf("%s: admitted as long: %t, want %t", text, got, tc.long)
			}
		}
	})
}
