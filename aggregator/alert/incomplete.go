package alert

import "context"

// Incomplete reports whether alerts may be missing, or pending instead of firing, because reading the store has
// failed since the start. That ends once the manager has evaluated each rule for long enough itself.
func (m *Manager) Incomplete() bool { return m.incomplete.Load() }

// retryRestore reads the store if the alerts are incomplete, and reports whether that has succeeded.
func (m *Manager) retryRestore(ctx context.Context) bool { return m.Incomplete() && m.load(ctx) }

// checkComplete ends [Manager.Incomplete] if it can. The alerts must have been published.
func (m *Manager) checkComplete() {
	if m.store.restored || m.outlastedWaits() {
		m.incomplete.Store(false)
	}
}

// outlastedWaits reports whether each alert whose condition has held since the start is firing by now.
func (m *Manager) outlastedWaits() bool {
	for _, g := range m.groups {
		first := align(m.started.Add(g.Interval-1), g.Interval)
		for _, r := range g.rules {
			if r.rule.Alert != "" && r.status.Evaluated.Before(first.Add(r.rule.For)) {
				return false
			}
		}
	}
	return true
}
