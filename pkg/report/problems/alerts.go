package problems

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Firing is a firing alert.
type Firing struct {
	Name     string
	Critical bool
	// Object has only a namespace, or nothing, if the alert names no object.
	Object    state.Ref
	Container string
	// Limit is the value of the label "limit".
	Limit Limit
	// Since is when the alert's condition began to hold, in Unix seconds.
	Since int64
	Text  string
	// Labels describes the alert if it has no Text, as in instance="a", job="b". It may be empty.
	Labels string
	// Builtin is set if the rule is built in. A user's rule may have the same name, and another meaning.
	Builtin bool
	// Kept is set if the alert fires only because of keep_firing_for.
	Kept bool
	// Held is set if the alert keeps its state because its last evaluation lacked data, or if it has only been restored.
	Held bool
	// Silenced is set if a silence covers the alert.
	Silenced bool
}

// byRelevance orders alerts so that an entry describes one that needs attention, if it has any.
func byRelevance(a, b Firing) int {
	rank := func(f Firing) int {
		switch {
		case f.Silenced:
			return 2
		case f.Kept, f.Held:
			return 1
		}
		return 0
	}
	return cmp.Compare(rank(a), rank(b))
}

// detail describes an alert.
func (a *Firing) detail() string {
	text := a.Text
	switch {
	case text != "":
	case a.Labels != "":
		text = a.Name + " is firing for " + a.Labels + "."
	default:
		text = a.Name + " is firing."
	}
	switch {
	case a.Silenced:
		return "Silenced: " + text
	case a.Held:
		return heldPrefix + text
	case a.Kept:
		return "Not seen in the last evaluation, but not resolved yet: " + text
	}
	return text
}

// Alerting counts the alerts and rules that a caller may see. It omits alerts with the severity none.
type Alerting struct {
	Firing  int `json:"firing"`
	Pending int `json:"pending"`
	// Silenced counts the firing alerts that a silence covers.
	Silenced int `json:"silenced,omitempty"`
	// NotEvaluated counts the rules that fail or lack a metric, and LoadErrors the files and objects that failed to load.
	NotEvaluated int `json:"notEvaluated"`
	LoadErrors   int `json:"loadErrors"`
}

// totals has the built-in alerts that name no object, because they count the problems of a type.
var totals = map[Type]string{
	Pending: "PodsUnschedulable", NodeMissing: NodesMissingAlert, Retention: "RollcallRetentionAtRisk",
	APIServerDown: "APIServerDown", CutOff: "RollcallAggregatorCutOff", WatchFailing: "RollcallWatchFailing",
	APIServerFlapping: runningAlerts[APIServerFlapping], WritesRefused: runningAlerts[WritesRefused],
	ControllersStalled: runningAlerts[ControllersStalled], SchedulerStalled: runningAlerts[SchedulerStalled],
}

// withAlerts adds some firing alerts to grouped problems. An alert that reports the same as an entry
// marks that entry. The others get one entry for each name and namespace.
func withAlerts(f *Facts, alerts []Firing, listed []Problem, selects func(Problem) bool) []Problem {
	entries := byObject(listed)
	for i, p := range listed {
		if p.Type == NodeMissing && p.Count > 1 {
			for _, m := range f.Missing {
				node := owner{Owner: state.Owner{Kind: state.KindNode, Name: m.Node}}
				entries[node] = append(entries[node], i)
			}
		}
	}
	added := map[Name]int{}
	for _, a := range slices.SortedStableFunc(slices.Values(alerts), byRelevance) {
		p := f.problemOf(a)
		if !selects(p) || f.hasEnded(a) {
			continue
		}
		candidates := entries[ownerOf(&p)]
		at, found := added[Name{p.Namespace, a.Name}]
		switch i := slices.IndexFunc(candidates, func(i int) bool { return reports(a, listed[i]) }); {
		case i >= 0:
			at = candidates[i]
		case f.hasRecovered(a):
			continue
		case found:
			listed[at].Count++
		default:
			at, listed = len(listed), append(listed, p)
			added[Name{p.Namespace, a.Name}] = at
		}
		entry := &listed[at]
		entry.Severity = min(entry.Severity, p.Severity)
		if entry.Type == FailingRequests && a.Name == RequestsFailingAlert { // A new aggregator has not seen the errors begin.
			entry.Since = cmp.Or(entry.Since, a.Since)
		}
		if !slices.Contains(entry.Alerts, a.Name) {
			entry.Alerts = append(entry.Alerts, a.Name)
		}
	}
	slices.SortStableFunc(listed, compare)
	return listed
}

// reports reports whether an alert about the object of a problem is about that problem.
func reports(a Firing, p Problem) bool {
	if a.Object.Name == "" {
		return a.Name == totals[p.Type] && (p.Type != Retention || a.Limit == Limit(p.Reason))
	}
	types := slices.Clone(p.Effects)
	if p.Kind != state.KindNode || a.Object.Kind == state.KindNode { // Otherwise, the alert is about one of the node's workloads.
		types = append(types, p.Type)
	}
	if p.Reason == state.OOMKilled { // This includes a crash loop of OOM kills.
		types = append(types, OOMKill)
	}
	sameContainer := a.Container == "" || p.Container == "" || a.Container == p.Container || p.Type == CannotStart
	return sameContainer && isAbout(a.Name, types)
}

func (f *Facts) problemOf(a Firing) Problem {
	if a.Builtin && !a.Kept && f.wouldMissEnd(a) {
		a.Held = true
	}
	p := Problem{
		Type: Alert, Severity: Warning, Kind: a.Object.Kind, Namespace: a.Object.Namespace, Name: a.Object.Name, Container: a.Container,
		Since: a.Since, Count: 1, Detail: a.detail(),
	}
	if t, ok := RunningTypeOf(a.Name); ok && a.Builtin && t.IsOfControlPlane() { // It stays first while it is held.
		p.Type = t
	}
	if a.Critical {
		p.Severity = Critical
	}
	if o := f.Pods[Name{p.Namespace, p.Name}]; o != nil && p.Kind == state.KindPod {
		p.Node, p.Workload = o.Pod.Node, o.Workload(p.Name)
	}
	if p.Kind == state.KindAutoscaler {
		p.Workload = f.scaleTarget(Name{p.Namespace, p.Name})
	}
	return p
}
