package remotewrite

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// A store that knows only 1.0 says so in one of these ways.
func TestOldStores(t *testing.T) {
	for name, code := range map[string]int{"as specified": 415, "as if it had taken it": 204, "as damaged": 400} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store := newNode(t, time.Minute), remotewritetest.NewStore()
				n.sample()
				old := 0
				store.SetFault(func(r *http.Request) (*http.Response, error) {
					if r.Header.Get("Content-Type") != "application/x-protobuf" || r.Header.Get("X-Prometheus-Remote-Write-Version") != "0.1.0" {
						return remotewritetest.Response(code, "what is this?"), nil
					}
					old++
					return remotewritetest.Response(204, ""), nil
				})
				s, stop := n.start(store, io.Discard)
				defer stop()
				n.live(time.Minute)
				if p := reportOf(s); p.Protocol != "1.0" || len(p.Problems) > 0 || old == 0 || len(store.Requests) != old+1 {
					t.Errorf("%d of %d requests are of 1.0, status %+v", old, len(store.Requests), p)
				}
			})
		})
	}
}

// If a store rejects old samples, the sender skips most of them instead of sending them.
func TestTooOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 20*time.Hour), remotewritetest.NewStore()
		n.sample()
		oldest := time.Now().Add(-time.Hour).Unix()
		s, stop := n.start(store, io.Discard)
		defer stop()
		store.SetFault(func(r *http.Request) (*http.Response, error) {
			if s.mark.To >= oldest {
				return store.Take(r)
			}
			resp := remotewritetest.Response(400, "out of bounds")
			resp.Header.Set("X-Prometheus-Remote-Write-Samples-Written", "0")
			return resp, nil
		})
		n.live(6 * time.Minute)
		p := reportOf(s)
		if !p.SentUntil.Equal(*p.Newest) || len(p.Problems) > 0 || p.Refused == 0 || p.Refused > p.Written || p.Skipped[skipTooOld] < 16*3600 || s.version != v2 {
			t.Errorf("status %+v", p)
		}
	})
}

// What a store refuses for good is not sent again; for anything else, the sender waits.
func TestAnswers(t *testing.T) {
	for _, c := range []struct {
		status    int
		text      string
		requests  int // at most, in five minutes
		sent      bool
		says, log string
	}{
		{400, "out of order", 75, true, "out-of-order time window", "level=WARN msg=failing"},
		{409, "conflict", 75, true, "out-of-order time window", "status 409"},
		{400, `unsupported path requested: "/write"`, 15, false, "Check the path", "status 400"},
		{500, "too old sample", 75, true, "out-of-order time window", "status 500"},
		{500, "too old sample; replica is down", 15, false, "See the store's log.", "status 500"},
		{401, "", 15, false, "X-Scope-OrgID", "status 401"},
		{404, "", 15, false, "/api/v1/push for Mimir", "status 404"},
		{413, "", 400, true, "requests of 1 MB", "status 413"},
		{429, "", 15, false, "limits the rate", "status 429"},
		{301, "", 15, false, `target: "https://new/"`, "status 301"},
		{415, "", 30, false, "not a remote write endpoint", "neither version"},
		{503, strings.Repeat("x", 1<<20), 15, false, "See the store's log.", "xxx…"},
	} {
		t.Run(http.StatusText(c.status), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store := newNode(t, time.Minute), remotewritetest.NewStore()
				n.sample()
				store.SetFault(func(*http.Request) (*http.Response, error) { return remotewritetest.Response(c.status, c.text), nil })
				var log bytes.Buffer
				s, stop := n.start(store, &log)
				defer stop()
				n.live(5 * time.Minute)
				p := reportOf(s)
				if len(p.Problems) != 1 || !strings.Contains(p.Problems[0], c.says) {
					t.Errorf("problems %q, want %q", p.Problems, c.says)
				}
				if sent := p.SentUntil != nil && p.SentUntil.Equal(*p.Newest); sent != c.sent || len(store.Requests) > c.requests {
					t.Errorf("%d requests, sent %v, want %v", len(store.Requests), sent, c.sent)
				}
				if !strings.Contains(log.String(), c.log) || strings.Count(log.String(), "msg=") != strings.Count(log.String(), "skips history")+1 || log.Len() > 1000 {
					t.Errorf("it logs %s", &log)
				}
			})
		})
	}
}

