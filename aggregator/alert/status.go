package alert

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

// A view is the immutable state of a Manager at one time.
type view struct {
	at, started time.Time
	groups      []GroupStatus
	store       storeState
	// unloaded counts the active alerts whose rules are not loaded.
	unloaded int
}

// list returns copies of some alerts, sorted by labels.
func (r *tracker) list(include func(*entry) bool) (alerts []Alert) {
	for _, e := range r.alerts {
		if include(e) {
			a := e.Alert
			a.Expr, a.Interval = r.rule.Expr, r.group.Interval
			a.Builtin = r.group.Source == rule.FromBuiltin
			alerts = append(alerts, a)
		}
	}
	slices.SortFunc(alerts, func(x, y Alert) int { return labels.Compare(x.Labels, y.Labels) })
	return alerts
}

func (m *Manager) publish() {
	v := &view{at: time.Now(), started: m.started, store: m.store}
	for _, g := range m.groups {
		status := GroupStatus{Name: g.Name, Origin: g.Origin, Namespace: g.Namespace, Source: g.Source, Interval: g.Interval, Offset: g.Offset, Limit: g.Limit}
		status.OfStack = g.OfStack
		for _, r := range g.rules {
			s := r.status
			s.setAlerts(r.list(func(e *entry) bool { return e.active() && !e.borrowed }))
			status.Rules = append(status.Rules, s)
			if s.Evaluated.After(status.Evaluated) {
				status.Evaluated, status.Took = s.Evaluated, s.Took
			}
		}
		v.groups = append(v.groups, status)
	}
	for _, r := range m.rules {
		if r.needs == nil {
			v.unloaded += len(r.list((*entry).active))
		}
	}
	m.view.Store(v)
}

func (s *RuleStatus) setAlerts(alerts []Alert) {
	s.Alerts, s.State = alerts, Inactive
	for _, a := range alerts {
		if rank(a.State) > rank(s.State) {
			s.State = a.State
		}
	}
}

// Warnings returns Warning and Hints as one text.
func (s *RuleStatus) Warnings() string { return joinNonEmpty("; ", s.Warning, s.Hints) }

// count returns the number of alerts in a state.
func (v *view) count(state State) (n int) {
	for _, g := range v.groups {
		for _, r := range g.Rules {
			for i := range r.Alerts {
				if r.Alerts[i].State == state {
					n++
				}
			}
		}
	}
	return n
}

// Groups returns the groups that a caller may see. The result must not be modified.
//
// A caller who may not see the whole cluster gets the rules of its namespaces and the built-in ones,
// with the alerts of its namespaces. Of other rules, it gets only those alerts and the rule's name.
func (m *Manager) Groups(visible Visible) []GroupStatus {
	if m == nil {
		return nil
	}
	all := m.view.Load().groups
	if visible == nil || visible("") {
		return all
	}
	var groups []GroupStatus
	for _, g := range all {
		if g.Namespace == "" {
			g = narrow(g, visible)
		}
		if len(g.Rules) > 0 && (g.Namespace == "" || visible(g.Namespace)) {
			groups = append(groups, g)
		}
	}
	return groups
}

// narrow returns the part of a group without a namespace that concerns the visible namespaces.
func narrow(g GroupStatus, visible Visible) GroupStatus {
	builtin := g.Source == rule.FromBuiltin
	home := rule.ObjectNamespace(g.Source, g.Origin)
	readable := builtin || home != "" && visible(home)
	rules := g.Rules
	g.Rules = nil
	for _, r := range rules {
		var alerts []Alert
		for _, a := range r.Alerts {
			if namespace := a.Namespace(); namespace != "" && visible(namespace) {
				if !readable {
					a.Expr = ""
				}
				alerts = append(alerts, a)
			}
		}
		r.setAlerts(alerts)
		r.PartialState = true
		if r.Health == Failing || !builtin && r.Error != "" { // An error may quote series of any namespace.
			r.Error, r.Missing = "only the list of rules for the whole cluster shows the cause", nil
		}
		if !builtin {
			r.Hints = "" // It quotes the expression, and describes the targets of any namespace.
		}
		if !readable {
			r.Rule = rule.Rule{Alert: r.Alert, For: r.For, KeepFiringFor: r.KeepFiringFor}
		}
		if readable || len(alerts) > 0 {
			g.Rules = append(g.Rules, r)
		}
	}
	return g
}

// Alerts returns the pending and firing alerts that a caller may see, in the order of their rules.
func (m *Manager) Alerts(visible Visible) (alerts []Alert) {
	for _, g := range m.Groups(visible) {
		for _, r := range g.Rules {
			alerts = append(alerts, r.Alerts...)
		}
	}
	return alerts
}
