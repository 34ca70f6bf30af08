package alert

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// outgoing returns the firing and resolved alerts for the notifiers. If rules have alerts with equal labels,
// a firing one takes precedence, then one that does not come from a namespace.
func (m *Manager) outgoing() []Alert {
	var all []Alert
	index := map[string]int{}
	keys := sortedKeys(m.rules)
	for _, confined := range []bool{false, true} {
		for _, key := range keys {
			r := m.rules[key]
			if r.confined != confined {
				continue
			}
			for _, a := range r.list(func(e *entry) bool { return e.State != Pending && !e.borrowed }) {
				a.Labels = m.withExternalLabels(a.Labels, confined)
				i, exists := index[keyOf(a.Labels)]
				switch {
				case !exists:
					index[keyOf(a.Labels)] = len(all)
					all = append(all, a)
				case a.supersedes(&all[i]):
					all[i] = a
				}
			}
		}
	}
	return all
}

// supersedes reports whether a is to be sent instead of another rule's alert with the same labels.
func (a *Alert) supersedes(other *Alert) bool {
	if other.State == Firing {
		return other.Unconfirmed && a.State == Firing && !a.Unconfirmed
	}
	return a.State == Firing || a.ResolvedAt.After(other.ResolvedAt)
}

// withExternalLabels adds [Config.Labels]. The rules of a namespace cannot override them.
func (m *Manager) withExternalLabels(own labels.Labels, confined bool) labels.Labels {
	b := labels.NewBuilder(own)
	for name, value := range m.cfg.Labels {
		if !own.Has(name) || confined && name != namespaceLabel {
			b.Set(name, value)
		}
	}
	return b.Labels()
}

// confirmOverdue confirms the restored alerts if now, the time up to which the rules have been evaluated,
// is at least [DefaultInterval] after the restore. The alerts of slower or unloaded rules would otherwise
// expire in Alertmanager, and their ends would be forgotten.
func (m *Manager) confirmOverdue(now time.Time) {
	if now.Sub(m.store.restoredAt) < DefaultInterval {
		return
	}
	for _, r := range m.rules {
		r.confirm()
	}
}

// hasNews reports whether an alert has started, ended or been confirmed since the last notification.
func (m *Manager) hasNews() bool {
	return !slices.EqualFunc(m.outgoing(), m.sent, func(a, b Alert) bool {
		return a.State == b.State && a.Unconfirmed == b.Unconfirmed && a.FiredAt.Equal(b.FiredAt) && labels.Equal(a.Labels, b.Labels)
	})
}

func (m *Manager) notify() {
	m.sent = m.outgoing()
	for _, n := range m.env.Notifiers {
		n.Notify(m.sent)
	}
}
