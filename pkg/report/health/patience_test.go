package health

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestExcuses(t *testing.T) {
	running := func(c state.ContainerStatus) *state.Object {
		return &state.Object{Pod: &state.Pod{Node: "a", Phase: "Running", Spec: new(state.PodSpec), Containers: []state.ContainerStatus{c}}}
	}
	placeholder := func(node string, age int64) *state.Object {
		return &state.Object{Created: now - age, Pod: &state.Pod{Node: node, Phase: "Pending", Spec: &state.PodSpec{LowPriority: true}}}
	}
	unready, probing := running(state.ContainerStatus{}), running(state.ContainerStatus{Probing: true})
	type pods = []*state.Object
	for name, c := range map[string]struct {
		isNew    bool
		deadline int32
		seconds  int64
		pods     pods
		want     string
	}{
		"an ordinary outage":          {seconds: 200, pods: pods{unready}},
		"it has a long deadline":      {deadline: 1800, seconds: 200, pods: pods{unready}},
		"a start within the deadline": {isNew: true, deadline: 1800, seconds: 840, pods: pods{unready}, want: "progress deadline"},
		"a start beyond the deadline": {isNew: true, deadline: 1800, seconds: 1800, pods: pods{unready}},
		"a start without pods":        {isNew: true, deadline: 1800, seconds: 840},
		"a start with a bad image":    {isNew: true, deadline: 1800, seconds: 840, pods: pods{running(state.ContainerStatus{Waiting: "ErrImagePull"})}},
		"a startup probe":             {seconds: 840, pods: pods{probing}, want: "startup probes"},
		"that probe has failed":       {seconds: 840, pods: pods{running(state.ContainerStatus{Probing: true, Restarts: 1})}},
		"an old pod is unready too":   {seconds: 200, pods: pods{probing, unready}},
		"probes for an hour":          {seconds: maxPatience, pods: pods{probing}},
		"a preempted placeholder":     {seconds: 9000, pods: pods{placeholder("", 9000)}, want: "negative priority"},
		"it has just got a node":      {seconds: 300, pods: pods{placeholder("a", 30)}, want: "negative priority"},
		"it does not start there":     {seconds: 300, pods: pods{placeholder("a", 300)}},
	} {
		names := metricsOf(state.KindDeployment)
		version := func(seconds int64, ready float64) state.Version {
			v := ago(seconds, state.Sample{Metric: names.ready, Value: ready}, state.Sample{Metric: names.desired, Value: 1},
				state.Sample{Metric: "kube_deployment_spec_strategy_rollingupdate_max_unavailable"},
				state.Sample{Metric: "kube_deployment_spec_strategy_rollingupdate_max_surge", Value: 1})
			v.Object.Created = v.At
			v.Object.Resource.ProgressDeadline = c.deadline
			return v
		}
		h := &state.History{Ref: state.Ref{Kind: state.KindDeployment}, Versions: []state.Version{version(c.seconds, 0)}}
		if !c.isNew {
			h.Versions = []state.Version{version(2*c.seconds, 1), version(c.seconds, 0)}
		}
		got := LastOutage(h, now).Excuse(c.pods, func(string) *state.Object { return nil })
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlySpotNodesMayBeReclaimed(t *testing.T) {
	for _, c := range []struct {
		label   [2]string
		seconds int64
		want    bool
	}{
		{[2]string{"karpenter.sh/capacity-type", "spot"}, 300, true},
		{[2]string{"karpenter.sh/capacity-type", "spot"}, spotPatience, false},
		{[2]string{"karpenter.sh/capacity-type", "on-demand"}, 300, false},
		{[2]string{"cloud.google.com/gke-spot", "true"}, 300, true},
		{[2]string{"team", "spot"}, 300, false},
	} {
		node := &state.Object{Labels: state.Labels{c.label}, Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Since: now - c.seconds}}}}
		if got := MayBeReclaimed(node, now); got != c.want {
			t.Errorf("%v after %d s: got %t", c.label, c.seconds, got)
		}
	}
}

func TestAwaitsQueue(t *testing.T) {
	pod := func(node string, condition state.Condition) *state.Object {
		return &state.Object{Pod: &state.Pod{Node: node, Phase: "Pending", Spec: new(state.PodSpec), Conditions: []state.Condition{condition}}}
	}
	gated := pod("", state.Condition{Type: "PodScheduled", Reason: "SchedulingGated"})
	ready := pod("n1", state.Condition{Type: "Ready", Status: "True"})
	failing := pod("n1", state.Condition{Type: "Ready", Status: "False"})
	for name, tt := range map[string]struct {
		pods []*state.Object
		want bool
	}{
		"the new pod is gated": {[]*state.Object{ready, gated}, true},
		"another one fails":    {[]*state.Object{failing, gated}, false},
		"a pod does not exist": {[]*state.Object{ready}, false},
	} {
		if got := AwaitsQueue(tt.pods); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestOperatorsPodsHaveTimeOnlyUntilOneIsReady(t *testing.T) {
	version := func(seconds int64, ready int) state.Version {
		return state.Version{At: now - seconds, Object: CountedByPods("Cluster", now-200, ready, 1)}
	}
	pods := []*state.Object{{Created: now - 200, Pod: &state.Pod{Node: "n1", Spec: new(state.PodSpec)}}}
	for isExcused, versions := range map[bool][]state.Version{
		true:  {version(9000, 1), version(200, 0)},
		false: {version(200, 0), version(190, 1), version(135, 0)},
	} {
		outage := LastOutage(&state.History{Ref: state.Ref{Kind: "Cluster"}, Versions: versions}, now)
		if why := outage.Excuse(pods, func(string) *state.Object { return nil }); (why != "") != isExcused {
			t.Errorf("got the excuse %q, want one: %t", why, isExcused)
		}
	}
}
