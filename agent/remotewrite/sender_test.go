package remotewrite

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

var testConfig = Config{
	URL: "http://store/api/v1/push", Backfill: Backfill{Initial: "1d"}, Labels: Pairs{Values: map[string]string{"cluster": "test"}},
	Sources: "proc,host,cadvisor,kubelet",
}

// sender returns a sender of the node that is not running.
func (n *node) sender(dir string, to http.RoundTripper, log io.Writer) *Sender {
	s := New(testConfig, Agent{Node: "node-1", Resolution: slotSeconds * time.Second, Dir: dir}, n.ring, slog.New(slog.NewTextHandler(log, nil)), prometheus.NewRegistry())
	s.store.transport = to
	s.size.usual = 1 << 10 // so that there are several requests for a few pods
	return s
}

// start starts a sender, which may be changed before. The returned function ends it.
func (n *node) start(dir string, to http.RoundTripper, log io.Writer, change ...func(*Sender)) (s *Sender, stop func()) {
	s = n.sender(dir, to, log)
	for _, f := range change {
		f(s)
	}
	ctx, cancel := context.WithCancel(n.t.Context())
	done := make(chan struct{})
	go func() { defer close(done); s.Run(ctx) }()
	return s, func() { cancel(); <-done }
}

// live lets time pass in which the node is sampled.
func (n *node) live(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		n.sample()
		time.Sleep(slotSeconds * time.Second)
	}
	synctest.Wait()
}

// What a store missed, before it was known and while it was away, is sent, also by an
// agent that was restarted.
func TestNothingIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store, dir := newNode(t, 2*time.Hour), newReceiver(), t.TempDir()
		var log bytes.Buffer
		n.sample()
		_, stop := n.start(dir, store, &log)
		n.live(5 * time.Minute)
		store.check(t, n.want)
		if log.Len() > 0 {
			t.Errorf("it logs %s", &log)
		}

		store.setFault(func(*http.Request) (*http.Response, error) { return nil, errAway })
		n.live(10 * time.Minute)
		stop()
		n.live(20 * time.Minute)
		if lines := strings.Count(log.String(), "\n"); lines != 1 || !strings.Contains(log.String(), "level=WARN msg=failing") {
			t.Errorf("it logs %s", &log)
		}
		log.Reset()
		s, stop := n.start(dir, store, &log)
		defer stop()
		n.live(time.Minute)
		if p := s.data().(status).Problems; len(p) != 1 || !strings.Contains(p[0], "the store cannot be reached: connection refused") {
			t.Errorf("problems %q", p)
		}
		before := len(store.requests)
		store.setFault(nil)
		n.live(3 * time.Minute)
		store.check(t, n.want)
		if lines := strings.Count(log.String(), "\n"); lines != 2 || !strings.Contains(log.String(), "msg=recovered") {
			t.Errorf("it logs %s", &log)
		}
		if n := len(store.requests) - before; n > 40 {
			t.Errorf("%d requests for half an hour", n)
		}
		if p := s.data().(status); len(p.Problems) > 0 || p.Refused > 0 || !p.SentUntil.Equal(*p.Newest) {
			t.Errorf("status %+v", p)
		}
	})
}

// The next agent of a node goes on where the old one was, which sends nothing as long as
// that one is there, and again when it is gone.
func TestNextAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 2*time.Hour), newReceiver()
		n.sample()
		var relieved atomic.Bool
		old, stopOld := n.start(t.TempDir(), store, io.Discard, func(s *Sender) { s.agent.Relieved = relieved.Load })
		defer stopOld()
		n.live(10 * time.Minute)
		before := len(store.requests)

		relieved.Store(true)
		_, stop := n.start(t.TempDir(), store, io.Discard, func(s *Sender) {
			if err := s.Resume(old.Mark()); err != nil {
				t.Error(err)
			}
		})
		n.live(5 * time.Minute)
		store.check(t, n.want)
		if n := len(store.requests) - before; n == 0 || n > 100 {
			t.Errorf("%d requests for five minutes, %d for the ten before", n, before)
		}
		stop()
		n.live(time.Minute)
		relieved.Store(false)
		n.live(5 * time.Minute)
		store.refused = 0 // what it had already
		store.check(t, n.want)
	})
}

// Marks of others are of no use, and do no harm.
func TestUselessMark(t *testing.T) {
	var none *Sender
	if none.Mark() != "" || none.Resume("{}") != nil {
		t.Error("there is remote write where there is none")
	}
	s := New(testConfig, Agent{Node: "node-1", Dir: t.TempDir()}, nil, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if got := s.Mark(); got != "" {
		t.Errorf("at first it has the mark %s", got)
	}
	for text, ok := range map[string]bool{"": true, `{"store":"another","sent":1}`: true, "nonsense": false} {
		if err := s.Resume(text); (err == nil) != ok || s.Mark() != "" {
			t.Errorf("%q: mark %s, %v", text, s.Mark(), err)
		}
	}
}

// Answers are lost, and the agent is killed: the store may get samples twice, but misses
// none.
func TestLostAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store, dir := newNode(t, time.Hour), newReceiver(), t.TempDir()
		n.sample()
		for i := range 30 {
			s, stop := n.start(dir, store, io.Discard)
			lost := 0
			store.setFault(func(r *http.Request) (*http.Response, error) {
				resp, err := store.take(r)
				if lost++; lost%3 == i%3 {
					return nil, errAway
				}
				return resp, err
			})
			n.live(time.Duration(i%4) * 20 * time.Second)
			killed := s.file.path
			mark, err := os.ReadFile(killed)
			stop()
			if err == nil && i%2 == 0 { // as it was before the end
				if err := os.WriteFile(killed, mark, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		store.setFault(nil)
		_, stop := n.start(dir, store, io.Discard)
		defer stop()
		n.live(3 * time.Minute)
		store.refused = 0
		store.check(t, n.want)
	})
}

// A store that knows only 1.0 says so in one of these ways.
func TestOldStores(t *testing.T) {
	for name, code := range map[string]int{"as specified": 415, "as if it had taken it": 204, "as damaged": 400} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store := newNode(t, time.Minute), newReceiver()
				n.sample()
				old := 0
				store.setFault(func(r *http.Request) (*http.Response, error) {
					if r.Header.Get("Content-Type") != "application/x-protobuf" || r.Header.Get("X-Prometheus-Remote-Write-Version") != "0.1.0" {
						return response(code, "what is this?"), nil
					}
					old++
					return response(204, ""), nil
				})
				s, stop := n.start(t.TempDir(), store, io.Discard)
				defer stop()
				n.live(time.Minute)
				if p := s.data().(status); p.Protocol != "1.0" || len(p.Problems) > 0 || old == 0 || len(store.requests) != old+1 {
					t.Errorf("%d of %d requests are of 1.0, status %+v", old, len(store.requests), p)
				}
			})
		})
	}
}

