package custommetrics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// targetMatchers selects the targets that [request.checkWorkloads] needs. It returns nil if there are none.
func (r *request) targetMatchers(found *reading) model.Matchers {
	switch {
	case len(found.workloads) == 0:
		return nil
	case found.isLocal:
		return r.objects.With(found.workloads.matchers()...)
	case r.selected != nil && found.window == 0: // A failed scrape of an exporter ends the gauges of the pods that it concerns.
		return nil
	}
	return found.workloads.matchers()
}

// checkWorkloads adds a gap for each target or container of a reading that fails, or is too new.
func (r *request) checkWorkloads(ctx context.Context, found *reading) error {
	if len(found.workloads) == 0 {
		return r.correctYoungContainers(ctx, found)
	}
	all := slices.DeleteFunc(found.targets, func(t target) bool { return !found.workloads.has(t.Workload) })
	showsOwnSeries := found.isLocal && !r.isRecorded(found.candidate) // A pod then has no value if the port that matters is down.
	all = withoutSpares(all, !showsOwnSeries)
	if found.isLocal {
		r.addUnscrapedPods(found, all)
	} else if r.selected == nil && needsNewPods(found, all) {
		r.addUnscrapedSuppliers(found, all)
	}
	selected := r.withoutUnselected(all)
	if r.selected == nil && found.window == 0 {
		r.addMissingReplicas(found)
		if err := r.addLoadingReplicas(ctx, found, selected); err != nil {
			return err
		}
	}
	var young []target
	for _, t := range selected {
		switch {
		case !found.isLocal && !r.isInService(t, found):
			found.hasFormerTargets = found.hasFormerTargets || t.inWindow > 0
		case !t.isUp:
			found.gaps = append(found.gaps, r.gapOfTarget(t, "is down"))
		case t.beganDown:
			found.gaps = append(found.gaps, r.gapOfTarget(t, "was down at the start of the window"))
		case t.age < found.window:
			young = append(young, t)
		case r.lacksRate(t, found):
			found.gaps = append(found.gaps, r.gapOfTarget(t, "has too few scrapes in the window of the rate"))
		}
	}
	return r.correctYoungTargets(ctx, found, young)
}

// lacksRate reports whether a sum may lack a target, because a rate needs two samples. A rule is evaluated at its own times.
func (r *request) lacksRate(t target, found *reading) bool {
	if found.rateWindow == 0 {
		return false
	}
	if r.isRecorded(found.candidate) {
		return 2*t.interval.Round(time.Second) > found.rateWindow
	}
	return t.inWindow < 2
}

// needsNewPods reports whether the value of an object lacks the pods that have no rate yet. A quantile or a ratio of the older
// pods is still right.
func needsNewPods(found *reading, all []target) bool {
	hasOlderTargets := len(all) > 0 && !slices.ContainsFunc(all, func(t target) bool { return !t.hasOlderTarget })
	return found.isAdditive || found.window == 0 || !hasOlderTargets
}

// withoutUnselected removes the targets that the metric's selector excludes, such as the other instances of a Probe. A matcher
// that selects no target is about a label of the series.
func (r *request) withoutUnselected(all []target) []target {
	for _, m := range r.series {
		isSelected := func(t target) bool { return t.labels.Has(m.Name) && m.Matches(t.labels.Get(m.Name)) }
		isExcluded := func(t target) bool { return t.labels.Has(m.Name) && !isSelected(t) }
		if slices.ContainsFunc(all, isSelected) {
			all = slices.DeleteFunc(all, isExcluded)
		}
	}
	return all
}

// isInService reports whether a target counts towards a sum. A pod that is starting, or has long failed, has no share of the
// work. One that has just become unready may be overloaded, unless its node is down.
func (r *request) isInService(t target, found *reading) bool {
	if t.pod == "" {
		return true
	}
	pod, ok := r.Pods.Get(t.Namespace, t.pod)
	if !ok || pod.Deleting {
		return false
	}
	return pod.Ready || holdsState(pod, found) || (t.wasUp && !r.isDown(pod.Node))
}

// holdsState reports whether a pod has a share of a sum even while it is not ready, as a broker has of a queue's length.
// See [request.addMissingReplicas] for the pods that do not run.
func holdsState(pod *pods.Pod, found *reading) bool { return pod.Stateful && found.window == 0 }

// isDown reports whether Kubernetes reports a node as down.
func (r *request) isDown(node string) bool {
	now := period.Period{From: r.time.Unix(), To: r.time.Unix() + 1}
	return len(r.Targets.Read(now).Down[node].Within(now)) > 0
}

// addUnscrapedPods adds a gap for each selected pod whose sum comes from an earlier pod of the same name.
func (r *request) addUnscrapedPods(found *reading, scraped []target) {
	isScraped := map[string]bool{}
	for _, t := range scraped {
		isScraped[t.pod] = true
	}
	for pod := range r.podsOf(found.workloads) {
		_, hasSum := found.sums[pod.Name]
		if hasSum && !isScraped[pod.Name] {
			found.gaps = append(found.gaps, gap{pod: pod.Name, why: describeFirstScrape(pod.Name)})
		}
	}
}

// addUnscrapedSuppliers adds a gap for each ready pod that awaits its first scrape. In a rollout, the series of its
// predecessor have ended already. A job that was never scraped is probably unrelated.
func (r *request) addUnscrapedSuppliers(found *reading, scraped []target) {
	type podName struct{ namespace, name string }
	isScraped := map[podName]bool{}
	suppliers := r.knownSuppliers(found)
	for _, t := range scraped {
		isScraped[podName{t.Namespace, t.pod}] = true
		suppliers[t.Workload] = t.labels
	}
	for pod := range r.podsOf(found.workloads.inJobsOf(suppliers)) {
		isInService := (pod.Ready || holdsState(pod, found)) && !pod.Deleting
		if !isInService || isScraped[podName{pod.Namespace, pod.Name}] {
			continue
		}
		g := gap{why: "a target that reports on this namespace has not been scraped yet"}
		if pod.Namespace == r.namespace {
			g = gap{pod: pod.Name, why: describeFirstScrape(pod.Name)}
		}
		found.gaps = append(found.gaps, g)
	}
}

func describeFirstScrape(pod string) string {
	return fmt.Sprintf("the pod %s has not been scraped yet", pod)
}

func (r *request) gapOfTarget(t target, state string) gap {
	switch {
	case t.Namespace != r.namespace:
		return gap{why: "a target that reports on this namespace " + state}
	case t.pod == "":
		return gap{why: fmt.Sprintf("a target of the job %s %s; see kubectl rollcall targets -n %s", t.Job, state, r.namespace)}
	}
	return gap{pod: t.pod, why: fmt.Sprintf("the target of the pod %s %s; see kubectl rollcall targets -n %s", t.pod, state, r.namespace)}
}
