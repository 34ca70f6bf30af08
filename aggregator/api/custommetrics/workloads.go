package custommetrics

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A workloadSet has the result of [routing.Router.Workloads].
type workloadSet map[routing.Workload]labels.Labels

// findWorkloads determines where the series of a reading come from.
func (r *request) findWorkloads(ctx context.Context, found *reading) error {
	inputs := []model.Matchers{r.matchersFor(found.candidate)}
	if found.isRate {
		found.window = r.Window
	}
	if r.isRecorded(found.candidate) {
		of, err := r.rules.Inputs(found.matchers().Selector(""))
		if err != nil {
			return err
		}
		inputs = of.Stored // They lack the matchers of the objects, whose label the rule may set.
		found.window = min(found.window+of.Back, MaxWindow)
	}
	inputs = slices.DeleteFunc(inputs, func(ms model.Matchers) bool { return !catalog.MayBeScraped(ms) })
	found.workloads = workloadSet{}
	for _, ms := range inputs {
		if err := r.addWorkloads(ctx, found.workloads, ms); err != nil {
			return err
		}
	}
	if own := r.ownWorkloads(found.workloads); len(own) > 0 {
		found.workloads = own
		found.hasOwnWorkloads = true
	}
	found.isLocal = r.selected != nil && (found.hasOwnWorkloads || len(inputs) == 0)
	return nil
}

// addWorkloads adds the workloads that may supply the series of a selector, including shared series.
func (r *request) addWorkloads(ctx context.Context, all workloadSet, ms model.Matchers) error {
	own, err := r.Router.Workloads(ctx, r.namespace, ms)
	if err != nil {
		return err
	}
	maps.Copy(all, own)
	for _, share := range r.Evaluator.Shares().ReadableIn(r.namespace, ms) {
		shared, err := r.Router.Workloads(ctx, share.Namespace, ms.With(share.Matchers...))
		if err != nil {
			return err
		}
		maps.Copy(all, shared)
	}
	return nil
}

// ownWorkloads returns the workloads whose targets belong to the objects. If there are any, the others hardly report on these objects.
func (r *request) ownWorkloads(all workloadSet) workloadSet {
	names := map[string]bool{}
	for _, pod := range r.selected {
		names[targets.WorkloadOf(pod.Name)] = true
	}
	own := workloadSet{}
	for s, common := range all {
		hasSelectedPods := s.Namespace == r.namespace && names[s.Name]
		describesObject := r.selected == nil && r.objects.MatchSeries(common)
		if hasSelectedPods || describesObject {
			own[s] = common
		}
	}
	return own
}

// checkWorkloads adds a gap for each target of a reading that fails, or is too new.
func (r *request) checkWorkloads(ctx context.Context, found *reading) error {
	var ms model.Matchers
	switch {
	case len(found.workloads) == 0:
		return nil
	case found.isLocal:
		ms = r.objects
	case r.selected != nil && found.window == 0: // A failed scrape of an exporter ends the gauges of the pods that it concerns.
		return nil
	}
	all, err := r.readTargets(ctx, ms.With(found.workloads.matchers()...), found.window)
	if err != nil {
		return err
	}
	var young []target
	for _, t := range all {
		counts := found.isLocal || r.isInService(t)
		if !counts || !found.workloads.has(t.Workload) {
			continue
		}
		switch {
		case !t.isUp:
			found.gaps = append(found.gaps, r.gapOfTarget(t, "is down"))
		case t.beganDown:
			found.gaps = append(found.gaps, r.gapOfTarget(t, "was down at the start of the window"))
		case t.age < found.window:
			young = append(young, t)
		}
	}
	lacksOlderTarget := slices.ContainsFunc(young, func(t target) bool { return !t.hasOlderTarget })
	if r.selected == nil && (found.window == 0 || lacksOlderTarget) {
		found.gaps = append(found.gaps, r.unscraped(found.workloads, all)...)
	}
	return r.correctYoung(ctx, found, young)
}

// isInService reports whether a target counts towards a sum. A pod that is starting, or has long failed, has no share of the
// work. One that has just become unready may be overloaded, unless its node is down.
func (r *request) isInService(t target) bool {
	if t.pod == "" {
		return true
	}
	pod, ok := r.Pods.Get(t.Namespace, t.pod)
	if !ok || pod.Deleting {
		return false
	}
	return pod.Ready || (t.wasUp && !r.isDown(pod.Node))
}

// isDown reports whether Kubernetes reports a node as down.
func (r *request) isDown(node string) bool {
	now := period.Period{From: r.time.Unix(), To: r.time.Unix() + 1}
	return len(r.Targets.Read(now).Down[node].Within(now)) > 0
}

// unscraped returns a gap for each ready pod of the namespace that awaits its first scrape. In a rollout, the gauges of its
// predecessor have ended already.
func (r *request) unscraped(workloads workloadSet, scraped []target) (all []gap) {
	names := map[string]bool{}
	for s := range workloads {
		names[s.Name] = true
	}
	isScraped := map[string]bool{}
	for _, t := range scraped {
		isScraped[t.pod] = true
	}
	for pod := range r.Pods.All(r.namespace) {
		if !pod.Ready || pod.Deleting || isScraped[pod.Name] || !names[targets.WorkloadOf(pod.Name)] {
			continue
		}
		isOfPod := func(t history.Target) bool {
			return t.To > r.time.Unix() && t.Labels.Get(model.PodLabel) == pod.Name && workloads.has(routing.WorkloadOf(t.Labels))
		}
		if recent, _ := r.Targets.Recent(pod.Node); slices.ContainsFunc(recent, isOfPod) {
			all = append(all, gap{pod: pod.Name, why: fmt.Sprintf("the pod %s has not been scraped yet", pod.Name)})
		}
	}
	return all
}

func (r *request) gapOfTarget(t target, state string) gap {
	if t.Namespace != r.namespace || t.pod == "" {
		return gap{why: "a target that reports on this namespace " + state}
	}
	return gap{pod: t.pod, why: fmt.Sprintf("the target of the pod %s %s; see kubectl rollcall targets -n %s", t.pod, state, r.namespace)}
}

func (all workloadSet) has(s routing.Workload) bool {
	_, ok := all[s]
	return ok
}

// matchers selects at least the targets of the workloads.
func (all workloadSet) matchers() model.Matchers {
	var namespaces, jobs []string
	for s := range all {
		namespaces = append(namespaces, s.Namespace)
		jobs = append(jobs, s.Job)
	}
	return model.Matchers{model.AnyOf(model.NamespaceLabel, namespaces...), model.AnyOf(targets.JobLabel, jobs...)}
}