// If a store rejects old samples, the sender skips most of them instead of sending them.
func TestTooOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 20*time.Hour), newReceiver()
		n.sample()
		oldest := time.Now().Add(-time.Hour).Unix()
		s, stop := n.start(t.TempDir(), store, io.Discard)
		defer stop()
		store.setFault(func(r *http.Request) (*http.Response, error) {
			if s.mark.To >= oldest {
				return store.take(r)
			}
			resp := response(400, "out of bounds")
			resp.Header.Set("X-Prometheus-Remote-Write-Samples-Written", "0")
			return resp, nil
		})
		n.live(6 * time.Minute)
		p := s.data().(status)
		if !p.SentUntil.Equal(*p.Newest) || len(p.Problems) > 0 || p.Refused == 0 || p.Refused > p.Written || p.Skipped[skipTooOld] < 16*3600 || s.version != v2 {
			t.Errorf("status %+v", p)
		}
	})
}

// What a store refuses for good is not sent again; for anything else, the agent waits.
func TestAnswers(t *testing.T) {
	for _, c := range []struct {
		status    int
		text      string
		requests  int // at most, in five minutes
		sent      bool
		says, log string
	}{
		{400, "out of order", 30, true, "out-of-order time window", "level=WARN msg=failing"},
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
				n, store := newNode(t, time.Minute), newReceiver()
				n.sample()
				store.setFault(func(*http.Request) (*http.Response, error) { return response(c.status, c.text), nil })
				var log bytes.Buffer
				s, stop := n.start(t.TempDir(), store, &log)
				defer stop()
				n.live(5 * time.Minute)
				p := s.data().(status)
				if len(p.Problems) != 1 || !strings.Contains(p.Problems[0], c.says) {
					t.Errorf("problems %q, want %q", p.Problems, c.says)
				}
				if sent := p.SentUntil != nil && p.SentUntil.Equal(*p.Newest); sent != c.sent || len(store.requests) > c.requests {
					t.Errorf("%d requests, sent %v, want %v", len(store.requests), sent, c.sent)
				}
				if !strings.Contains(log.String(), c.log) || strings.Count(log.String(), "\n") != 1 || log.Len() > 1000 {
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
			s, to := newStore(&Config{URL: address}, "test"), newReceiver()
			s.transport = to
			to.setFault(func(*http.Request) (*http.Response, error) {
				resp := response(http.StatusTooManyRequests, "")
				resp.Header.Set("Retry-After", header)
				return resp, nil
			})
			began := time.Now()
			err := s.write(t.Context(), &request{}, func(error) bool { return len(to.requests) < 2 })
			if backoff := time.Since(began) - want; err == nil || backoff < minRetry || backoff > 2*minRetry {
				t.Errorf("Retry-After %q: again after %v: %v", header, time.Since(began), err)
			}
			if again := to.requests[1]; again.URL.String() != address || again.Header.Get("Retry-Attempt") != "1" {
				t.Errorf("to %v with %v", again.URL, again.Header)
			}
		})
	}
}

// An agent that is relieved stops waiting for the store.
func TestRelievedInOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, time.Minute), newReceiver()
		var requests atomic.Int32
		store.setFault(func(*http.Request) (*http.Response, error) { requests.Add(1); return nil, errAway })
		var relieved atomic.Bool
		_, stop := n.start(t.TempDir(), store, io.Discard, func(s *Sender) { s.agent.Relieved = relieved.Load })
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

// Nodes send at moments that fill the slot, and none while it is sampled.
func TestMoments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes, slot = 6000, 15 * time.Second
		var perSecond [15]int
		for i := range nodes {
			s := &Sender{agent: Agent{Node: fmt.Sprint("node-", i), Resolution: slot}}
			wait := s.untilTurn()
			after := (wait - sampler.Phase(s.agent.Node, slot) + slot) % slot
			if wait <= 0 || wait > slot || after < slot/100 || after > slot*99/100 {
				t.Fatalf("it sends after %v, %v after it was sampled", wait, after)
			}
			perSecond[wait/time.Second%15]++
		}
		for second, n := range perSecond {
			if n < nodes/15*3/4 || n > nodes/15*5/4 {
				t.Errorf("%d nodes send in second %d", n, second)
			}
		}
	})
}
