package placement

import (
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
)

// A liveWorld is the [Inventory] of a world.
type liveWorld struct {
	t     *testing.T
	id    *identity.Source
	nodes Nodes

	mu                   sync.Mutex
	world                *world
	changed              chan struct{}
	hanging              map[string]bool
	requests, open, peak int
}

func (l *liveWorld) with(f func(w *world)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.world.now = time.Now()
	f(l.world)
}

func (l *liveWorld) View() (v *inventory.View) {
	l.with(func(w *world) { w.pass(0); v = w.input(0, w.reports()).view })
	return v
}

func (l *liveWorld) Changed() (c <-chan struct{}) {
	l.with(func(*world) { c = l.changed })
	return c
}

func (l *liveWorld) Refresh(context.Context, ...string) *inventory.View {
	l.with(func(*world) { close(l.changed); l.changed = make(chan struct{}) })
	return l.View()
}

func (l *liveWorld) Order(ctx context.Context, agent string, o copies.Orders) error {
	for _, h := range o.Hold {
		if _, err := h.Grant.Verify(l.id, h.Node, agent); err != nil {
			l.t.Error(err)
		}
	}
	l.with(func(*world) { l.requests++; l.open++; l.peak = max(l.peak, l.open) })
	defer l.with(func(*world) { l.open-- })
	if l.hanging[agent] {
		<-ctx.Done()
		return ctx.Err()
	}
	time.Sleep(10 * time.Millisecond)
	l.with(func(w *world) { w.obey(w.machines[agent], &o) })
	return nil
}

// newCA gives id a certificate of a new CA, and adds that to roots.
func newCA(t *testing.T, id *identity.Source, roots *x509.CertPool) {
	t.Helper()
	authority, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	roots.AddCert(authority.Cert)
	cert, err := authority.IssueInMemory(id.Self())
	if err = errors.Join(err, id.Install(cert, roots.Clone())); err != nil {
		t.Fatal(err)
	}
}

func TestKeeper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, names, roots := slog.New(slog.DiscardHandler), numbered(50), x509.NewCertPool()
		l := &liveWorld{
			t: t, world: newWorld(), changed: make(chan struct{}), hanging: map[string]bool{},
			id: identity.New(identity.Peer{Role: identity.Aggregator, Name: "aggregator"}, log, prometheus.NewRegistry()),
		}
		newCA(t, l.id, roots)
		l.with(func(w *world) {
			for _, name := range names {
				l.nodes.Set(w.join(name, hour).Node)
			}
		})
		k, err := New(Config{Copies: 2}, Sources{Inventory: l, Identity: l.id, Expected: func() []string { return names }, Nodes: &l.nodes}, log, prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { k.Run(ctx) })
		defer running.Wait()
		defer stop()
		after := func(d time.Duration, step string, ok func(w *world, s *Status) bool) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			l.with(func(w *world) {
				if s := *k.Status(); !ok(w, &s) {
					s.Nodes = nil
					t.Fatalf("%s: %d requests, up to %d at once, status %+v", step, l.requests, l.peak, s)
				}
				l.requests = 0
			})
		}

		after(5*time.Second, "start", func(_ *world, s *Status) bool { return s.Complete == 100 && l.peak == inFlight })
		after(5*time.Minute, "quiet", func(_ *world, s *Status) bool {
			return l.requests == 0 && time.Since(s.Round) <= quietInterval+minPause
		})

		var moved int
		l.with(func(w *world) { moved = len(w.machines["node-1"].copies) })
		l.nodes.Set(Node{Name: "node-1", Leaving: "cordoned"})
		after(5*time.Second, "cordon", func(_ *world, s *Status) bool { return moved > 0 && s.Surplus == moved && s.Short == 0 })

		l.with(func(w *world) { w.machines["node-2"].stopping = true })
		l.Refresh(ctx)
		after(5*time.Second, "stop", func(w *world, _ *Status) bool { return w.machines["node-2"].released })

		changed := time.Now()
		newCA(t, l.id, roots)
		after(quietInterval+5*time.Second, "new CA", func(w *world, _ *Status) bool {
			for name, m := range w.machines {
				for _, c := range m.copies {
					if c.issued.Before(changed) && name != "node-2" {
						return false
					}
				}
			}
			return true
		})

		l.with(func(w *world) {
			for _, name := range names[10:20] {
				l.hanging[name] = true
			}
			for _, name := range names[20:30] {
				w.remove(name)
			}
		})
		l.Refresh(ctx)
		after(15*time.Second, "agents hang", func(_ *world, s *Status) bool { return s.Short == 0 })
	})
}

func TestConfig(t *testing.T) {
	for want, c := range map[string]Config{
		"--copies -1": {Copies: -1}, "--copies 6": {Copies: 6}, `--holders "a in b"`: {Holders: "a in b"},
	} {
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want an error about %s", c, err, want)
		}
	}
	if _, err := New(Config{Holders: "pool=system"}, Sources{}, slog.New(slog.DiscardHandler), prometheus.NewRegistry()); !errors.Is(err, errNoLabels) {
		t.Errorf("--holders without nodes: %v", err)
	}
}
