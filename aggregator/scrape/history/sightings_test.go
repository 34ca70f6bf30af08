package history

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A pod has run from 100 to 160 s without a scrape.
func TestWaitIsLoggedIfNoAggregatorSawThePodInTime(t *testing.T) {
	for name, tt := range map[string]struct {
		// started is the aggregator's start, and predecessor the end of the previous one. seen is 0 for a pod that was never seen.
		started, predecessor, seen int64
		unselected, want           bool
	}{
		"the watch has missed it":       {want: true},
		"the watch has shown it late":   {seen: 170, want: true},
		"no monitor selects it":         {seen: 170, unselected: true},
		"it was seen in time":           {seen: 102},
		"no aggregator ran":             {started: 170, predecessor: 95, want: true},
		"another aggregator ran":        {started: 170, predecessor: 170},
		"another has seen it beginning": {started: 170, predecessor: 120},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(c *cluster) {
				time.Sleep(time.Duration(tt.started) * time.Second)
				c.watched = period.Of(period.Period{From: c.epoch, To: c.epoch + tt.predecessor})
				if tt.seen != 0 {
					c.sighting = discovery.Sighting{First: time.Unix(c.epoch+tt.seen, 0), Selected: !tt.unselected}
				}
				c.until(200)
				c.sighted = time.Now()
				c.sightings.Waits = []targets.Wait{{Namespace: "shop", Pod: "job", BeganAgo: 100 * time.Second, EndedAgo: 40 * time.Second}}
				c.until(210)
				var want []string
				if tt.want {
					want = []string{"job 110-160 " + whyUnwatched}
				}
				if got := c.records(); !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		})
	}
}

func TestAnyTargetIsMissingUntilTheFirstUpdate(t *testing.T) {
	withCluster(t, func(c *cluster) {
		if got := strings.Join(c.records(), ""); !strings.Contains(got, whyLoading) {
			t.Errorf("before it: got %q", got)
		}
		c.until(1)
		if got := c.records(); len(got) > 0 {
			t.Errorf("after it: got %q", got)
		}
	})
}
