package holder

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const slot = 15 * time.Second

var quiet = slog.New(slog.DiscardHandler)

// A fleet is a set of agents on an in-memory network. The test acts as their aggregator.
type fleet struct {
	t          *testing.T
	authority  *identitytest.Authority
	aggregator *identity.Source

	mu        sync.Mutex
	members   map[string]roster.Member
	dead      map[string]bool
	listeners map[string]*memnet.Listener // by address
	dials     int                         // by agents
}

// simulate runs a test in simulated time.
func simulate(t *testing.T, test func(*testing.T, *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		authority, err := identitytest.New(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		f := &fleet{t: t, authority: authority, members: map[string]roster.Member{}, dead: map[string]bool{}, listeners: map[string]*memnet.Listener{}}
		f.aggregator = f.identity(identity.Aggregator, "aggregator")
		test(t, f)
	})
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) identity(role identity.Role, name string) *identity.Source {
	peer := identity.Peer{Role: role, Name: name}
	cert, err := f.authority.IssueInMemory(peer)
	f.must(err)
	roots := x509.NewCertPool()
	roots.AddCert(f.authority.Cert)
	id := identity.New(peer, quiet, prometheus.NewRegistry())
	f.must(id.Install(cert, roots))
	return id
}

// stranger returns an identity that trusts the fleet's authority, but was issued by another.
func (f *fleet) stranger(peer identity.Peer) *identity.Source {
	other, err := identitytest.New(f.t.TempDir())
	f.must(err)
	cert, err := other.IssueInMemory(peer)
	f.must(err)
	roots := x509.NewCertPool()
	roots.AddCert(f.authority.Cert)
	roots.AddCert(other.Cert)
	id := identity.New(peer, quiet, prometheus.NewRegistry())
	f.must(id.Install(cert, roots))
	return id
}

func (f *fleet) lookup(_ identity.Role, name string) (roster.Departure, roster.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch m, ok := f.members[name]; {
	case f.dead[name]:
		return roster.Departure{Member: m}, roster.Dead
	case ok:
		return roster.Departure{Member: m}, roster.Alive
	}
	return roster.Departure{}, roster.Unknown
}

func (f *fleet) dial(ctx context.Context, network, address string) (net.Conn, error) {
	f.mu.Lock()
	l := f.listeners[address]
	f.dials++
	f.mu.Unlock()
	if l == nil {
		return nil, syscall.ECONNREFUSED
	}
	return l.Dial(ctx, network, address)
}

// change modifies the fleet's state under its lock.
func (f *fleet) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// An agent is a Holder with its ring and its server. The test does its sampling.
type agent struct {
	*Holder
	f       *fleet
	name    string
	address string
	disk    vfs.FS
	stop    func()
}

// start starts an agent with an empty disk.
func (f *fleet) start(name string) *agent { return f.startOn(name, vfs.NewMem(), slot) }

func (f *fleet) startOn(name string, disk vfs.FS, resolution time.Duration) *agent {
	f.mu.Lock()
	at := netip.MustParseAddrPort(fmt.Sprintf("192.0.2.%d:9810", len(f.listeners)+1))
	listener := memnet.Listen(at)
	f.listeners[at.String()] = listener
	f.members[name] = roster.Member{Name: name, Role: identity.Agent, Addr: at.Addr(), PeerPort: at.Port(), Start: time.Now(), Capabilities: Capabilities}
	f.mu.Unlock()

	reg, id := prometheus.NewRegistry(), f.identity(identity.Agent, name)
	r := ring.Open(ring.Config{Dir: "data", Node: name, FS: disk, Resolution: resolution, Retention: 24 * time.Hour}, quiet, reg)
	a := &agent{f: f, name: name, address: at.String(), disk: disk, Holder: New(Config{
		Node: name, Resolution: resolution, Retention: 24 * time.Hour, Dir: "data", FS: disk, Budget: DefaultBudget, SeriesBudget: 1 << 20,
		Ring: r, ID: id, Lookup: f.lookup, Dial: f.dial,
	}, quiet, reg)}
	server := obs.Server{Name: "peer", Listener: listener, TLS: id.MemberConfig(), Handler: a.Handler(http.NotFoundHandler()), WriteTimeout: time.Minute}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { a.Run(ctx) })
	running.Go(func() {
		if err := obs.Serve(ctx, quiet, server); err != nil {
			f.t.Error(err)
		}
	})
	a.stop = sync.OnceFunc(func() {
		a.Finish(ctx)
		cancel()
		running.Wait()
		f.must(a.Close())
		f.must(r.Close())
	})
	f.t.Cleanup(a.stop)
	synctest.Wait()
	return a
}

