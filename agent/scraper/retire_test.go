package scraper

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestRemotePodIsScrapedOnlyWhileItIsConfirmed(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		windows := n.add("shop", "windows", "a 1\n")
		windows.Remote = true
		machine := n.add("shop", "machine", "a 1\n")
		machine.Remote = true
		machine.Confined = false
		machine.Pod = model.PodRef{Namespace: "shop"}
		n.setRunning("windows", false)
		n.scrapes(3)
		n.wantStatus(windows, targets.HealthUp, "")
		pass(5 * time.Minute)
		n.wantStatus(windows, targets.HealthUnknown, "confirmed")
		n.wantStatus(machine, targets.HealthUp, "")
	})
}

func TestOlderAggregatorDoesNotRemoveRemoteTargets(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		n.add("shop", "windows", "a 1\n").Remote = true
		n.Apply(targets.Update{Hash: "new", List: &n.list, Assigns: true})
		older := targets.Update{Hash: "old", List: &targets.List{}}
		if !n.Apply(older).Outdated {
			t.Error("its list was applied beside a current aggregator")
		}
		pass(confirmedFor)
		if n.Apply(older).Outdated {
			t.Error("its list was rejected after a rollback")
		}
	})
}

func TestEditedRemoteTargetContinuesItsSeries(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		db := n.add("shop", "db", "a 1\n")
		db.Remote = true
		db.Interval = 2 * time.Minute
		for range 6 {
			db.URL += "x"
			n.scrapes(4)
		}
		if slices.ContainsFunc(n.ups(db), func(s labelled.Sample) bool { return s.V != 1 }) {
			t.Errorf("got %v", n.ups(db))
		}
	})
}

func TestNextAgentEndsTheSeriesOfARetiringLoop(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		n.add("shop", "db", "a 1\n").Remote = true
		n.scrape()
		n.list.Targets = nil
		n.update()
		pass(time.Second)
		state := n.Handover()
		n.stop()
		n.start()
		n.want(n.after(func() { n.Inherit(state) }), map[string]string{`a{job="db"}`: "stale"})
	})
}

func TestRemoteTargetThatArrivesLateIsMarked(t *testing.T) {
	for delay, want := range map[time.Duration]int{time.Second: 0, targets.DeliveredWithin + 2*interval: 2} {
		onNode(t, Config{}, func(n *node) {
			n.scrapes(2)
			n.add("shop", "db", "a 1\n").Remote = true
			n.Apply(targets.Update{Hash: "new", List: &n.list, AssignedFor: delay})
			synctest.Wait()
			if got := n.stored(model.Equal(model.NameLabel, targets.MarkerMetric)); len(got) != want {
				t.Errorf("after %v: got %v, want %d markers", delay, got, want)
			}
		})
	}
}

func TestHungAgentOmitsALateRemoteScrape(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		db := n.add("shop", "db", "a 1\n")
		db.Remote = true
		n.scrape()
		n.Scraper.mu.Lock()
		l := n.loops[db.ID()]
		n.Scraper.mu.Unlock()
		l.stop()
		<-l.done
		before := len(n.ups(db))
		next := l.plan(time.Now())
		pass(time.Until(next.due) + maxBackdating + time.Second)
		l.scrapeAsPlanned(t.Context(), next)
		markers := n.stored(model.Equal(model.NameLabel, targets.MarkerMetric))
		if len(n.ups(db)) != before || len(markers) != 1 || markers[0].T != next.due.UnixMilli() {
			t.Errorf("got the scrapes %v and the markers %v", n.ups(db), markers)
		}
	})
}
