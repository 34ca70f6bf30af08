package alert

import "time"

// A Recorder keeps the history of alerts. Package history implements it.
type Recorder interface {
	// Record gets the pending, firing and recently resolved alerts after the evaluations up to now. Their labels
	// may repeat. complete is false if alerts may be missing. Calls do not overlap, and must not block.
	Record(now time.Time, alerts []Alert, complete bool)
}

// record passes the alerts to [Env.Recorder].
func (m *Manager) record(now time.Time) {
	defer m.recordedUntil.Store(now.Unix())
	if m.env.Recorder == nil {
		return
	}
	var all []Alert
	for _, key := range sortedKeys(m.rules) {
		all = append(all, m.rules[key].list(func(e *entry) bool { return !e.borrowed })...)
	}
	all = append(all, m.storedResolved...)
	m.env.Recorder.Record(now, all, !m.Incomplete())
}

// RecordedUntil returns the time up to which the due rules have been evaluated, and their alerts recorded.
func (m *Manager) RecordedUntil() time.Time { return time.Unix(m.recordedUntil.Load(), 0) }

// resolvedIn returns the resolved alerts of some stored rules.
func resolvedIn(rules map[string]storedRule) []Alert {
	var resolved []Alert
	for _, key := range sortedKeys(rules) {
		for _, stored := range rules[key].Alerts {
			if e := stored.entry(); !e.active() {
				resolved = append(resolved, e.Alert)
			}
		}
	}
	return resolved
}
