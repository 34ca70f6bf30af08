package alert

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// resolvedRetention is how long a resolved alert is still sent, as in Prometheus.
const resolvedRetention = 15 * time.Minute

// NoteAnnotation is the annotation that describes the data that an alert's evaluation lacked, or
// why an alert was resolved although its condition may still hold.
const NoteAnnotation = "evaluation_note"

var errDuplicate = errors.New("vector contains metrics with the same labelset after applying alert labels")

// An entry is an alert in a tracker.
type entry struct {
	Alert
	// sample is the series that last returned the alert, for its templates.
	sample prom.Sample
	// seen is the last evaluation that returned the alert.
	seen time.Time
	// seenWithout has the recording rules that failed then. The alert did not come from their series, so they do not hold it.
	seenWithout map[recording.ID]bool
	// heldSince is the first evaluation of the current hold, and nodeMissing the last one at which the
	// alert's node was missing.
	heldSince, nodeMissing time.Time
	// borrowed is set for an alert that only another running aggregator has seen. That one resolves it.
	borrowed bool
	// facts is the last text that [Manager.annotate] added to the description.
	facts string
	// workload is the last result of [entry.findWorkload]. It outlasts the alert's pod.
	workload state.Ref
}

func (e *entry) active() bool { return e.State != Inactive }

// note sets [NoteAnnotation], or removes it if text is empty.
func (e *entry) note(text string) {
	if e.Annotations.Get(NoteAnnotation) != text {
		e.Annotations = labels.NewBuilder(e.Annotations).Set(NoteAnnotation, text).Labels()
	}
}

func (e *entry) hold(t time.Time, why string) {
	if e.Held == "" {
		e.heldSince = t
	}
	e.Held, e.borrowed = why, false
	e.note("The alert keeps its state because " + why + ".")
}

// A tracker is the state machine of one alerting rule. Without holds, it is equal to Prometheus'.
type tracker struct {
	rule  rule.Rule
	group *rule.Group
	// confined is set if the rule's templates have the limits of confine.go.
	confined bool
	// alerts is keyed by [keyOf] their labels.
	alerts map[string]*entry
}

func keyOf(l labels.Labels) string { return string(l.Bytes(nil)) }

// entries returns the pending alerts for the samples of one evaluation, without annotations. It fails
// if there are more than room.
func (r *tracker) entries(x *expander, samples prom.Vector, room int) (map[string]*entry, error) {
	if len(samples) > room {
		return nil, fmt.Errorf("the rule returns %d alerts, and has room for %d; a rule may have %d, and a namespace %d in all",
			len(samples), room, maxAlerts, maxNamespaceAlerts)
	}
	found := make(map[string]*entry, len(samples))
	for _, s := range samples {
		l, err := x.labels(s)
		if err != nil {
			return nil, err
		}
		key := keyOf(l)
		if found[key] != nil {
			return nil, errDuplicate
		}
		found[key] = &entry{Alert: Alert{Labels: l, State: Pending, Value: s.F, ActiveAt: x.at}, sample: s, seen: x.at}
	}
	return found, nil
}

// step applies the evaluation at t, which returned found. An active alert that is not in found keeps its
// state if held returns a reason. If the group's limit is exceeded, step ends all alerts and fails.
func (r *tracker) step(t time.Time, found map[string]*entry, held func(*entry) string) error {
	for key, f := range found {
		e := r.alerts[key]
		if e == nil || !e.active() {
			r.alerts[key] = f
			continue
		}
		e.Value, e.sample, e.seen = f.Value, f.sample, t
		e.KeepFiringSince, e.Held, e.borrowed = time.Time{}, "", false
	}
	active := 0
	for key, e := range r.alerts {
		if !e.active() {
			continue
		}
		if found[key] == nil {
			if why := held(e); why != "" {
				e.hold(t, why)
				continue
			}
			e.Held = ""
			e.note("")
			if !r.keepsFiring(t, e) {
				r.end(t, key)
				continue
			}
		}
		active++
		switch due := t.Sub(e.ActiveAt) >= r.rule.For; {
		case due && e.State == Pending:
			e.State, e.FiredAt = Firing, t
		case !due && e.State == Firing: // The rule's duration was raised.
			e.State, e.FiredAt, e.KeepFiringSince = Pending, time.Time{}, time.Time{}
		}
	}
	if limit := r.group.Limit; limit > 0 && active > limit {
		err := fmt.Errorf("exceeded limit of %d with %d alerts", limit, active)
		maps.DeleteFunc(r.alerts, func(_ string, e *entry) bool { return e.FiredAt.Equal(t) })
		r.endAll(t, "its rule "+err.Error())
		return err
	}
	return nil
}

// keepsFiring applies keep_firing_for to an alert that the evaluation at t did not return.
func (r *tracker) keepsFiring(t time.Time, e *entry) bool {
	if e.State != Firing || r.rule.KeepFiringFor <= 0 {
		return false
	}
	if e.KeepFiringSince.IsZero() {
		e.KeepFiringSince = t
	}
	return t.Sub(e.KeepFiringSince) < r.rule.KeepFiringFor
}

// end resolves a firing alert, and forgets a pending one.
func (r *tracker) end(t time.Time, key string) {
	e := r.alerts[key]
	if e.State == Pending || e.borrowed {
		delete(r.alerts, key)
		return
	}
	e.State, e.ResolvedAt, e.KeepFiringSince, e.Held = Inactive, t, time.Time{}, ""
}

// endAll ends the active alerts for a reason other than their condition.
func (r *tracker) endAll(t time.Time, why string) {
	for key, e := range r.alerts {
		if e.active() {
			e.note("The condition may still hold. The alert ended because " + why + ".")
			r.end(t, key)
		}
	}
}

// confirm clears [Alert.Unconfirmed].
func (r *tracker) confirm() {
	for _, e := range r.alerts {
		e.Unconfirmed = false
	}
}

func (r *tracker) holdAll(t time.Time, why string) {
	for _, e := range r.alerts {
		if e.active() {
			e.hold(t, why)
		}
	}
}

// prune forgets the alerts that were resolved long before t. If labels change all the time, it also
// forgets the oldest alerts beyond twice the limit, resolved ones first.
func (r *tracker) prune(t time.Time, limit int) {
	maps.DeleteFunc(r.alerts, func(_ string, e *entry) bool { return !e.active() && t.Sub(e.ResolvedAt) > resolvedRetention })
	excess := len(r.alerts) - 2*limit
	if excess <= 0 {
		return
	}
	keys := slices.SortedFunc(maps.Keys(r.alerts), func(a, b string) int {
		x, y := r.alerts[a], r.alerts[b]
		if x.active() == y.active() {
			return x.seen.Compare(y.seen)
		}
		return rank(x.State) - rank(y.State)
	})
	for _, key := range keys[:excess] {
		delete(r.alerts, key)
	}
}

// rank orders states from inactive to firing.
func rank(s State) int { return slices.Index([]State{Inactive, Pending, Firing}, s) }
