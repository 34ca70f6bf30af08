package alert

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

const (
	// exchangeEvery is the interval of exchanges with the store, and of notifications, while no alert starts or ends.
	exchangeEvery = time.Minute
	// catchUpEvery is the interval of [Manager.catchUp]. It is well below the usual wait for a new aggregator's first evaluation.
	catchUpEvery = 10 * time.Second
	// storeTimeout limits a request to the store, which delays notifications.
	storeTimeout = 3 * time.Second
	// maxAttempts bounds the writes of one exchange. Each conflict means that another aggregator has written.
	maxAttempts = 3
	// maxOutage is how long pending alerts survive without evaluations, as in Prometheus. They are
	// rewritten every refreshEvery, so that their age is known.
	maxOutage    = time.Hour
	refreshEvery = 15 * time.Minute
)

// storeState is what a Manager knows about its store.
type storeState struct {
	// tried is the start of the period in which the store was last used.
	tried time.Time
	// lastLoad is the start of the last attempt to read the store.
	lastLoad time.Time
	// restored is set once the store has been read, and restoredAt is the time of that.
	restored   bool
	restoredAt time.Time
	// These describe the content that was last read. evaluated is in Unix milliseconds.
	version, digest string
	evaluated       int64
	omitted         int
	err             error
}

// due reports whether the store is to be used now, and records that.
func (s *storeState) due(now time.Time) bool {
	period := align(now, exchangeEvery)
	due := period.After(s.tried)
	s.tried = period
	return due
}

// isDown reports whether the store fails for a reason that may pass by itself.
func (s *storeState) isDown() bool {
	lasting := errors.Is(s.err, sharedstate.ErrNoStore) || errors.Is(s.err, errLaterFormat)
	return s.err != nil && !lasting
}

// catchUp uses the store between the periodic exchanges. After an outage, the store has the states from before
// it, and a new aggregator may restore those. An aggregator that has kept running therefore stores its states as soon
// as it can, and the new one reads them before it evaluates its rules.
func (m *Manager) catchUp(ctx context.Context) {
	if time.Since(m.store.lastLoad) < catchUpEvery {
		return
	}
	version := m.store.version
	switch {
	case m.store.isDown():
		m.exchange(ctx)
	case m.hasUnconfirmed():
		m.load(ctx)
	}
	if m.store.version != version {
		m.publish()
	}
}

func (m *Manager) hasUnconfirmed() bool {
	for _, r := range m.rules {
		for _, e := range r.alerts {
			if e.Unconfirmed {
				return true
			}
		}
	}
	return false
}

// exchange merges the stored states into those in memory, and stores the result. It starts again after a
// conflict, because the other aggregator may have had less data, or may have skipped the evaluation.
func (m *Manager) exchange(ctx context.Context) {
	for range maxAttempts {
		if !m.load(ctx) {
			return
		}
		if conflict := m.save(ctx); !conflict {
			return
		}
	}
}

// load merges the stored states into those in memory. It reports whether the store may be written.
func (m *Manager) load(ctx context.Context) bool {
	if m.env.Store == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	m.store.lastLoad = time.Now()
	content, version, err := m.env.Store.Load(ctx)
	if err != nil {
		m.storeFailed(fmt.Errorf("read the states of alerts: %w", err))
		return false
	}
	s := &m.store
	if s.restored && version == s.version {
		return true
	}
	d, err := decode(content)
	if errors.Is(err, errLaterFormat) {
		m.storeFailed(err)
		return false
	} else if err != nil {
		m.log.Warn("the stored states of alerts are damaged, and will be replaced", "err", err)
	}
	hasAllAlerts := err == nil && len(content) > 0 && d.Omitted == 0
	if hasAllAlerts {
		for key, r := range m.rules {
			r.restoreAgain(d.Rules[key])
		}
	}
	m.storedResolved = resolvedIn(d.Rules)
	s.evaluated = 0
	for key, stored := range d.Rules {
		s.evaluated = max(s.evaluated, stored.Evaluated)
		// Later on, an unknown rule is one that another aggregator has loaded first.
		if m.rules[key] != nil || !s.restored {
			m.ruleOf(key).merge(stored, !s.restored)
		}
	}
	if !s.restored {
		s.restoredAt = time.Now()
	}
	s.restored, s.version, s.digest, s.omitted = true, version, d.Digest, d.Omitted
	return true
}

