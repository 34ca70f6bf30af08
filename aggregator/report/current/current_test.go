package current

import (
	"context"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

type objects struct {
	log       state.Log
	unwatched state.Kind
}

func (o *objects) Current(_ context.Context, f state.Filter, visit func(state.Log)) ([]coverage.Absence, error) {
	visit(o.log.Select(&f))
	if slices.Contains(f.Kinds, o.unwatched) {
		return []coverage.Absence{{Kind: string(o.unwatched)}}, nil
	}
	return nil, nil
}

func (o *objects) add(kind state.Kind, name string, object *state.Object) {
	ref := state.Ref{Kind: kind, Namespace: "shop", Name: name}
	o.log.Histories = append(o.log.Histories, state.History{Ref: ref, Versions: []state.Version{{At: 1, Object: object}}})
}

func TestWorkloadReadiness(t *testing.T) {
	var all objects
	all.add(state.KindDeployment, "pay", &state.Object{Resource: &state.Resource{Samples: []state.Sample{
		{Metric: "kube_deployment_spec_replicas", Value: 1}, {Metric: "kube_deployment_status_replicas_ready", Value: 1},
	}}})
	owners := []state.Owner{{Kind: state.KindReplicaSet, Name: "web-1"}, {Kind: "Rollout", Name: "web"}}
	all.add(state.KindReplicaSet, "web-1", &state.Object{Owners: owners[1:], Resource: &state.Resource{Samples: []state.Sample{
		{Metric: "kube_replicaset_spec_replicas", Value: 5},
	}}})
	all.add(state.KindPod, "web-1-a", &state.Object{Owners: owners, Pod: &state.Pod{Conditions: []state.Condition{{Type: "Ready", Status: "True"}}}})
	refs := []state.Ref{{Kind: state.KindDeployment, Namespace: "shop", Name: "pay"}, {Kind: "Rollout", Namespace: "shop", Name: "web"}}
	for unwatched, want := range map[state.Kind][]string{
		"":                   {"0 of 1 ready", "1 of 5 ready"},
		state.KindReplicaSet: {"0 of 1 ready", "1 ready"},
		state.KindPod:        {"1 of 1 ready"},
	} {
		all.unwatched = unwatched
		found := WorkloadReadiness(t.Context(), &all, "", refs)
		var got []string
		for _, ref := range refs {
			if r := found[ref]; r != nil {
				got = append(got, r.String())
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("without a watch of %q: got %q, want %q", unwatched, got, want)
		}
	}
}
