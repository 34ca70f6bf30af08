package register

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestKnownSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hour = 3600
		now := time.Now().Unix()
		for name, c := range map[string]struct{ since, from, want int64 }{
			"within the record":    {now - 48*hour, now - 24*hour, 0},
			"before the record":    {now - hour, now - 2*hour, now - hour},
			"before the retention": {now - 48*hour, now - 25*hour, now - 24*hour},
		} {
			if got := NewView(c.since, nil).KnownSince(c.from); got != c.want {
				t.Errorf("%s: got %d, want %d", name, got, c.want)
			}
		}
		gone := &Node{Name: "gone", Retention: 48 * hour, Periods: period.Set{{From: now - 99*hour, To: now - 98*hour}}}
		running := &Node{Name: "running", Retention: hour, Periods: period.Set{{From: now - hour, To: now}}}
		if got := NewView(0, []*Node{gone, running}).KnownSince(now - 2*hour); got != now-hour {
			t.Errorf("with the longer retention of an expired node: got %d, want %d", got, now-hour)
		}
	})
}

func TestCertainStartAllowsForUnreportedHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now().Unix()
		for unreported, want := range map[bool]int64{false: now - 600, true: now - DefaultRetention} {
			node := &Node{Name: "node-1", Periods: period.Set{{From: now - 600, To: now}}, Unreported: unreported}
			if got := NewView(now-60, []*Node{node}).CertainStart(); got != want {
				t.Errorf("unreported: %t; the history begins %d s ago, want %d", unreported, now-got, now-want)
			}
		}
	})
}
