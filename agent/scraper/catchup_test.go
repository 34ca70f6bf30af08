package scraper

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// untilScrape returns the time until the next scrape of a pod's schedule.
func (n *node) untilScrape(p *pod) time.Duration {
	return time.Until((&loop{id: p.ID()}).scheduledAfter(time.Now(), p.Interval))
}

func (n *node) isScheduled(p *pod, unixMilli int64) bool {
	return (&loop{id: p.ID()}).scheduledAfter(time.UnixMilli(unixMilli-1), p.Interval).UnixMilli() == unixMilli
}

// extraScrapes returns the times of a pod's scrapes outside its schedule.
func (n *node) extraScrapes(p *pod) (all []time.Time) {
	for _, s := range n.ups(p) {
		if !n.isScheduled(p, s.T) {
			all = append(all, time.UnixMilli(s.T))
		}
	}
	return all
}

// wantCatchUp checks that a pod has one scrape outside its schedule, and that it was soon after some time.
func (n *node) wantCatchUp(p *pod, possible time.Time) {
	n.t.Helper()
	got := n.extraScrapes(p)
	if len(got) != 1 || got[0].Before(possible) || got[0].Sub(possible) > time.Second+maxSpread {
		n.t.Errorf("%s was scraped at %v, want once soon after %v", p.Pod.Name, got, possible)
	}
}

func TestRestartCatchesUp(t *testing.T) {
	emptyDisk := func(n *node) {
		n.disk = vfs.NewMem()
		n.history = nil
	}
	for name, c := range map[string]struct {
		// The agent stops at this time before a scrape, for a pause.
		before, pause time.Duration
		meanwhile     func(*node)
		want          bool
	}{
		"a scrape is missed":     {before: 5 * time.Second, pause: 10 * time.Second, want: true},
		"none is missed":         {before: 20 * time.Second, pause: 10 * time.Second},
		"the next is almost due": {before: 5 * time.Second, pause: interval + 4*time.Second},
		"long outage":            {before: 5 * time.Second, pause: 3*time.Hour + 10*time.Second, want: true},
		"the disk is replaced":   {before: 5 * time.Second, pause: 10 * time.Second, meanwhile: emptyDisk, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{}, func(n *node) {
				web := n.add("shop", "web", "a 1\n")
				n.scrape()
				pass(n.untilScrape(web) + interval - c.before)
				n.stop()
				pass(c.pause)
				if c.meanwhile != nil {
					c.meanwhile(n)
				}
				started := time.Now()
				n.start()
				n.scrapes(2)
				if c.want {
					n.wantCatchUp(web, started)
				} else if got := n.extraScrapes(web); len(got) > 0 {
					t.Errorf("an extra scrape is at %v", got)
				}
				if ups := n.ups(web); !n.isScheduled(web, ups[len(ups)-1].T) {
					t.Error("the target has not returned to its schedule")
				}
				n.wantMarkers()
			})
		})
	}
}

func TestCancelledScrapeCountsAsMissed(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.scrape()
		web.handles(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		pass(n.untilScrape(web) + time.Second)
		n.stop()
		web.returns("a 1\n")
		started := time.Now()
		n.start()
		n.wait()
		n.wantCatchUp(web, started)
	})
}

func TestHandOverNeedsNoCatchUp(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.scrapes(2)
		h := n.Handover()
		n.stop()
		n.disk = vfs.NewMem()
		n.history = nil // The series follow the targets.
		n.start()
		n.after(func() { n.Inherit(h) })
		if got := n.extraScrapes(web); len(got) > 0 {
			t.Errorf("an extra scrape is at %v", got)
		}
	})
}

// missScrape stops the agent while a scrape of a pod is due.
func (n *node) missScrape(p *pod) {
	n.scrape()
	n.stop()
	pass(n.untilScrape(p) + time.Second)
}

func TestCatchUpWaitsForCredentials(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		web.pool.NeedsCredentials = true
		n.credentials = map[string]targets.Credentials{"web": {Authorization: "Bearer password"}}
		n.missScrape(web)
		n.start()
		pass(8 * time.Second)
		n.wantMarkers("web: credentials")
		possible := time.Now()
		n.scrape()
		n.wantCatchUp(web, possible)
		n.wantMarkers("web: credentials, ended")
	})
}

func TestCatchUpWaitsForTheSummary(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.missScrape(web)
		n.noSummary.Store(true)
		n.batches = nil
		n.start()
		pass(8 * time.Second)
		possible := time.Now()
		n.noSummary.Store(false)
		n.wait()
		n.wantCatchUp(web, possible)
		n.wantMarkers()
		for _, b := range n.batches {
			isBefore := b.Period.From < possible.Unix()
			if isBefore && !errors.Is(b.Err, errNoSummary) || b.Period.To > possible.Unix()+1 && b.Err != nil {
				t.Errorf("the batch of %v has %v, and the summary came at %d", b.Period, b.Err, possible.Unix())
			}
		}
	})
}

func TestCatchUpDoesNotWaitForAHangingDisk(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.missScrape(web)
		n.hanging = make(chan struct{})
		defer close(n.hanging)
		possible := time.Now().Add(recallTimeout)
		n.start()
		n.wait()
		n.wantCatchUp(web, possible)
		n.stop()
	})
}

func TestScheduledScrapeJustAfterACatchUpIsSkipped(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.missScrape(web)
		due := time.Now().Add(n.untilScrape(web))
		pass(time.Until(due.Truncate(time.Second)) - time.Second/2) // Scraping begins in the second of that scrape.
		n.start()
		n.wait()
		isDue := func(at time.Time) bool { return at.Unix() == due.Unix() }
		var times []time.Time
		for _, s := range n.ups(web) {
			if at := time.UnixMilli(s.T); isDue(at) {
				times = append(times, at)
			}
		}
		if len(times) != 1 {
			t.Errorf("the target was scraped at %v, want once", times)
		}
	})
}

func TestCatchUpIsSpread(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		var pods []*pod
		for i := range 100 {
			pods = append(pods, n.add("shop", fmt.Sprint("web-", i), "a 1\n"))
		}
		n.scrape()
		n.stop()
		pass(time.Minute)
		n.start()
		pass(10 * time.Second)
		var times []time.Time
		for _, p := range pods {
			times = append(times, n.extraScrapes(p)...)
		}
		slices.SortFunc(times, time.Time.Compare)
		if spread := times[len(times)-1].Sub(times[0]); len(times) < 80 || spread < maxSpread/2 || spread > maxSpread {
			t.Errorf("%d scrapes took %v", len(times), spread)
		}
	})
}
