package scraper

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// gaps returns the time between the batches.
func (n *node) gaps() period.Set {
	n.mu.Lock()
	defer n.mu.Unlock()
	var recorded period.Set
	for _, b := range n.batches {
		recorded = recorded.Union(period.Set{b.Period})
	}
	return period.Set{recorded.Bounds()}.Subtract(recorded)
}

func TestLateScrapeIsRecordedAsAGap(t *testing.T) {
	for name, tt := range map[string]struct{ late, busy time.Duration }{
		"jitter":                     {late: time.Second},
		"a pause within a slot":      {late: 8 * time.Second},
		"the target was slow before": {late: 8 * time.Second, busy: 8 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{}, func(n *node) {
				web := n.add("shop", "web", "a 1\n")
				n.scrape()
				n.Scraper.mu.Lock()
				l := n.loops[web.ID()]
				n.Scraper.mu.Unlock()
				l.stop()
				<-l.done
				l.due.Store(nil)
				sleep.UntilTick(n.t.Context(), labelled.ScrapeSlot)
				due := time.Now().Add(2 * time.Second)
				pass(2*time.Second + tt.late)
				l.scrapeAsPlanned(n.t.Context(), plan{due: due, busyUntil: due.Add(tt.busy)})
				pass(0)
				var want period.Set
				if tt.late-tt.busy >= minPause {
					want = period.Set{{From: due.Unix(), To: time.Now().Unix() - 1}}
				}
				if got := n.gaps(); !slices.Equal(got, want) {
					t.Errorf("got the gaps %v, want %v", got, want)
				}
			})
		})
	}
}

func TestLateBatchIsRecordedAsAGap(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		n.add("shop", "web", "a 1\n")
		n.scrape()
		sleep.UntilTick(n.t.Context(), labelled.ScrapeSlot)
		pass(time.Second)
		due := time.Now().Unix() + 14
		n.storeDelay.Store(int64(26 * time.Second)) // The stale markers keep the agent from running.
		n.list.Targets = nil
		n.update()
		pass(time.Minute)
		if got, want := n.gaps(), (period.Set{{From: due, To: due + 11}}); !slices.Equal(got, want) {
			t.Errorf("got the gaps %v, want %v", got, want)
		}
	})
}
