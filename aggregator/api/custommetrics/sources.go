package custommetrics

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// checkSources determines where the series of a reading come from, and adds a gap for each such target that fails.
func (r *request) checkSources(ctx context.Context, found *reading) error {
	inputs, err := r.scrapedInputs(found.meaning)
	if err != nil {
		return err
	}
	sources := sourceSet{}
	for _, ms := range inputs {
		more, err := r.Router.Sources(ctx, r.namespace, ms)
		if err != nil {
			return err
		}
		sources.Insert(more...)
	}
	own := sourcesAmong(r.selected, sources)
	found.isLocal = len(inputs) == 0 || len(own) > 0
	hasWindow := found.isRate || r.isRecorded(found.meaning)
	var only model.Matchers
	switch {
	case len(own) > 0:
		sources = own
		only = r.objects
	case len(sources) == 0:
		return nil
	case r.selected != nil && !hasWindow: // A failed scrape of an exporter ends the gauges of the pods that it concerns.
		return nil
	}
	all, err := r.readTargets(ctx, matchersOfSources(sources).With(only...))
	if err != nil {
		return err
	}
	for _, t := range failing(all, hasWindow) {
		if sources.Has(t.Source) && (found.isLocal || r.isInService(t)) {
			found.gaps = append(found.gaps, r.gapOfTarget(t))
		}
	}
	return nil
}

// scrapedInputs returns the selectors of scraped series that a meaning reads, also through recording rules.
func (r *request) scrapedInputs(m meaning) ([]model.Matchers, error) {
	all := []model.Matchers{r.matchersFor(m)}
	if r.isRecorded(m) {
		inputs, err := r.rules.Inputs(selectorOf(m.matchers()))
		if err != nil {
			return nil, err
		}
		all = nil
		for _, ms := range inputs.Stored {
			all = append(all, ms.With(r.objects...))
		}
	}
	return slices.DeleteFunc(all, func(ms model.Matchers) bool { return !catalog.MayBeScraped(ms) }), nil
}

// isInService reports whether a target counts towards a sum. A pod that is starting or crashing has no share of the work.
func (r *request) isInService(t target) bool {
	pod, ok := r.Pods.Get(t.Namespace, t.pod)
	return t.pod == "" || ok && pod.Ready
}

func (r *request) gapOfTarget(t target) gap {
	state := "is down"
	if t.isUp {
		state = "was down at the start of the window"
	}
	if t.Namespace != r.namespace || t.pod == "" {
		return gap{why: "a target that reports on this namespace " + state}
	}
	return gap{pod: t.pod, why: fmt.Sprintf("the target of the pod %s %s; see kubectl rollcall targets -n %s", t.pod, state, r.namespace)}
}

type sourceSet = sets.Set[routing.Source]

// sourcesAmong returns the sources that are the workloads of some pods.
func sourcesAmong(selected []*pods.Pod, sources sourceSet) sourceSet {
	workloads := sourceSet{}
	for _, pod := range selected {
		workloads.Insert(routing.Source{Namespace: pod.Namespace, Workload: targets.WorkloadOf(pod.Name)})
	}
	own := sources.Clone()
	maps.DeleteFunc(own, func(s routing.Source, _ sets.Empty) bool {
		s.Job = ""
		return !workloads.Has(s)
	})
	return own
}

// matchersOfSources selects at least the targets of some sources.
func matchersOfSources(sources sourceSet) model.Matchers {
	var namespaces, jobs []string
	for s := range sources {
		namespaces = append(namespaces, s.Namespace)
		jobs = append(jobs, s.Job)
	}
	return model.Matchers{oneOf(model.NamespaceLabel, namespaces...), oneOf(targets.JobLabel, jobs...)}
}
