package alert

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// This file makes one incident of a workload send one message. An alert about an effect stays pending while
// another alert reports the incident. An alert that fires is never withdrawn, so the first to fire wins.

// aftermath is how long a resolved cause still explains its effects, whose rules read windows of some minutes.
const aftermath = 5 * time.Minute

// exitLead is how long before an incident the exit that caused it may have been. A controller reports it a moment later.
const exitLead = time.Minute

// The built-in alerts about pods that can be the cause of an incident. Warnings are none, because a receiver may
// accept only critical alerts.
const (
	crashLooping = "ContainerCrashLooping"
	cannotStart  = "ContainerCannotStart"
)

// An effect is a built-in alert about a workload that yields to others.
type effect struct {
	alert  string
	causes []string
	// lead is how long before the start of the alert its incident may have begun.
	lead time.Duration
	// wait is how long the alert waits for a pending cause once it is due.
	wait time.Duration
}

// effects returns the effects. If several are due together, the first one fires.
func effects() []effect {
	const down, failing = problems.WorkloadDownAlert, problems.RequestsFailingAlert
	// The slowest cause has a "for" of 5 minutes, and the fastest effect of 2.
	const wait = 4 * time.Minute
	return []effect{
		{alert: down, causes: []string{crashLooping, cannotStart, failing}, wait: wait},
		{alert: failing, causes: []string{crashLooping, cannotStart, down}, lead: 5 * time.Minute, wait: wait},
		{alert: problems.RolloutRegressedAlert, causes: []string{crashLooping, cannotStart, down, failing}, lead: 20 * time.Minute, wait: wait},
		// A workload that starts has 10 minutes.
		{alert: problems.AutoscalerFailingAlert, causes: []string{crashLooping, cannotStart, down}, lead: 3 * time.Minute, wait: 10 * time.Minute},
	}
}

// withholdEffects returns the alerts that the jobs have just fired to the state pending, if their incidents are reported.
func (m *Manager) withholdEffects(jobs []job) {
	if m.env.Objects == nil {
		return
	}
	alerts := sync.OnceValue(m.alertsByWorkload)
	pods := sync.OnceValue(func() map[state.Ref]workloadPods { return podsByWorkload(m.env.Objects, alerts()) })
	reportsCrashes := sync.OnceValue(m.reportsCrashes)
	for _, ef := range effects() {
		i := slices.IndexFunc(jobs, func(j job) bool { return j.group.Source == rule.FromBuiltin && j.rule.Alert == ef.alert })
		if i < 0 {
			continue
		}
		j := jobs[i]
		for _, e := range j.alerts {
			if e.State != Firing || !e.FiredAt.Equal(j.at) {
				continue
			}
			others := alerts()[e.findWorkload(m.env.Objects)]
			in := incident{effect: ef, job: j, entry: e, objects: m.env.Objects}
			in.pods = func() workloadPods { return pods()[e.workload] }
			why := in.whyWithheld(m.audible(others))
			if why == "" && reportsCrashes() && in.mayBeCrashLoop(others) {
				why = "a container has exited, and " + crashLooping + " may report the same incident"
			}
			if why != "" {
				e.State = Pending
				e.FiredAt = time.Time{}
				e.note("The alert does not fire yet, because " + why + ".")
			}
		}
	}
}

// reportsCrashes reports whether the built-in rule about crash loops is evaluated.
func (m *Manager) reportsCrashes() bool {
	for _, r := range m.rules {
		if r.group.Source == rule.FromBuiltin && r.rule.Alert == crashLooping {
			return !r.replacement.viable()
		}
	}
	return false
}

// alertsByWorkload returns the pending, firing and resolved built-in alerts that are causes or effects.
func (m *Manager) alertsByWorkload() map[state.Ref][]*entry {
	all := map[state.Ref][]*entry{}
	for _, key := range sortedKeys(m.rules) {
		r := m.rules[key]
		isRelevant := func(ef effect) bool { return ef.alert == r.rule.Alert || slices.Contains(ef.causes, r.rule.Alert) }
		if r.group.Source != rule.FromBuiltin || !slices.ContainsFunc(effects(), isRelevant) {
			continue
		}
		for _, e := range r.alerts {
			if w := e.findWorkload(m.env.Objects); w.Name != "" {
				all[w] = append(all[w], e)
			}
		}
	}
	return all
}

// audible returns the alerts that no silence covers.
func (m *Manager) audible(alerts []*entry) []*entry {
	if m.env.Silenced == nil {
		return alerts
	}
	return slices.DeleteFunc(slices.Clone(alerts), func(e *entry) bool { return m.env.Silenced(e.Labels, e.Annotations) })
}

// An incident is an alert about an effect that is due.
type incident struct {
	effect
	job     job
	entry   *entry
	objects Objects
	// pods returns the pods of the workload. The first call in a round reads all pods of the cluster.
	pods func() workloadPods
}

