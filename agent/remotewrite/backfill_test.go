package remotewrite

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// defaults gives a sender the default limits.
func defaults(s *Sender) { s.limits, _ = Backfill{}.parse() }

// longestGap returns the longest time without a sample of the node's memory, from a start on.
func (r *receiver) longestGap(start time.Time) (longest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	values, last := r.got[`__name__="node_memory_working_set_bytes",cluster="test",node="node-1"`], start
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
		"beyond retention": {outage: 2 * time.Hour, change: func(s *Sender) { s.agent.Retention = time.Hour }, reason: skipExpired, skipped: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store, start := newNode(t, c.history), newReceiver(), time.Now().Add(-c.history)
				n.sample()
				var log bytes.Buffer
				s, stop := n.start(t.TempDir(), store, &log, c.change)
				defer stop()
				n.live(time.Minute)
				store.setFault(func(*http.Request) (*http.Response, error) { return nil, errAway })
				n.live(c.outage)
				store.setFault(nil)
				n.live(10 * time.Minute)

				const tolerance = maxRetry + 3*slotSeconds*time.Second
				p := s.data().(status)
				reported := time.Duration(p.Skipped[c.reason]) * time.Second
				if gap := store.longestGap(start); (gap-c.skipped).Abs() > tolerance || (reported-c.skipped).Abs() > tolerance {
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

// With the defaults, a fleet of full nodes stays within Mimir's default limits and catches up.
// The test runs one agent against its share of the limits.
func TestBackfillRate(t *testing.T) {
	for nodes, catchUp := range map[int]time.Duration{1: 2 * time.Minute, 5: 7 * time.Minute} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) { testBackfillRate(t, nodes, catchUp) })
	}
}

func TestBackfillRate_Slow(t *testing.T) {
	testenv.Slow(t, "sends 45 minutes of a full node")
	testBackfillRate(t, 20, 31*time.Minute)
}

func testBackfillRate(t *testing.T, nodes int, catchUp time.Duration) {
	const mimirRate, mimirBurst = 10_000, 200_000
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 20*time.Minute), newReceiver()
		sample := func() { // without the expected values, which are slow to compute
			for ; n.slot <= time.Now().Unix(); n.slot += slotSeconds {
				if err := n.ring.Append(n.slot, fullScrape(110, n.slot)); err != nil {
					t.Fatal(err)
				}
			}
		}
		sample()
		burst := mimirBurst / float64(nodes)
		tokens, least, last := burst, burst, time.Now()
		s, stop := n.start(t.TempDir(), store, io.Discard, defaults, func(s *Sender) {
			s.size.usual, s.pacer.agents = maxRequest, func() int { return nodes }
			store.setFault(func(r *http.Request) (*http.Response, error) {
				tokens = math.Min(burst, tokens+time.Since(last).Seconds()*mimirRate/float64(nodes)) - float64(s.request.samples)
				least, last = min(least, tokens), time.Now()
				return new(discard).RoundTrip(r)
			})
		})
		for end := time.Now().Add(catchUp); time.Now().Before(end); time.Sleep(slotSeconds * time.Second) {
			sample()
		}
		stop()
		if behind := model.SlotOf(time.Now(), slotSeconds*time.Second) - s.mark.Sent; least < 0 || behind > 2*slotSeconds {
			t.Errorf("%.0f samples were left of the burst, and the store is %d s behind", least, behind)
		}
	})
}

// After status 429, the backfill continues at its lowest speed for a while.
func TestBackfillSlowsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 3*time.Hour), newReceiver()
		n.sample()
		s, stop := n.start(t.TempDir(), store, io.Discard)
		defer stop()
		n.live(time.Minute)
		store.setFault(func(*http.Request) (*http.Response, error) {
			store.setFault(nil)
			return response(http.StatusTooManyRequests, ""), nil
		})
		n.live(5 * time.Minute)
		before := *s.data().(status).SentUntil
		n.live(4 * time.Minute)
		if sent := s.data().(status).SentUntil.Sub(before); (sent - 6*time.Minute).Abs() > 2*slotSeconds*time.Second {
			t.Errorf("%v of history in 4 minutes, want 6 minutes", sent)
		}
		n.live(6 * time.Minute)
		store.check(t, n.want)
	})
}