// sample appends the slot of a time.
func (a *agent) sample(at time.Time) {
	a.f.t.Helper()
	var s model.Sample
	s.Set(model.CPU, uint64(at.Unix()%1000))
	a.f.must(a.cfg.Ring.Append(model.SlotOf(at, a.cfg.Resolution), &model.Scrape{Groups: []model.PodSamples{
		{Samples: []model.Sample{s}}, {Pod: model.PodRef{Namespace: "shop", Name: a.name, UID: "1"}, Samples: []model.Sample{s}},
	}}))
}

// fill appends the slots from one age up to, but not including, another.
func (a *agent) fill(from, to time.Duration) *agent {
	for age := from; age > to; age -= a.cfg.Resolution {
		a.sample(time.Now().Add(-age))
	}
	return a
}

// live samples for a while.
func (a *agent) live(d time.Duration) {
	for ; d > 0; d -= a.cfg.Resolution {
		a.sample(time.Now())
		time.Sleep(a.cfg.Resolution)
	}
}

// request sends a request to the agent as the member id, and returns the status and the body.
func (a *agent) request(id *identity.Source, method, target string, grant copies.Grant, body []byte) (int, []byte) {
	a.f.t.Helper()
	req, err := http.NewRequestWithContext(a.f.t.Context(), method, "https://"+a.address+target, bytes.NewReader(body))
	a.f.must(err)
	req.Header.Set(grantHeader, string(grant))
	a.f.mu.Lock()
	transport := &http.Transport{DialContext: a.f.listeners[a.address].Dial, TLSClientConfig: id.ClientConfig(a.cfg.ID.Self()), DisableKeepAlives: true}
	a.f.mu.Unlock()
	resp, err := transport.RoundTrip(req)
	a.f.must(err)
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	a.f.must(err)
	return resp.StatusCode, content
}

// order sends orders, and waits until the agents are idle.
func (a *agent) order(orders copies.Orders) {
	a.f.t.Helper()
	body, err := json.Marshal(orders)
	a.f.must(err)
	if status, content := a.request(a.f.aggregator, http.MethodPost, copies.Path, "", body); status != http.StatusOK {
		a.f.t.Fatalf("orders: status %d: %s", status, content)
	}
	synctest.Wait()
}

func (f *fleet) grant(node, holder string) copies.Grant {
	grant, err := copies.NewGrant(f.aggregator, node, holder)
	f.must(err)
	return grant
}

// mustHold orders a copy with a new grant.
func (a *agent) mustHold(node string, from ...string) {
	a.f.t.Helper()
	a.order(copies.Orders{Hold: []copies.Hold{{Node: node, From: from, Grant: a.f.grant(node, a.name)}}})
}

// copyOf returns the reported copy of a node, or the zero Copy.
func (a *agent) copyOf(node string) copies.Copy {
	a.f.t.Helper()
	synctest.Wait()
	var report copies.Report
	_, content := a.request(a.f.aggregator, http.MethodGet, copies.Path, "", nil)
	a.f.must(json.Unmarshal(content, &report))
	for _, c := range report.Copies {
		if c.Node == node {
			return c
		}
	}
	return copies.Copy{}
}

// expect checks the periods of a copy, and whether it follows.
func (a *agent) expect(node string, want period.Set, following bool) {
	a.f.t.Helper()
	if c := a.copyOf(node); len(want) == 0 || fmt.Sprint(c.Periods) != fmt.Sprint(want) || c.Following != following {
		a.f.t.Fatalf("copy of %s on %s: periods %v, following %t, error %q; want %v, %t", node, a.name, c.Periods, c.Following, c.Error, want, following)
	}
}

func (a *agent) periods() period.Set { return a.cfg.Ring.Periods() }
