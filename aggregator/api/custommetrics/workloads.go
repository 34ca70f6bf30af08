package custommetrics

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A workloadSet has the result of [routing.Router.Workloads].
type workloadSet map[routing.Workload]labels.Labels

// findWorkloads determines where the series of a reading come from, and how recording rules derive them.
func (r *request) findWorkloads(ctx context.Context, found *reading) error {
	inputs := []model.Matchers{r.matchersFor(found.candidate)}
	found.isAdditive = true
	if r.isRecorded(found.candidate) {
		of, err := r.rules.Inputs(found.matchers().Selector(""))
		if err != nil {
			return err
		}
		inputs = of.Stored // They lack the matchers of the objects, whose label the rule may set.
		found.isAdditive = !slices.ContainsFunc(of.Exprs, func(in recording.Input) bool { return !isAdditive(in.Expr) })
		found.window = min(of.Back, MaxWindow)
		found.rateWindow = shortestRateWindow(of.Exprs)
		if found.isAdditive && of.Back > 0 { // The rule's last value may be an interval old.
			rule := r.rules.Matching(found.matchers())[0]
			found.window = min(of.Back+cmp.Or(rule.Interval, time.Minute), MaxWindow)
		}
	}
	inputs = slices.DeleteFunc(inputs, func(ms model.Matchers) bool { return !catalog.MayBeScraped(ms) })
	found.inputs = inputs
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

// podsOf yields each running pod of some workloads, with its current targets in them.
func (r *request) podsOf(workloads workloadSet) iter.Seq2[*pods.Pod, []*targets.Target] {
	names := map[string]map[string]bool{} // by namespace
	for w := range workloads {
		if w.Namespace == "" { // Its targets have no pods.
			continue
		}
		if names[w.Namespace] == nil {
			names[w.Namespace] = map[string]bool{}
		}
		names[w.Namespace][w.Name] = true
	}
	isOfOthers := func(t *targets.Target) bool { return !workloads.has(routing.WorkloadOf(t.Labels)) }
	return func(yield func(*pods.Pod, []*targets.Target) bool) {
		for _, namespace := range slices.Sorted(maps.Keys(names)) {
			for pod := range r.Pods.All(namespace) {
				if !names[namespace][targets.WorkloadOf(pod.Name)] {
					continue
				}
				own := slices.DeleteFunc(slices.Clone(r.Discovery.TargetsOf(namespace, pod.Name)), isOfOthers)
				if len(own) > 0 && !yield(pod, own) {
					return
				}
			}
		}
	}
}

// knownSuppliers returns the workloads of a reading that have served one of its inputs. The metrics of the others are unknown.
func (r *request) knownSuppliers(found *reading) workloadSet {
	known := maps.Clone(found.workloads)
	maps.DeleteFunc(known, func(w routing.Workload, _ labels.Labels) bool {
		return !slices.ContainsFunc(found.inputs, func(ms model.Matchers) bool {
			_, hasServed := r.Router.TypeOf(w, ms.Required(model.NameLabel))
			return hasServed
		})
	})
	return known
}

// inJobsOf returns the workloads that share a job with one of some others.
func (all workloadSet) inJobsOf(others workloadSet) workloadSet {
	jobs := map[routing.Workload]bool{}
	for w := range others {
		jobs[w.WholeJob()] = true
	}
	found := maps.Clone(all)
	maps.DeleteFunc(found, func(w routing.Workload, _ labels.Labels) bool { return !jobs[w.WholeJob()] })
	return found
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
