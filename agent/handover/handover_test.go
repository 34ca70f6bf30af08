package handover

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	quiet = slog.New(slog.DiscardHandler)
	self  = identity.Peer{Role: identity.Agent, Name: "node-1"}
)

const (
	t0   = 1795230000 // a block's start
	slot = 15
)

func newRing(t *testing.T) *ring.Ring {
	t.Helper()
	r := ring.Open(ring.Config{Dir: "data", Node: self.Name, FS: vfs.NewMem(), Resolution: slot * time.Second, Retention: 24 * time.Hour, DiskTimeout: time.Minute}, quiet, prometheus.NewRegistry())
	t.Cleanup(func() { _ = r.Close() })
	return r
}

// fill appends slots from..to, by number.
func fill(t *testing.T, r *ring.Ring, from, to int64) {
	t.Helper()
	for i := from; i <= to; i++ {
		var s model.Sample
		s.Set(model.CPU, uint64(i))
		if err := r.Append(t0+i*slot, &model.Scrape{Groups: []model.PodSamples{{Samples: []model.Sample{s}}}}); err != nil {
			t.Fatal(err)
		}
	}
}

// held is how many slots the ring has, and the number of the newest.
func held(r *ring.Ring) (n int, newest int64) {
	s := r.Status()
	for _, b := range s.Blocks {
		n += b.Slots
	}
	if s.Open != nil {
		n += s.Open.Slots
	}
	return n, (s.Newest - t0) / slot
}

// load returns the identity of a peer.
func load(t *testing.T, ca *identitytest.Authority, p identity.Peer) *identity.Source {
	t.Helper()
	files, err := ca.Issue(p)
	if err != nil {
		t.Fatal(err)
	}
	id, err := identity.Load(files, quiet, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// A fault is what happens to the nth request for the history, from 1 on, which next would
// serve.
type fault func(n int64, w http.ResponseWriter, r *http.Request, next http.Handler)

// die closes the connection, as the end of the process does.
func die() { panic(http.ErrAbortHandler) }

// cut dies after some bytes.
type cut struct {
	http.ResponseWriter
	left int
}

func (c *cut) Write(b []byte) (int, error) {
	if len(b) < c.left {
		c.left -= len(b)
		return c.ResponseWriter.Write(b)
	}
	_, _ = c.ResponseWriter.Write(b[:c.left])
	_ = http.NewResponseController(c.ResponseWriter).Flush()
	die()
	return 0, nil
}

// TestTake hands over between two rings while all sorts of things happen to the old agent.
func TestTake(t *testing.T) {
	const before, own, since = 200, 3, 1 // slots
	pass := func(_ int64, w http.ResponseWriter, r *http.Request, next http.Handler) { next.ServeHTTP(w, r) }
	for name, tt := range map[string]struct {
		fault  fault
		served identity.Peer // who answers; node-1's agent if it is empty
		want   string        // of the error; "" if the history is taken over
		slots  int
		asked  int64
	}{
		"well": {fault: pass, slots: before + since, asked: 2},
		"dies in the midst": {fault: func(_ int64, w http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(&cut{w, 500}, r)
		}, want: "damaged in transit", slots: own, asked: maxAttempts},
		"broken off once": {fault: func(n int64, w http.ResponseWriter, r *http.Request, next http.Handler) {
			if n == 1 {
				die()
			}
			next.ServeHTTP(w, r)
		}, slots: before + since, asked: 3},
		"killed before the last step": {fault: func(n int64, w http.ResponseWriter, r *http.Request, next http.Handler) {
			if n > 1 {
				die()
			}
			next.ServeHTTP(w, r)
		}, slots: before, asked: 2},
		"does not know how": {fault: func(_ int64, w http.ResponseWriter, r *http.Request, _ http.Handler) {
			http.NotFound(w, r)
		}, want: errRefused.Error(), slots: own, asked: 1},
		"hangs": {fault: func(_ int64, _ http.ResponseWriter, r *http.Request, _ http.Handler) {
			<-r.Context().Done()
		}, want: "canceled", slots: own, asked: 1},
		"is gone":              {fault: pass, want: "connection refused", slots: own},
		"another node's agent": {fault: pass, served: identity.Peer{Role: identity.Agent, Name: "node-2"}, want: "wrong_name", slots: own, asked: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ca, err := identitytest.New(t.TempDir())
				if err != nil {
					t.Fatal(err)
				}
				old, r := newRing(t), newRing(t)
				fill(t, old, 1, before)
				fill(t, r, before-own+1, before)

				var asked atomic.Int64
				giver := &Server{Node: self.Name, Ring: old, Mark: func() string { return fmt.Sprint(held(old)) }, OnRequest: func() {}, Log: quiet}
				who := tt.served
				if who.Name == "" {
					who = self
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				server := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					n := asked.Add(1)
					if name == "hangs" {
						cancel()
					}
					tt.fault(n, w, r, Handler(giver, http.NotFoundHandler()))
				})}
				listener := memnet.Listen(netip.MustParseAddrPort("192.0.2.2:9810"))
				secure := tls.NewListener(listener, load(t, ca, who).ServerConfig(identity.Aggregator, self))
				go func() { _ = server.Serve(secure) }()
				defer server.Close()
				if name == "is gone" {
					_ = listener.Close()
				}

				taker := Client{Ring: r, ID: load(t, ca, self), Log: quiet, dial: listener.Dial, Between: func(f func() error) error {
					fill(t, old, before+1, before+since)
					return f()
				}}
				mark, err := taker.Fetch(ctx, listener.Addr().String())
				if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
					t.Errorf("error %v, want %q", err, tt.want)
				}
				if n, newest := held(r); n != tt.slots || err == nil && mark != fmt.Sprint(n, newest) {
					t.Errorf("%d slots up to %d, want %d; mark %q", n, newest, tt.slots, mark)
				}
				if n := asked.Load(); n != tt.asked {
					t.Errorf("asked %d times, want %d", n, tt.asked)
				}
				fill(t, r, 1000, 1001) // it goes on
			})
		})
	}
}

// The agent of another node cannot take the history. Package holder tests the other routes.
func TestOnly(t *testing.T) {
	ca, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := newRing(t)
	fill(t, r, 1, 5)
	giver := &Server{Node: self.Name, Ring: r, Mark: func() string { return "" }, OnRequest: func() {}, Log: quiet}
	server := httptest.NewUnstartedServer(Handler(giver, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	server.TLS = load(t, ca, self).MemberConfig()
	server.StartTLS()
	defer server.Close()
	for peer, want := range map[identity.Peer][2]int{
		self:                                   {200, 400},
		{Role: identity.Aggregator, Name: "a"}: {200, 400},
		{Role: identity.Agent, Name: "node-2"}: {403, 403},
	} {
		client := http.Client{Transport: &http.Transport{
			TLSClientConfig: load(t, ca, peer).ClientConfig(self), DisableKeepAlives: true,
		}}
		for i, path := range []string{Path + "?after=0", Path} {
			resp, err := client.Get(server.URL + path)
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			if resp.StatusCode != want[i] {
				t.Errorf("%s asks for %s: status %d, want %d", peer, path, resp.StatusCode, want[i])
			}
		}
	}
}
