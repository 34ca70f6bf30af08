package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/expected"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// settleTime is how long an aggregator waits for other members and for agents before it reports
// that it is ready. Joining takes a second or two. It does not wait longer, because the cluster cannot
// delete a namespace while an APIService has no ready pod.
const settleTime = 5 * time.Second

// A Gossip reports the members of the fleet. [roster.Roster] implements it, and documents the methods.
type Gossip interface {
	Snapshot() *roster.Snapshot
	Changed() <-chan struct{}
	Joined() bool
	KeyIDs() []string
}

// A liveRoster refers to the roster, which starts after the components that read it are
// constructed. Until then it is empty.
type liveRoster struct{ started atomic.Pointer[Gossip] }

// load returns nil until the roster has started.
func (l *liveRoster) load() Gossip {
	if g := l.started.Load(); g != nil {
		return *g
	}
	return nil
}

func (l *liveRoster) snapshot() *roster.Snapshot {
	if r := l.load(); r != nil {
		return r.Snapshot()
	}
	return &roster.Snapshot{}
}

// agents returns the live agents, and a channel that is closed when the roster changes. The
// channel is nil until the roster has started.
func (l *liveRoster) agents() ([]roster.Member, <-chan struct{}) {
	r := l.load()
	if r == nil {
		return nil, nil
	}
	changed := r.Changed() // before the snapshot, so that no change is missed
	return r.Snapshot().ByRole(identity.Agent), changed
}

// joined reports whether this process has reached another member.
func (l *liveRoster) joined() bool {
	r := l.load()
	return r != nil && r.Joined()
}

func (l *liveRoster) lookup(role identity.Role, name string) (roster.Departure, roster.State) {
	return l.snapshot().Lookup(role, name)
}

func (l *liveRoster) keyIDs() []string {
	if r := l.load(); r != nil {
		return r.KeyIDs()
	}
	return nil
}

// A membership starts the roster, and reports whether the aggregator has found its fleet.
type membership struct {
	cfg       roster.Config
	gossip    *liveRoster
	simulated Gossip // see Config.Gossip
	identity  *identity.Source
	authority Authority // nil if the certificate comes from files
	expected  debug.Expected
	file      *expected.File // nil without --expected-nodes-file
	alone     bool           // see Config.Standalone
	search    *agentSearch

	started time.Time    // when Run began; if alone, when New did
	since   atomic.Int64 // when the roster started, in Unix nanoseconds
}

// newMembership takes the expected nodes from Kubernetes, a file or the roster, in this order.
func newMembership(cfg Config, gossip *liveRoster, id *identity.Source, kube Connection, log *slog.Logger) (*membership, error) {
	m := &membership{cfg: cfg.Roster, gossip: gossip, simulated: cfg.Gossip, identity: id, authority: kube.Authority, alone: cfg.Standalone, started: time.Now()}
	m.cfg.Missing = m.missing
	listed := func() bool { return true }
	switch {
	case cfg.Standalone: // no node should have an agent
		m.expected = expected.FromRoster(gossip.snapshot)
	case kube.Expected != nil:
		m.expected = kube.Expected
		if kube.Listed != nil {
			listed = kube.Listed
		}
	case cfg.ExpectedFile != "":
		file, err := expected.OpenFile(cfg.ExpectedFile, log)
		if err != nil {
			return nil, fmt.Errorf("--expected-nodes-file: %w", err)
		}
		m.expected, m.file = file, file
	default:
		m.expected = expected.FromRoster(gossip.snapshot)
		// Other aggregators suggest that there are agents too, although the roster lists none.
		listed = func() bool { return len(gossip.snapshot().ByRole(identity.Aggregator)) <= 1 }
	}
	m.search = &agentSearch{gossip: gossip, expected: m.expected.Nodes, listed: listed, needsKeys: kube.Authority != nil}
	m.search.ended.Store(cfg.Standalone)
	return m, nil
}

// missing returns the addresses of the expected nodes whose agents are not in the roster: those
// in the file, or else the last known ones. The roster dials them. Otherwise, after a partition in
// which each side has declared the other dead, the sides would stay apart for minutes. The roster
// may call missing before join has stored it.
func (m *membership) missing() []string {
	switch {
	case m.gossip.load() == nil:
		return nil
	case m.file != nil:
		return m.file.Missing(m.gossip.snapshot())
	}
	return expected.LastSeen(m.expected.Nodes(), m.gossip.snapshot())
}

// join waits for a certificate and gossip keys, and then starts the roster. It returns no roster
// if gossip is simulated.
func (m *membership) join(ctx context.Context, log *slog.Logger, reg prometheus.Registerer) (*roster.Roster, error) {
	cfg, ready := m.cfg, m.identity.Ready()
	if m.authority != nil {
		cfg.Keys, ready = m.authority.GossipKeys, m.authority.Ready()
	}
	select {
	case <-ready:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	m.search.begin()
	if m.simulated != nil {
		m.use(m.simulated)
		return nil, nil
	}
	r, err := roster.Start(ctx, cfg, log, reg)
	if err != nil {
		return nil, err
	}
	m.use(r)
	return r, nil
}

func (m *membership) use(g Gossip) {
	m.since.Store(time.Now().UnixNano())
	m.gossip.started.Store(&g)
}

// settled returns an error while the roster has not started, and for up to settleTime afterwards
// while it lacks other members or agents.
func (m *membership) settled() error {
	if m.alone {
		return nil
	}
	if m.gossip.load() == nil {
		if m.authority != nil {
			if err := m.authority.Err(); err != nil {
				return err
			}
		}
		return errors.New("not joined yet")
	}
	switch {
	case m.waited():
		return nil
	case !m.gossip.joined():
		return errors.New("no other member was reached yet; see --join")
	case len(m.gossip.snapshot().ByRole(identity.Agent)) == 0 && len(m.expected.Nodes()) > 0:
		return errors.New("no agent is in the roster yet")
	}
	return nil
}

// waited reports whether settleTime has passed since the roster started.
func (m *membership) waited() bool { return time.Since(time.Unix(0, m.since.Load())) > settleTime }

// foundFleet returns the errors of settled and of the search.
func (m *membership) foundFleet() error { return errors.Join(m.settled(), m.search.err()) }

// inFleet is like foundFleet, but once the roster has started it also returns the error of connected.
func (m *membership) inFleet(connected func() error) error {
	if m.alone {
		return nil
	}
	if m.gossip.load() == nil {
		return m.settled()
	}
	return errors.Join(m.foundFleet(), connected())
}

// onceSettled delays requests until the aggregator has settled and read returns nil, at most until
// settleTime after its start. An aggregator that restarts within a second still receives requests, and would report
// an empty fleet. Probes are not delayed.
func (m *membership) onceSettled(read func() error, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		probe := r.URL.Path == "/healthz" || r.URL.Path == "/readyz"
		for !probe && time.Since(m.started) < settleTime && (m.foundFleet() != nil || read() != nil) && r.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		h.ServeHTTP(w, r)
	})
}
