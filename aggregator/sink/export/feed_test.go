package export

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

func TestNewestMinuteWaitsForAlerts(t *testing.T) {
	// All are times before now.
	for name, c := range map[string]struct{ alerts, inherited, want time.Duration }{
		"alerts are on time":          {alerts: 0, inherited: time.Hour, want: time.Minute},
		"alerts are late":             {alerts: 90 * time.Second, inherited: time.Hour, want: 2 * time.Minute},
		"alerts have stopped":         {alerts: time.Hour, inherited: time.Hour, want: time.Minute + maxAlertsWait},
		"a predecessor has sent more": {alerts: time.Hour, inherited: time.Minute, want: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env := envWith(time.Hour)
				env.AlertsUntil = func() time.Time { return time.Now().Add(-c.alerts) }
				f := newFeed(new(Config), env, time.Now().Add(-c.inherited).Unix(), slog.New(slog.DiscardHandler))
				newest, ok, err := f.Newest(t.Context())
				if !ok || err != nil {
					t.Fatalf("there is no newest minute (%v)", err)
				}
				if got := time.Since(time.Unix(newest, 0)); got != c.want {
					t.Errorf("the newest minute is %v old, want %v", got, c.want)
				}
			})
		})
	}
}

// The sender continues after the last group that it has sent, so it would skip a group that is out of order.
func TestGroupsAreSortedAndDistinct(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(new(Config), envWith(time.Hour), 0, slog.New(slog.DiscardHandler))
		at := lastMinutes(2)
		groups, err := f.Groups(t.Context(), at.First, at.Last)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.IsSortedFunc(groups, remotewrite.Group.Compare) {
			t.Error("the groups are not sorted")
		}
		if got, want := len(slices.Compact(groups)), len(f.plan.parts)*shards+1; got != want {
			t.Errorf("there are %d distinct groups, want %d", got, want)
		}
	})
}
