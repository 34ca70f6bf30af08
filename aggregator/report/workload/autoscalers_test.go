package workload

import (
	"cmp"
	"context"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An autoscaler implements [Objects]. By default, it targets 80 % of the CPU request of the StatefulSet shop/a.
type autoscaler struct {
	namespace, kind, resource, container, targetType string
	deleted, unwatched                               bool
}

func (a autoscaler) Current(_ context.Context, _ state.Filter, visit func(state.Log)) ([]coverage.Absence, error) {
	if a.unwatched {
		return []coverage.Absence{{From: t0, To: t0 + 1}}, nil
	}
	samples := []state.Sample{
		{Metric: "kube_horizontalpodautoscaler_info", Labels: state.Labels{{"scaletargetref_kind", cmp.Or(a.kind, "StatefulSet")}, {"scaletargetref_name", "a"}}},
		{Metric: "kube_horizontalpodautoscaler_spec_target_metric", Value: 80, Labels: state.Labels{
			{"container", a.container}, {"metric_name", cmp.Or(a.resource, "cpu")}, {"metric_target_type", cmp.Or(a.targetType, "utilization")},
		}},
	}
	h := state.History{
		Ref:      state.Ref{Kind: state.KindAutoscaler, Namespace: cmp.Or(a.namespace, "shop"), Name: "web"},
		Versions: []state.Version{{Serial: 1, At: t0, Object: &state.Object{Resource: &state.Resource{Samples: samples}}}},
	}
	if a.deleted {
		h.Versions = append(h.Versions, state.Version{Serial: 2, At: t0 + 1})
	}
	visit(state.Log{Histories: []state.History{h}})
	return nil, nil
}

func TestNoteOnAutoscalers(t *testing.T) {
	// The advice for app is 115m and 115 MiB. A sidecar and an init container request 100m each, and no memory.
	others := func(o *state.Object) {
		resources := state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: 0.1}}}
		o.Pod.Spec.Containers = append(o.Pod.Spec.Containers,
			state.Container{Name: "proxy", Image: "proxy", Role: state.Sidecar, Resources: resources},
			state.Container{Name: "boot", Image: "boot", Role: state.Init, Resources: resources})
	}
	for name, tt := range map[string]struct {
		request    float64
		autoscaler autoscaler
		want       string
	}{
		"a lower request": {330, autoscaler{}, "Autoscaler web targets 80 % of the CPU request. That would be 172m per pod instead of 344m, " +
			"so it may run more pods. To scale as it does now, keep the request or set the target to 160 %."},
		"a higher request":            {50, autoscaler{}, "172m per pod instead of 120m, so it may run fewer pods"},
		"the memory of one container": {200, autoscaler{resource: "memory", container: "app"}, "memory request of container app. That would be 92.0 MiB"},
		"the same request":            {115, autoscaler{}, ""},
		"a container without advice":  {330, autoscaler{container: "proxy"}, ""},
		"a missing request":           {330, autoscaler{resource: "memory"}, ""},
		"an absolute target":          {330, autoscaler{targetType: "average"}, ""},
		"another kind":                {330, autoscaler{kind: "Deployment"}, ""},
		"another namespace":           {330, autoscaler{namespace: "data"}, ""},
		"unwatched":                   {330, autoscaler{unwatched: true}, "Autoscalers are not watched now"},
		"deleted":                     {330, autoscaler{deleted: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := new(podlogtest.Fleet)
			f.Start(t0, "a-0", "StatefulSet/a", sized(tt.request, tt.request, 0), others).Uses(t, "app", t0, 61, 100)
			s := sourceOf(f)
			s.Objects = tt.autoscaler
			q := twoHours
			q.Namespace = "shop"
			q.Workload = state.Owner{Kind: state.KindStatefulSet, Name: "a"}
			result, err := s.Select(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			wantNote(t, result.Workloads[0].Notes, tt.want)
		})
	}
}
