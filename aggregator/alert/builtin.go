package alert

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// This file holds what only built-in rules do. Users' rules behave as in Prometheus.

// minEventLife is how long the alert of a rule without "for" may outlast its object. Such an alert reports an event,
// and Alertmanager by default sends the changes of a group only every 5 minutes.
const minEventLife = 6 * time.Minute

// Objects provides the Kubernetes objects that alerts are about. [changelog.Recorder] implements it.
type Objects interface {
	// Current returns an object, and whether it exists.
	Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool)
	// EachCurrent calls visit with each existing object of a kind. visit must not call these methods.
	EachCurrent(kind state.Kind, visit func(state.Ref, *state.Object))
	// EachEndedPod calls visit with the recent pods of a namespace that were deleted at or after a time, in Unix seconds.
	EachEndedPod(namespace string, since int64, visit func(*state.History))
	// Recent returns the recent versions of an object that exists or was deleted recently, oldest first.
	Recent(kind state.Kind, namespace, name string) []*state.Object
	// History returns the recent versions of an object with their times, and whether it exists.
	History(kind state.Kind, namespace, name string) (state.History, bool)
	// Unrecorded returns why a kind is not watched, or nil.
	Unrecorded(kind state.Kind) error
}

// Causes explains the built-in alerts about monitors, rules, requests and what runs. Their reasons are no labels, so that an alert lasts
// while its reason changes.
type Causes interface {
	// Cause returns the cause of an alert with some labels. It is zero for other alerts.
	Cause(alert labels.Labels) Cause
}

// A Cause is the present state of an alert's object.
type Cause struct {
	// Text is added to the description.
	Text string
	// Since is the start of the cause in Unix seconds, or 0 if that is unknown.
	Since int64
	// Undecided is set if the object has not been checked yet. The alert then keeps its state.
	Undecided bool
	// Confirmed is set if the fault had lasted long enough when its object was last watched. Missing data then casts no
	// doubt on the alert.
	Confirmed bool
}

// causeOf returns the cause of an alert of a group.
func (m *Manager) causeOf(g *rule.Group, e *entry) Cause {
	if g.Source != rule.FromBuiltin {
		return Cause{}
	}
	for _, causes := range m.env.Causes {
		if cause := causes.Cause(e.Labels); cause != (Cause{}) {
			return cause
		}
	}
	return Cause{}
}

// adapts reports whether a group's rules and alerts are adapted to the objects.
func (m *Manager) adapts(g *rule.Group) bool {
	return g.Source == rule.FromBuiltin && m.env.Objects != nil
}

// currentGroups returns the rules to evaluate. Built-in rules about volumes also work without pods and claims, and
// then lack the exceptions that need them.
func (m *Manager) currentGroups() []rule.Group {
	groups := m.env.Rules.Groups()
	if m.env.Objects == nil {
		return groups
	}
	unwatched := slices.DeleteFunc(state.Kinds(), func(kind state.Kind) bool { return m.env.Objects.Unrecorded(kind) == nil })
	if !slices.Contains(unwatched, state.KindPod) && !slices.Contains(unwatched, state.KindClaim) {
		return groups
	}
	m.exceptions.setUnwatched(unwatched)
	groups = slices.Clone(groups)
	for i := range groups {
		g := &groups[i]
		if !m.adapts(g) {
			continue
		}
		g.Rules = slices.Clone(g.Rules)
		for j := range g.Rules {
			g.Rules[j].Expr = m.exceptions.filter(g.Rules[j].Expr, m.env.Evaluator)
		}
	}
	return groups
}

// reportsEvents reports whether a rule is a built-in one without "for". Its condition may hold for only one
// evaluation, so its alerts cannot wait for complete data. Missing data does not make such a rule match.
func (r *tracker) reportsEvents() bool {
	return r.group.Source == rule.FromBuiltin && r.rule.For == 0
}

// endOrphans resolves the built-in alerts that fire only because of keep_firing_for, and whose object is gone.
// Their condition cannot return.
func (m *Manager) endOrphans(j job) {
	if !m.adapts(j.group) {
		return
	}
	for key, e := range j.alerts {
		kept := e.State == Firing && !e.KeepFiringSince.IsZero() && e.Held == ""
		recentEvent := j.reportsEvents() && j.at.Sub(e.FiredAt) < minEventLife
		if kept && !recentEvent && isGone(m.env.Objects, silence.Subject(e.Labels), e.KeepFiringSince.Add(-j.group.Interval)) {
			j.end(j.at, key)
		}
	}
}

// isGone reports whether an object that existed at some time is deleted, is being deleted, or is a finished pod.
func isGone(objects Objects, ref state.Ref, existed time.Time) bool {
	if ref.Name == "" || objects.Unrecorded(ref.Kind) != nil {
		return false
	}
	_, o, exists := objects.Current(ref.Kind, ref.Namespace, ref.Name)
	if !exists {
		return true
	}
	replaced := o.Created > existed.Unix()
	return replaced || o.Deleting != 0 || o.Pod != nil && o.Pod.Finished()
}

// annotate sets the annotations of an alert. A built-in alert also gets the facts that its object shows. It keeps
// its first [SinceAnnotation], because objects forget their past.
func (m *Manager) annotate(x *expander, e *entry, w *workloads) {
	since := e.Annotations.Get(SinceAnnotation)
	x.annotate(e)
	if !m.adapts(x.tracker.group) {
		return
	}
	explained := explain(w, e)
	cause := m.causeOf(x.tracker.group, e)
	explained.Since = cmp.Or(explained.Since, cause.Since)
	began := time.Unix(explained.Since, 0).UTC()
	if since == "" && explained.Since > 0 && began.Before(e.ActiveAt) {
		since = began.Format(time.RFC3339)
	}
	// The object is newer than the evaluation, and may briefly not show the cause, such as during another pull.
	e.facts = cmp.Or(cause.Text, explained.Text, e.facts)
	description := joinNonEmpty(" ", e.Annotations.Get("description"), cmp.Or(e.facts, explained.Fallback), effectOnWorkload(m.env.Objects, e))
	b := labels.NewBuilder(e.Annotations)
	b.Set("description", cutOff(description, maxText))
	b.Set(SinceAnnotation, since)
	b.Set(WorkloadAnnotation, workloadOfPod(m.env.Objects, e))
	e.Annotations = b.Labels()
}

// explain returns the facts about the object in the rule's result, which the alert's labels may omit.
func explain(w *workloads, e *entry) problems.Explanation {
	if explained, ok := w.explain(e); ok {
		return explained
	}
	ref := silence.Subject(e.sample.Metric)
	versions := w.objects.Recent(ref.Kind, ref.Namespace, ref.Name)
	return problems.Explain(e.Name(), versions, cmp.Or(e.Labels.Get("container"), e.Labels.Get("condition")))
}