// A store is left alone for as long as it asks, within bounds, at the URL as it was given.
func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"": 0, "120": 2 * time.Minute, "-5": 0, "99999999999999": maxRetryAfter,
		"Fri, 31 Dec 1999 00:00:00 GMT": 0, "Thu, 31 Dec 2099 00:00:00 GMT": maxRetryAfter,
	} {
		synctest.Test(t, func(t *testing.T) {
			const address = "http://store/a%2Fb/push/?tenant=c"
			s, to := newStore(&Config{URL: address}, "test", nil), remotewritetest.NewStore()
			s.transport = to
			to.SetFault(func(*http.Request) (*http.Response, error) {
				resp := remotewritetest.Response(http.StatusTooManyRequests, "")
				resp.Header.Set("Retry-After", header)
				return resp, nil
			})
			began := time.Now()
			err := s.write(t.Context(), &Request{}, func(error) bool { return len(to.Requests) < 2 })
			if backoff := time.Since(began) - want; err == nil || backoff < minRetry || backoff > 2*minRetry {
				t.Errorf("Retry-After %q: again after %v: %v", header, time.Since(began), err)
			}
			if again := to.Requests[1]; again.URL.String() != address || again.Header.Get("Retry-Attempt") != "1" {
				t.Errorf("to %v with %v", again.URL, again.Header)
			}
		})
	}
}

// A sender that is relieved stops waiting for the store.
func TestRelievedInOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, time.Minute), remotewritetest.NewStore()
		var requests atomic.Int32
		store.SetFault(func(*http.Request) (*http.Response, error) { requests.Add(1); return nil, remotewritetest.ErrDown })
		var relieved atomic.Bool
		_, stop := n.start(store, io.Discard, func(s *Sender) { s.isRelieved = relieved.Load })
		defer stop()
		n.live(5 * time.Minute)
		before := requests.Swap(0)
		relieved.Store(true)
		n.live(10 * time.Minute)
		if after := requests.Load(); before == 0 || after > 1 {
			t.Errorf("%d requests before it was relieved, %d after", before, after)
		}
	})
}

// A feed that is not ready keeps the mark for as long as it likes, and is no failure.
func TestNotYet(t *testing.T) {
	for name, c := range map[string]struct {
		pod      string
		size     int
		wantPods int // that arrive meanwhile
	}{
		"groups":         {pod: "", size: 1},
		"second request": {pod: "cart", size: 1, wantPods: 1},
		"same request":   {pod: "cart", size: maxRequest},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store := newNode(t, 0), remotewritetest.NewStore()
				attempts := 0
				n.setFailure(func(pod string) error {
					if pod != c.pod {
						return nil
					}
					attempts++
					return fmt.Errorf("a node is missing: %w", ErrNotYet)
				})
				var log bytes.Buffer
				s, stop := n.start(store, &log, func(s *Sender) { s.interval, s.size.usual = time.Minute, c.size })
				defer stop()
				n.live(10 * time.Minute)
				if attempts != 40 || len(store.Requests) != c.wantPods || len(store.Got) != c.wantPods*seriesPerPod {
					t.Errorf("%d attempts sent %d series in %d requests", attempts, len(store.Got), len(store.Requests))
				}
				if s.Err() != nil || log.Len() > 0 || testutil.ToFloat64(s.metrics.failures) > 0 {
					t.Errorf("error %v, log %s", s.Err(), &log)
				}
				n.setFailure(nil)
				n.live(10 * time.Minute)
				time.Sleep(time.Minute)
				store.Check(t, n.want)
				if p := reportOf(s); p.Written != n.want.Count() || len(p.Skipped) > 0 {
					t.Errorf("want %d samples, each once: %+v", n.want.Count(), p)
				}
			})
		})
	}
}
