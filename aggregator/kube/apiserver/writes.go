package apiserver

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// writeEvery is the interval of the checks of writes, and rewriteEvery that interval while they fail.
	writeEvery, rewriteEvery = time.Minute, 20 * time.Second
	// writeTimeout limits such a check. An admission webhook may take 30 s.
	writeTimeout = 35 * time.Second
)

// Writes describes whether the API server accepts writes. One whose etcd is full is ready and serves reads, so only a
// write shows that. The zero value means that no write is known to fail.
type Writes struct {
	// Err is the error of the last write, and Since the time of the first one that failed.
	Err   error
	Since time.Time
	// WhyUnchecked is set if the aggregator may not write.
	WhyUnchecked string
}

// Writes returns the result of the last check of writes.
func (m *Monitor) Writes() Writes {
	if m.cfg.Write == nil {
		return Writes{WhyUnchecked: "this aggregator writes nothing to the cluster"}
	}
	if w := m.writes.Load(); w != nil {
		return *w
	}
	return Writes{}
}

// RunWrites checks writes until ctx ends. During an outage, it keeps the last result.
func (m *Monitor) RunWrites(ctx context.Context) {
	if m.cfg.Write == nil {
		return
	}
	for interval := checkEvery; sleep.UntilTick(ctx, interval); {
		outages := m.Outages()
		if m.Reaches() {
			m.checkWrite(ctx, outages)
		}
		interval = writeEvery
		if m.Writes().Err != nil {
			interval = rewriteEvery
		}
	}
}

// checkWrite writes once. outages is the result of [Monitor.Outages] before.
func (m *Monitor) checkWrite(ctx context.Context, outages int64) {
	next := Writes{Since: time.Now()}
	limited, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	err := m.cfg.Write(limited)
	last := m.Writes()
	switch {
	case err == nil:
		next = Writes{}
	case errors.Is(err, sharedstate.ErrNoStore):
		next = Writes{WhyUnchecked: err.Error()}
	case m.check(ctx) != nil, m.Outages() != outages: // The API server is down, which is another problem.
		return
	case last.Err != nil:
		next = Writes{Err: err, Since: last.Since}
	default:
		next.Err = err
		m.log.Warn("the API server refuses a write", "err", err)
	}
	m.writes.Store(&next)
}
