package simulated

import (
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
)

// The manual advises a grace time that allows for this gap between heartbeats.
const maxHeartbeatGap = 5 * time.Minute

func TestHeartbeatLastsWhileAnAggregatorEvaluates(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "urls")
	var last atomic.Int64 // in Unix seconds
	sinceLast := func() time.Duration { return time.Since(time.Unix(last.Load(), 0)) }
	withChurn(t, 0, 1, func(c *churn) {
		expectBeats := func(when string, d time.Duration) {
			c.t.Helper()
			for end := time.Now().Add(d); time.Now().Before(end); c.wait(5 * time.Second) {
				if sinceLast() > maxHeartbeatGap {
					c.t.Fatalf("%s, the last heartbeat is %v old", when, sinceLast())
				}
			}
		}
		c.advance(180)
		expectBeats("in a quiet cluster", 6*time.Minute)
		c.replaceAggregatorsInTurn()
		expectBeats("after an update", 6*time.Minute)
		c.setAPIDown(true)
		expectBeats("without the API server", 6*time.Minute)

		c.restartAggregators() // They do not become ready.
		c.wait(6 * time.Minute)
		if sinceLast() < 6*time.Minute {
			c.t.Errorf("no aggregator evaluates, but the last heartbeat is %v old", sinceLast())
		}
		c.setAPIDown(false)
		c.wait(maxHeartbeatGap)
		expectBeats("after the outage", time.Minute)
	}, func(c *churn) {
		url := c.serveReceiver(9095, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { last.Store(time.Now().Unix()) }))
		receiver := c.serveReceiver(9094, new(alertLog))
		if err := os.WriteFile(file, []byte(receiver+"\nheartbeat+"+url), 0o600); err != nil {
			c.t.Fatal(err)
		}
		c.flags = append(c.flags, "--notify-file="+file)
		n := c.join("node-1")
		c.listed.Set(placement.Node{Name: n.name, Created: time.Now()})
		n.start()
	})
}
