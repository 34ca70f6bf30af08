package health

import (
	"fmt"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// podWith returns a ready pod of a revision. Its containers are named after their images.
func podWith(created int64, revision string, images ...string) *state.Object {
	spec := &state.PodSpec{RestartPolicy: "Always"}
	for _, image := range images {
		name, _, _ := splitImage(image)
		spec.Containers = append(spec.Containers, state.Container{Name: name, Image: image})
	}
	return &state.Object{
		Created: created, Labels: state.Labels{{"controller-revision-hash", revision}}, Owners: []state.Owner{{Kind: state.KindReplicaSet, Name: revision}},
		Pod: &state.Pod{Node: "n1", Phase: "Running", Spec: spec, Conditions: []state.Condition{{Type: "Ready", Status: "True"}}},
	}
}

func replicaSetWanting(name string, created int64, pods float64) *state.History {
	o := &state.Object{Created: created, Resource: &state.Resource{Samples: []state.Sample{{Metric: "kube_replicaset_spec_replicas", Value: pods}}}}
	return &state.History{Ref: state.Ref{Name: name}, Versions: []state.Version{{Object: o}}}
}

func TestReadinessFollowsPods(t *testing.T) {
	status := func(ready, desired float64) *state.Object {
		names := metricsOf(state.KindDeployment)
		return &state.Object{Resource: &state.Resource{Samples: []state.Sample{{Metric: names.ready, Value: ready}, {Metric: names.desired, Value: desired}}}}
	}
	unready := func(change func(*state.Pod)) *state.Object {
		o := podWith(1, "a")
		o.Pod.Conditions[0].Status = "False"
		change(o.Pod)
		return o
	}
	up := podWith(1, "a")
	down := unready(func(*state.Pod) {})
	silent := unready(func(p *state.Pod) { p.Conditions = nil })
	stranded := unready(func(p *state.Pod) { p.Containers = []state.ContainerStatus{{Ready: true}} })
	task := unready(func(p *state.Pod) { p.Spec.RestartPolicy = "Never" })
	placeholder := unready(func(p *state.Pod) { p.Node, p.Spec.LowPriority = "", true })
	sets := []*state.History{replicaSetWanting("a", 1, 4), replicaSetWanting("b", 2, 1)}
	type pods = []*state.Object
	for name, test := range map[string]struct {
		workload  Workload
		want      string
		impending bool
	}{
		"the pod is gone":        {Workload{state.KindDeployment, status(1, 1), nil, nil}, "0 of 1 ready", true},
		"the pod is ready again": {Workload{state.KindDeployment, status(0, 1), pods{up}, nil}, "1 of 1 ready", false},
		"one of two has failed":  {Workload{state.KindDeployment, status(2, 2), pods{up, down}, nil}, "1 of 2 ready", false},
		"a pod reports nothing":  {Workload{state.KindDeployment, status(2, 2), pods{silent}, nil}, "1 of 2 ready", false},
		"scaled to zero":         {Workload{state.KindDeployment, status(0, 0), nil, nil}, "0 of 0 ready", false},
		"a placeholder waits":    {Workload{state.KindDeployment, status(0, 1), pods{placeholder}, nil}, "0 of 1 ready", false},
		"a Rollout lacks pods":   {Workload{"Rollout", nil, pods{up, up}, sets}, "2 of 5 ready", false},
		"a database":             {Workload{"Cluster", nil, pods{up, up}, nil}, "2 ready", false},
		"a database is down":     {Workload{"Cluster", nil, pods{down}, nil}, "0 ready, 1 not ready", true},
		"a task":                 {Workload{"Workflow", nil, pods{task}, nil}, "0 ready, 1 not ready", false},
		"its node is lost":       {Workload{state.KindStaticPod, nil, pods{stranded}, nil}, "0 ready, 1 not ready", false},
		"a bare pod":             {Workload{state.KindPod, nil, pods{down}, nil}, "0 of 1 ready", false},
	} {
		got := test.workload.Readiness().String()
		impending := test.workload.IsOutageImpending()
		if got != test.want || impending != test.impending {
			t.Errorf("%s: got %q and %t, want %q and %t", name, got, impending, test.want, test.impending)
		}
	}
}

func TestVersionFollowsPods(t *testing.T) {
	// The template has the image app:2 and the revision b.
	controlled := func(kind state.Kind, observed, updated float64, pods ...*state.Object) Workload {
		observedMetric, updatedMetric := progressMetricsOf(kind)
		r := &state.Resource{Revision: "b", Images: []string{"app:2"}, Samples: []state.Sample{
			{Metric: metricsOf(kind).generation, Value: 2},
			{Metric: metricsOf(kind).existing, Value: float64(len(pods))},
			{Metric: observedMetric, Value: observed},
			{Metric: updatedMetric, Value: updated},
		}}
		return Workload{Kind: kind, Controller: &state.Object{Resource: r}, Pods: pods}
	}
	custom := func(sets []*state.History, pods ...*state.Object) Workload {
		return Workload{Kind: "Custom", Pods: pods, ReplicaSets: sets}
	}
	const deployment = state.KindDeployment
	v1 := podWith(1, "a", "app:1")
	v2 := podWith(2, "b", "app:2")
	sets := []*state.History{replicaSetWanting("a", 1, 1), replicaSetWanting("b", 2, 1)}
	for name, test := range map[string]struct {
		workload Workload
		want     string
	}{
		"finished":               {controlled(deployment, 2, 2, v2, v2), "app:2"},
		"blocked":                {controlled(deployment, 2, 0, v1, v1), "app:1 to app:2, 0/2"},
		"halfway":                {controlled(state.KindDaemonSet, 2, 1, v2, v1), "app:1 to app:2, 1/2"},
		"a rollback":             {controlled(deployment, 2, 1, v2, podWith(3, "c", "app:3")), "app:3 to app:2, 1/2"},
		"only settings change":   {controlled(deployment, 2, 0, podWith(1, "a", "app:2")), "app:2 to , 0/1"},
		"the controller is down": {controlled(deployment, 1, 1, v1), "app:1 to app:2, 0/1"},
		"scaled while it is":     {controlled(deployment, 1, 1, podWith(1, "b", "mirror/app:2@sha256:1")), "mirror/app:2@sha256:1"},
		"a rewritten tag":        {controlled(deployment, 2, 1, podWith(1, "b", "mirror/app:2-fips")), "mirror/app:2-fips"},
		"an injected sidecar":    {controlled(deployment, 2, 1, podWith(1, "b", "agent:9", "app:2")), "app:2"},
		"OnDelete":               {controlled(state.KindStatefulSet, 2, 0, v1), "app:1 to app:2, 0/1"},
		"a pod is replaced":      {controlled(state.KindStatefulSet, 2, 1, v2, v2), "app:2"},
		"a canary":               {custom(sets, v1, v2), "app:1 to app:2, 1/2"},
		"a blocked canary":       {custom(sets, v1), "app:1 to , 0/1"},
		"an operator's update":   {custom(nil, v1, v2), "app:1 to app:2, 1/2"},
		"an operator's roles":    {custom(nil, podWith(1, "a", "pooler:7"), v2), "app:2"},
		"a mesh's update":        {custom(nil, podWith(1, "a", "istio-proxy:1", "app:2"), podWith(2, "a", "istio-proxy:2", "app:2")), "app:2"},
		"two runs of a CronJob":  {Workload{Kind: state.KindCronJob, Pods: []*state.Object{v1, v2}}, "app:2"},
	} {
		v := test.workload.Version()
		got := v.Image
		if v.Update != nil {
			got += fmt.Sprintf(" to %s, %d/%d", v.Update.Image, v.Update.Updated, v.Update.Pods)
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
