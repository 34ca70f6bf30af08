package export

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/senders"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

func TestSetsFitAtAnyDensity(t *testing.T) {
	for _, c := range []struct{ nodes, pods int }{{1, 7000}, {64, 110}, {5000, 30}, {5000, 0}} {
		var nodes, covered []string
		for i := range c.nodes {
			nodes = append(nodes, fmt.Sprint("node-", i))
		}
		for _, set := range setsOf(map[minutes][]string{{First: 60, Last: 60}: nodes}, func(string) int { return c.pods }) {
			covered = append(covered, set.nodes...)
			if size := len(set.nodes); size > 1 && size*max(c.pods, minPodsPerNode) > maxPodsPerSet {
				t.Errorf("%+v: a set has %d nodes", c, size)
			}
		}
		if !slices.Equal(covered, nodes) {
			t.Errorf("%+v: the sets have %d nodes", c, len(covered))
		}
	}
}

const someHour = 1000 * 3600

// claimsOf returns a current report of node-1, whose agent has sent through a minute.
func claimsOf(sent int64, failure string) claims {
	report := delegation.Report{Error: failure, Claims: map[delegation.Job]delegation.Claim{delegation.PodStates: {Since: minute, Sent: sent}}}
	return claims{reports: map[string]senders.Report{"node-1": {Report: report, Received: time.Now()}}, respondedSince: time.Now()}
}

func TestBacklogOfRemovedNodeIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := division{job: delegation.PodStates}
		const sent = someHour - 6*3600
		at := minutes{First: someHour, Last: someHour}
		last := claimsOf(sent, "")
		nodes := []string{"node-1"}
		if owed := d.divide(nodes, at, last); len(owed) > 0 {
			t.Errorf("while the agent backfills, the aggregator sends %v", owed)
		}
		next := int64(sent + minute)
		for i := range 40 {
			time.Sleep(time.Minute)
			at = minutes{First: at.Last + minute, Last: at.Last + minute}
			last.respondedSince = time.Now()
			if i > maxCatchUpSeconds/minute {
				nodes = nil
			}
			for part := range d.divide(nodes, at, last) {
				if part.First != next || part.Last-part.First > maxCatchUpSeconds {
					t.Fatalf("the aggregator sends %v, want a piece from %d", part, next)
				}
				next = part.Last + minute
			}
		}
		if next <= someHour || len(d.nodes) > 0 {
			t.Errorf("the aggregator has stopped at %d, and still tracks %v", next, d.nodes)
		}
	})
}

func TestNextHolderGoesOnForFailingAgent(t *testing.T) {
	d := division{job: delegation.PodStates}
	owed := d.divide([]string{"node-1"}, minutes{First: someHour, Last: someHour}, claimsOf(someHour-6*3600, "403"))
	if want := (minutes{First: someHour - 4*minute, Last: someHour}); len(owed) != 1 || owed[want] == nil {
		t.Errorf("the aggregator sends %v, want %v", owed, want)
	}
}
