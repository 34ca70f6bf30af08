// Package apiserver finds out whether the API server is down, or only this aggregator cannot reach it.
//
// Watches cannot show that in time. They stay open while the API server has lost etcd, and they retry slowly after it has
// returned. A [Monitor] therefore sends a request of its own. If that fails, it queries the other aggregators' monitors.
// It also checks that the API server accepts writes.
package apiserver

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// Path is the route of [Monitor.ServeHTTP].
const Path = "/peer/v1/apiserver"

const (
	// checkEvery is the interval of checks. All aggregators check at its multiples.
	checkEvery = 10 * time.Second
	// checkTimeout limits a check, and then the queries of the other aggregators.
	checkTimeout = 4 * time.Second
	// minFailures is how many checks in a row must fail. A single one may have met the restart of one of several API servers.
	minFailures = 2
	// minSuccesses is how many checks in a row end an outage. An API server that keeps crashing responds now and then.
	minSuccesses = 3
)

// A Config holds the collaborators of a [Monitor].
type Config struct {
	// Check returns an error if the API server does not respond, or is not ready.
	Check func(context.Context) error
	// Write, if not nil, returns an error if the API server does not store a change. That wraps [sharedstate.ErrNoStore]
	// if the aggregator may not write.
	Write func(context.Context) error
	// Peers returns the other aggregators, and Get sends a request to one of them.
	Peers func() []roster.Member
	Get   func(ctx context.Context, to roster.Member, path string) (*http.Response, error)
}

// An Outage is a time in which an aggregator cannot use the API server.
type Outage struct {
	// Since is the time of the first check that failed.
	Since time.Time
	// Err is the error of the last check.
	Err error
	// CutOff is set if another aggregator can use the API server. Aggregators up to 9bb9f453 do not report that.
	CutOff bool
}

// A Monitor checks the API server. It is safe for concurrent use. A nil Monitor reports no outage.
type Monitor struct {
	cfg Config
	log *slog.Logger

	outage atomic.Pointer[Outage]
	// recovered is when the last outage ended, or nil.
	recovered atomic.Pointer[time.Time]
	// succeeded is set if the last check has succeeded.
	succeeded atomic.Bool
	outages   atomic.Int64
	// writes is nil until a write has been checked.
	writes atomic.Pointer[Writes]
}

// NewMonitor returns a monitor, which sends no request until [Monitor.Run].
func NewMonitor(cfg Config, log *slog.Logger) *Monitor { return &Monitor{cfg: cfg, log: log} }

// Outage returns the current outage, or nil. The caller must not modify it.
func (m *Monitor) Outage() *Outage {
	if m == nil {
		return nil
	}
	return m.outage.Load()
}

// Reaches reports whether the last check has succeeded. m must not be nil.
func (m *Monitor) Reaches() bool { return m.succeeded.Load() }

// Outages returns how many outages have begun so far, except those in which only this aggregator was cut off. m must not be nil.
func (m *Monitor) Outages() int64 { return m.outages.Load() }

// HadOutageWithin reports whether there is an outage, or one has ended within some time.
func (m *Monitor) HadOutageWithin(d time.Duration) bool {
	if m == nil {
		return false
	}
	if m.outage.Load() != nil {
		return true
	}
	recovered := m.recovered.Load()
	return recovered != nil && time.Since(*recovered) < d
}

// Run checks the API server until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var since time.Time
	var failures, successes int
	for ctx.Err() == nil {
		began := time.Now()
		err := m.check(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			failures = 0
			m.succeeded.Store(true)
			successes++
			if successes >= minSuccesses {
				m.endOutage()
			}
		default:
			successes = 0
			if failures == 0 && m.Outage() == nil {
				since = began
			}
			failures++
			m.succeeded.Store(false)
			if failures >= minFailures {
				m.setOutage(&Outage{Since: since, Err: err, CutOff: m.anyPeerReaches(ctx)})
			}
		}
		sleep.UntilTick(ctx, checkEvery)
	}
}

func (m *Monitor) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return m.cfg.Check(ctx)
}

func (m *Monitor) setOutage(o *Outage) {
	before := m.outage.Swap(o)
	if before == nil && !o.CutOff {
		m.outages.Add(1)
	}
	if before == nil || before.CutOff != o.CutOff {
		m.log.Warn("the API server is unreachable", "err", o.Err, "other_aggregators_reach_it", o.CutOff)
	}
}

func (m *Monitor) endOutage() {
	ended := m.outage.Load()
	if ended == nil {
		return
	}
	m.recovered.Store(new(time.Now()))
	m.outage.Store(nil)
	m.log.Info("the API server is reachable again", "after", time.Since(ended.Since))
}

// anyPeerReaches reports whether the last check of another aggregator has succeeded.
func (m *Monitor) anyPeerReaches(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	var reaches atomic.Bool
	var requests sync.WaitGroup
	for _, peer := range m.cfg.Peers() {
		requests.Go(func() {
			resp, err := m.cfg.Get(ctx, peer, Path)
			if err != nil {
				return
			}
			_ = resp.Body.Close()
			if resp.StatusCode == http.StatusNoContent {
				reaches.Store(true)
			}
		})
	}
	requests.Wait()
	return reaches.Load()
}

// ServeHTTP serves [Path] to aggregators: status 204 if the last check has succeeded, and otherwise 503. The server must
// have verified the client's certificate.
func (m *Monitor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case identity.ClientOf(r.TLS).Role != identity.Aggregator:
		http.Error(w, "aggregators only", http.StatusForbidden)
	case !m.Reaches():
		http.Error(w, "this aggregator does not reach the API server", http.StatusServiceUnavailable)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}