// save writes the states if they differ from those that load has read. It reports whether another
// aggregator has written since.
func (m *Manager) save(ctx context.Context) (conflict bool) {
	s, d := &m.store, documentOf(m.rules)
	if d.Digest == s.digest && (time.Since(fromMillis(s.evaluated)) < refreshEvery || m.view.Load().count(Pending) == 0) {
		s.err = nil
		return false
	}
	content, err := d.encode(sharedstate.MaxContent)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		err = m.env.Store.Save(ctx, content, s.version)
	}
	switch {
	case err == nil:
		s.err, s.digest, s.omitted = nil, d.Digest, d.Omitted
	case errors.Is(err, sharedstate.ErrConflict):
		s.err = nil
		return true
	default:
		m.storeFailed(fmt.Errorf("write the states of alerts: %w", err))
	}
	return false
}

// saveLast stores the changes since the last exchange, after ctx has ended.
func (m *Manager) saveLast(ctx context.Context) {
	if !m.store.restored || documentOf(m.rules).Digest == m.store.digest {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	m.exchange(ctx)
}

func (m *Manager) storeFailed(err error) {
	if m.store.err == nil && !errors.Is(err, context.Canceled) {
		m.log.Warn("alerts will wait anew after a restart", "err", err)
	}
	m.store.err = err
}

// restoreAgain replaces the unconfirmed alerts of a rule, which are only copies of the store's earlier content. An
// active alert that the store no longer has is dropped. It may have ended so long ago that its end is forgotten.
func (r *scheduled) restoreAgain(stored storedRule) {
	newer := make(map[string]storedAlert, len(stored.Alerts))
	for _, s := range stored.Alerts {
		newer[keyOf(s.Labels)] = s
	}
	for key, e := range r.alerts {
		s, exists := newer[key]
		switch {
		case !e.Unconfirmed:
		case exists:
			r.alerts[key] = s.entry()
			r.alerts[key].Unconfirmed = true
		case e.active():
			delete(r.alerts, key)
		}
	}
}

// merge adopts what another aggregator, or this one before its restart, knows about the alerts of a
// rule. restoring is set for the first content that this process reads.
func (r *scheduled) merge(stored storedRule, restoring bool) {
	evaluated := fromMillis(stored.Evaluated)
	if restoring && !evaluated.After(time.Now()) {
		r.notBefore = evaluated
	}
	for _, s := range stored.Alerts {
		theirs := s.entry()
		if theirs.State == Pending && time.Since(evaluated) > maxOutage+r.group.Interval {
			continue
		}
		key := keyOf(theirs.Labels)
		ours := r.alerts[key]
		switch {
		case ours == nil && restoring:
			theirs.Unconfirmed = true
			r.alerts[key] = theirs
		case ours == nil || !ours.active() && theirs.ActiveAt.After(ours.ResolvedAt):
			// The other aggregator may have started earlier, or reach a node that this one does not.
			if theirs.active() && !evaluated.Before(r.status.Evaluated) {
				theirs.borrowed, r.alerts[key] = true, theirs
			}
		case ours.active() && theirs.active():
			// Older content may describe an earlier time at which the alert was active.
			if !evaluated.Before(ours.ActiveAt) || restoring && !ours.ActiveAt.After(r.first) {
				ours.adoptStart(theirs)
			}
		case !theirs.active() && theirs.ActiveAt.Equal(ours.ActiveAt):
			// This aggregator may have missed that evaluation, or lacked the data for it.
			if ours.active() && theirs.ResolvedAt.After(ours.seen) || !ours.active() && theirs.ResolvedAt.Before(ours.ResolvedAt) {
				r.alerts[key] = theirs
			}
		}
	}
}

// adoptStart takes the earlier times of two records of one alert.
func (e *entry) adoptStart(other *entry) {
	if other.ActiveAt.Before(e.ActiveAt) {
		e.ActiveAt = other.ActiveAt
	}
	if other.State == Firing && (e.State == Pending || other.FiredAt.Before(e.FiredAt)) {
		e.State, e.FiredAt = Firing, other.FiredAt
	}
}
