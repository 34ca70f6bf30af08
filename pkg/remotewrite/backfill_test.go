package remotewrite

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// defaults gives a sender the default limits.
func defaults(s *Sender) { s.limits, _ = Backfill{}.parse() }

// longestGap returns the longest time without a sample of one series, from a start on.
func longestGap(r *remotewritetest.Store, start time.Time) (longest time.Duration) {
	values, last := r.Got[`__name__="metric_0",pod="pay"`], start
	for at := start; at.Before(time.Now()); at = at.Add(time.Second) {
		if _, ok := values[at.UnixMilli()]; ok {
			last = at
		}
		longest = max(longest, at.Sub(last))
	}
	return longest
}

// History beyond a limit is skipped, and reported in the log, the status and a metric.
func TestSkippedHistory(t *testing.T) {
	for name, c := range map[string]struct {
		history, outage time.Duration
		change          func(*Sender)
		reason          string
		skipped         time.Duration
	}{
		"new store":        {history: 2 * time.Hour, change: defaults, reason: skipInitial, skipped: 105 * time.Minute},
		"short history":    {history: 10 * time.Minute, change: defaults},
		"outage":           {outage: 2 * time.Hour, change: defaults},
		"beyond the limit": {outage: 2 * time.Hour, change: func(s *Sender) { s.limits.max = 1800 }, reason: skipMax, skipped: 90 * time.Minute},
		"no backfill":      {outage: time.Hour, change: func(s *Sender) { s.limits.max = 0 }, reason: skipMax, skipped: 59 * time.Minute},
		"beyond retention": {outage: 2 * time.Hour, change: func(s *Sender) { s.retention = time.Hour }, reason: skipExpired, skipped: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store, start := newNode(t, c.history), remotewritetest.NewStore(), time.Now().Add(-c.history)
				n.sample()
				var log bytes.Buffer
				s, stop := n.start(store, &log, c.change)
				defer stop()
				n.live(time.Minute)
				store.SetFault(func(*http.Request) (*http.Response, error) { return nil, remotewritetest.ErrDown })
				n.live(c.outage)
				store.SetFault(nil)
				n.live(10 * time.Minute)

				const tolerance = maxRetry + 3*slotSeconds*time.Second
				p := reportOf(s)
				reported := time.Duration(p.Skipped[c.reason]) * time.Second
				if gap := longestGap(store, start); (gap-c.skipped).Abs() > tolerance || (reported-c.skipped).Abs() > tolerance {
					t.Errorf("the store misses %v and the status reports %v, want %v", gap, p.Skipped, c.skipped)
				}
				if c.reason == "" {
					if len(p.Skipped) > 0 {
						t.Errorf("skipped %v", p.Skipped)
					}
				} else if testutil.ToFloat64(s.metrics.skipped.WithLabelValues(c.reason)) != reported.Seconds() || strings.Count(log.String(), "reason="+c.reason) != 1 {
					t.Errorf("the metric or the log lacks %s: %s", c.reason, &log)
				}
			})
		})
	}
}

// After status 429, the backfill continues at its lowest speed for a while.
func TestBackfillSlowsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 3*time.Hour), remotewritetest.NewStore()
		n.sample()
		s, stop := n.start(store, io.Discard)
		defer stop()
		n.live(time.Minute)
		store.SetFault(func(*http.Request) (*http.Response, error) {
			store.SetFault(nil)
			return remotewritetest.Response(http.StatusTooManyRequests, ""), nil
		})
		n.live(5 * time.Minute)
		before := *reportOf(s).SentUntil
		n.live(4 * time.Minute)
		if sent := reportOf(s).SentUntil.Sub(before); (sent - 6*time.Minute).Abs() > 2*slotSeconds*time.Second {
			t.Errorf("%v of history in 4 minutes, want 6 minutes", sent)
		}
		n.live(6 * time.Minute)
		store.Check(t, n.want)
	})
}