// whyWithheld returns why the alert must not fire, or "". others has the alerts of its workload.
func (in *incident) whyWithheld(others []*entry) string {
	if in.alert == problems.WorkloadDownAlert {
		if why := in.whyNotOverdue(); why != "" {
			return why
		}
	}
	if in.alert == problems.AutoscalerFailingAlert {
		outage := in.outageBehindAutoscaler()
		if outage == nil {
			return ""
		}
		if outage.Ongoing && outage.Starting() {
			return "its workload is starting"
		}
	}
	for _, name := range in.causes {
		ofCause := slices.DeleteFunc(slices.Clone(others), func(e *entry) bool { return e.Name() != name })
		// A pod that cannot start receives no requests, so it explains nothing while other pods serve.
		mayExplain := name != cannotStart || in.recentOutage() != nil
		yields := mayExplain && slices.ContainsFunc(ofCause, in.yieldsTo)
		if yields || in.coverAllPods(ofCause) {
			return name + " reports the same incident"
		}
	}
	return ""
}

// whyNotOverdue returns why the outage of the workload needs no message yet, or "".
func (in *incident) whyNotOverdue() string {
	outage := in.recentOutage()
	switch {
	case outage == nil:
		return "its workload has a ready pod"
	case outage.Starting():
		return "its workload is starting"
	case !outage.Overdue():
		return "its workload has lacked a ready pod only briefly"
	}
	pods := slices.Collect(maps.Values(in.pods()))
	switch {
	case outage.AwaitsNodes(pods, in.node):
		return "the nodes of its pods are not ready, or only just"
	case outage.Moving(pods, in.node):
		return "Kubernetes is replacing the pods of a node that is not ready"
	default:
		return ""
	}
}

// node is a [health.Nodes].
func (in *incident) node(name string) *state.Object {
	_, o, exists := in.objects.Current(state.KindNode, "", name)
	if !exists {
		return nil
	}
	return o
}

// mayBeCrashLoop reports whether the alert should wait for a crash loop that has too few restarts for its own alert.
// others has the alerts of the workload, including the silenced alerts.
func (in *incident) mayBeCrashLoop(others []*entry) bool {
	waitsForCrashes := in.alert == problems.WorkloadDownAlert || in.alert == problems.RequestsFailingAlert
	if !waitsForCrashes || !in.job.at.Before(in.deadline()) {
		return false
	}
	for name, pod := range in.pods() {
		hasAlert := slices.ContainsFunc(others, func(e *entry) bool {
			return e.Name() == crashLooping && e.active() && e.Labels.Get(podLabel) == name
		})
		mayGetAlert := !hasAlert && pod.Deleting == 0
		if mayGetAlert && hasExitedSince(pod, in.began().Add(-exitLead)) {
			return true
		}
	}
	return false
}

// deadline returns the time until which the alert waits for a cause.
func (in *incident) deadline() time.Time {
	return in.entry.ActiveAt.Add(in.job.rule.For + in.wait)
}

// recentOutage returns the outage of the workload that is ongoing or has just ended, or nil.
func (in *incident) recentOutage() *health.Outage {
	outage := lastOutage(in.objects, in.entry.workload)
	if outage == nil || in.job.at.Sub(time.Unix(outage.Until, 0)) >= aftermath {
		return nil
	}
	return outage
}

// outageBehindAutoscaler returns the recent outage of a workload that leaves its autoscaler without metrics, or nil.
func (in *incident) outageBehindAutoscaler() *health.Outage {
	if lastFailure(in.objects, in.entry).Fault == health.CannotScale {
		return nil
	}
	return in.recentOutage()
}

// yieldsTo reports whether one alert about a cause reports the incident, or is about to.
func (in *incident) yieldsTo(cause *entry) bool {
	at := in.job.at
	isOfRequests := cause.Name() == problems.RequestsFailingAlert
	isUnsent := cause.State == Pending || cause.FiredAt.Equal(at)
	hasPrecedence := in.alert == problems.WorkloadDownAlert && isOfRequests
	includesEffect := cause.Name() == problems.WorkloadDownAlert || (in.alert == problems.RolloutRegressedAlert && isOfRequests)
	switch {
	case hasPrecedence && isUnsent: // Each would wait for the other.
		return false
	case cause.State == Pending:
		// A slow crash loop has its third restart shortly before the deadline. Its short "for" bounds the further wait.
		isTimelyCrash := cause.Name() == crashLooping && !cause.ActiveAt.After(in.deadline())
		return isTimelyCrash || at.Before(in.deadline())
	case !in.isReported(cause):
		return false
	case includesEffect:
		return true
	default: // An earlier message was about something else, such as one crashing pod of ten.
		return !cause.FiredAt.Before(in.began())
	}
}

// isReported reports whether a cause fires, or has just been resolved.
func (in *incident) isReported(cause *entry) bool {
	return cause.State == Firing || (cause.State == Inactive && in.job.at.Sub(cause.ResolvedAt) < aftermath)
}

// began returns the earliest time at which the incident may have begun.
func (in *incident) began() time.Time {
	began := in.entry.ActiveAt.Add(-in.lead)
	if since := in.entry.Since(); since.Before(began) {
		return since
	}
	return began
}

// coverAllPods reports whether each pod of the workload has one of some alerts. They explain its effects however old they are.
func (in *incident) coverAllPods(causes []*entry) bool {
	w := in.entry.workload
	_, o, exists := in.objects.Current(w.Kind, w.Namespace, w.Name)
	if !exists {
		return false
	}
	pods := map[string]bool{}
	for _, cause := range causes {
		if cause.Labels.Has(podLabel) && in.isReported(cause) {
			pods[cause.Labels.Get(podLabel)] = true
		}
	}
	size := health.Size(w.Kind, o)
	return size > 0 && len(pods) >= size
}
