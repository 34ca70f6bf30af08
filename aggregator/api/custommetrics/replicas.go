package custommetrics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// addMissingReplicas adds a gap for each StatefulSet of a gauge's workloads that lacks a pod. Such a pod keeps its share, as a
// broker keeps its messages. An autoscaler's own target does not count: a pod that cannot be scheduled would keep it from
// scaling down.
func (r *request) addMissingReplicas(found *reading) {
	sets := map[state.Ref]bool{}
	for w := range found.workloads {
		sets[state.Ref{Kind: state.KindStatefulSet, Namespace: w.Namespace, Name: w.Name}] = true
	}
	for _, set := range slices.SortedFunc(maps.Keys(sets), state.Ref.Compare) {
		pod := r.missingReplica(set)
		switch {
		case pod == "":
		case set.Namespace != r.namespace:
			found.gaps = append(found.gaps, gap{why: "a pod that reports on this namespace does not run"})
		case !r.Autoscalers.ScaleOnly(r.namespace, r.asSpecified(r.name), state.Owner{Kind: set.Kind, Name: set.Name}):
			found.gaps = append(found.gaps, gap{pod: pod, why: fmt.Sprintf("the pod %s of the StatefulSet %s does not run", pod, set.Name)})
		}
	}
}

// addLoadingReplicas adds a gap for each unready pod of a StatefulSet that has no series yet, as while a broker loads its queues.
// It checks the first few.
func (r *request) addLoadingReplicas(ctx context.Context, found *reading, scraped []target) error {
	const maxChecked = 8
	suppliers := r.knownSuppliers(found)
	unready := slices.DeleteFunc(slices.Clone(scraped), func(t target) bool {
		pod, runs := r.Pods.Get(t.Namespace, t.pod)
		return !runs || !t.isUp || pod.Ready || !holdsState(pod, found) || !suppliers.has(t.Workload)
	})
	for _, t := range unready[:min(len(unready), maxChecked)] {
		hasSeries, err := r.hasInputs(ctx, found, model.Matchers{model.Equal(instanceLabel, t.labels.Get(instanceLabel))})
		if err != nil {
			return err
		}
		if !hasSeries {
			found.gaps = append(found.gaps, r.gapOfTarget(t, "has no such series, and its pod is not ready"))
		}
	}
	return nil
}

// hasInputs reports whether any input of a reading has a series that also satisfies some matchers.
func (r *request) hasInputs(ctx context.Context, found *reading, ms model.Matchers) (bool, error) {
	var terms []string
	for _, input := range found.inputs {
		terms = append(terms, "group("+input.With(ms...).Selector("")+")")
	}
	result, err := r.instant(query.Within(ctx, r.namespace), strings.Join(terms, " or "))
	if err != nil {
		return false, err
	}
	defer result.Close()
	return len(result.Value.(engine.Vector)) > 0, nil
}

// missingReplica returns the first selected pod that a StatefulSet should have, and that is absent, pending or terminating.
// It returns "" if there is none, or no such StatefulSet.
func (r *request) missingReplica(set state.Ref) string {
	_, o, exists := r.Objects.Current(set.Kind, set.Namespace, set.Name)
	if !exists || o.Deleting != 0 {
		return ""
	}
	first := int(o.Resource.Value("kube_statefulset_ordinals_start"))
	replicas := min(int(o.Resource.Value("kube_statefulset_replicas")), maxReplicas)
	for ordinal := first; ordinal < first+replicas; ordinal++ {
		name := fmt.Sprint(set.Name, "-", ordinal)
		pod, runs := r.Pods.Get(set.Namespace, name)
		if (!runs || pod.Deleting) && r.series.Match(model.PodLabel, name) {
			return name
		}
	}
	return ""
}

// maxReplicas limits the pods of a StatefulSet that are checked. A tenant can set any number.
const maxReplicas = 5000
