package history

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// silencedFrom silences all alerts from a time on.
type silencedFrom time.Time

func (s silencedFrom) Find(_, _ labels.Labels) *silence.Silence {
	if time.Now().Before(time.Time(s)) {
		return nil
	}
	return &silence.Silence{}
}

// The alert is pending from second 60 and fires from 180. Evaluations are delayed by 30 s, so it is sent at 210.
func TestSilenceCoversNoSentMessage(t *testing.T) {
	second := func(n int) time.Time { return minute(0).Add(time.Duration(n) * time.Second) }
	for name, c := range map[string]struct {
		set      int
		records  []int
		restored bool
		want     int
	}{
		"before the alert":                {set: 0, records: []int{90, 150, 210}, want: 60},
		"first seen when it fires":        {set: 0, records: []int{210}, want: 60},
		"just before the message":         {set: 200, records: []int{90, 150, 210}, want: 180},
		"just after the message":          {set: 211, records: []int{210, 212}, want: 240},
		"found between evaluations":       {set: 259, records: []int{210, 260, 270}, want: 300},
		"found at the next evaluation":    {set: 259, records: []int{210, 270}, want: 300},
		"adopted from another aggregator": {set: 259, records: []int{270}, want: 300},
		"restored before its record":      {set: 259, records: []int{265}, restored: true, want: 265},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := changelog.New(changelog.Config{})
				w := NewWriter(log, silencedFrom(second(c.set)))
				a := pendingSince(1, "namespace", "shop")
				a.Unconfirmed = c.restored
				silenced := func() period.Set {
					return Reader{log}.Read(minutes(0, 10), only("shop")).Episodes[a.Labels][0].Silenced
				}
				for _, at := range c.records {
					time.Sleep(time.Until(second(at)))
					if at >= 210 {
						a.State = alert.Firing
						a.FiredAt = second(180)
					}
					w.Record(second(at-30), []alert.Alert{a}, true)
					if got := silenced(); at < c.want && len(got) > 0 {
						t.Errorf("second %d has the future silence %v", at, got)
					}
				}
				record(w, 10, a)
				want := period.Set{{From: second(c.want).Unix(), To: Ongoing}}
				if got := silenced(); !slices.Equal(got, want) {
					t.Errorf("got %v, want %v", got, want)
				}
			})
		})
	}
}
