package alert

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// backfill runs the evaluations of [Config.Backfill].
func (m *Manager) backfill(ctx context.Context) {
	if len(m.cfg.Backfill) == 0 {
		return
	}
	m.journalSince = m.started.Add(m.env.Delay) // The journal begins within a slot.
	now := m.started.Add(-m.env.Delay)
	m.started = m.cfg.Backfill[0].Add(-m.cfg.Interval)
	for _, at := range append(slices.Clone(m.cfg.Backfill), now) {
		m.evaluateUnlessReplaced(ctx, m.due(at))
		m.record(at)
	}
}

// excuseJournal removes the journal's metrics from what an evaluation of a backfill lacks. The journal has no past,
// and the rules must decide by their other series.
func (m *Manager) excuseJournal(at time.Time, c *coverage.Coverage) {
	if at.Before(m.journalSince) {
		c.Unwatched = slices.DeleteFunc(c.Unwatched, func(a coverage.Absence) bool { return journal.Help[a.Kind] != "" })
	}
}

// align returns the last multiple of interval since the Unix epoch that is not after t.
func align(t time.Time, interval time.Duration) time.Time {
	return time.Unix(0, t.UnixNano()/int64(interval)*int64(interval)).UTC()
}

func (m *Manager) untilNext() time.Duration {
	now := time.Now().Add(-m.env.Delay)
	wait := time.Until(sleep.NextTick(time.Now(), pollEvery))
	for _, g := range m.groups {
		wait = min(wait, align(now, g.Interval).Add(g.Interval).Sub(now))
	}
	return wait
}

// A job is one evaluation of a rule.
type job struct {
	*scheduled
	at time.Time
}

// startOf returns the earliest time for which a rule is evaluated.
//
// In a rolling update, the last old aggregator may stop before the evaluation that was waiting for [Env.Delay]. The built-in
// rules without "for" report events that only this evaluation may see, so its successor runs it. A rule whose
// twin is loaded only waits for that twin, so it misses the evaluation if the twin then fails.
func (m *Manager) startOf(r *scheduled) time.Time {
	tookOver := m.env.TookOver != nil && m.env.TookOver()
	if !tookOver || !r.reportsEvents() {
		return m.started
	}
	if r.needs.journal || m.awaitsTwin(r) {
		return m.started
	}
	return m.started.Add(-m.env.Delay)
}

// due returns the evaluations to run. If several of one rule have passed, only the last one runs.
func (m *Manager) due(now time.Time) (jobs []job) {
	for _, g := range m.groups {
		t := align(now, g.Interval)
		for _, r := range g.rules {
			last := r.status.Evaluated
			if !t.After(last) || t.Before(m.startOf(r)) || t.Before(r.notBefore) || r.needs == notAnalyzed {
				continue
			}
			if !last.IsZero() && t.Sub(last) > g.Interval && r.rule.Alert != "" {
				m.metrics.missed.Add(float64(t.Sub(last)/g.Interval - 1))
			}
			jobs = append(jobs, job{r, t})
		}
	}
	return jobs
}
