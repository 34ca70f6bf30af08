package events

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// history returns an object that changes every 100 s from the time 1000 on.
func history(kind state.Kind, objects ...*state.Object) state.History {
	h := state.History{Ref: state.Ref{Kind: kind, Namespace: "shop", Name: "cart"}}
	for i, o := range objects {
		h.Versions = append(h.Versions, state.Version{Serial: uint64(i), At: 1000 + 100*int64(i), Object: o})
	}
	return h
}

func pod(policy string, c state.ContainerStatus, change ...func(*state.Object)) *state.Object {
	c.Name = "app"
	limits := state.Resources{Limits: state.Amounts{{Resource: "memory", Value: 64 << 20}}}
	o := &state.Object{Pod: &state.Pod{
		Spec:       &state.PodSpec{RestartPolicy: policy, Containers: []state.Container{{Name: "app", Resources: limits}}},
		Containers: []state.ContainerStatus{c},
	}}
	for _, f := range change {
		f(o)
	}
	return o
}

func node(status string, since int64) *state.Object {
	return &state.Object{Created: 990, Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Status: status, Since: since}}}}
}

func deployment(revision string, images ...string) *state.Object {
	return &state.Object{Resource: &state.Resource{Revision: revision, Images: images}}
}

func run(t *testing.T, r Request, logs ...state.Log) (list List) {
	t.Helper()
	for _, log := range logs {
		if err := r.Run(&state.Source{Log: log}, func(record []byte) error { return list.Add(record, r.Limit) }); err != nil {
			t.Fatal(err)
		}
	}
	return list
}

var always = period.Period{From: 1, To: 1 << 40}

func TestDerivedEvents(t *testing.T) {
	type status = state.ContainerStatus
	oom := &state.Termination{Reason: state.OOMKilled, ExitCode: 137, Finished: 1099}
	crash := &state.Termination{Reason: "Error", ExitCode: 2, Finished: 1299}
	done := &state.Termination{Reason: "Completed", Finished: 1099}
	unknown := &state.Termination{Reason: state.StatusUnknown, ExitCode: 137}
	running := pod("Always", status{Running: 900})
	missing := pod("Always", status{Waiting: "ContainerCreating", Last: unknown, Restarts: 1})
	deleting := func(o *state.Object) { o.Deleting = 1 }
	evicted := func(o *state.Object) {
		o.Pod.Reason, o.Pod.Conditions = "Evicted", []state.Condition{{Type: "DisruptionTarget", Status: "True", Since: 1090}}
	}
	tests := map[string]struct {
		history state.History
		want    []string
	}{
		"each termination once": {
			history(state.KindPod, pod("Always", status{}), pod("Always", status{Terminated: oom}), pod("Always", status{Last: oom}),
				pod("Always", status{Last: oom, Terminated: crash}), pod("Always", status{Last: crash})),
			[]string{"1299 restart Error exit code 2", "1099 oom_kill OOMKilled memory limit 64Mi"},
		},
		"restart after success": {
			history(state.KindPod, pod("Always", status{Terminated: done}), pod("Always", status{Last: done})),
			[]string{"1099 restart Completed exit code 0"},
		},
		"vanished container that runs again": {
			history(state.KindPod, running, missing, pod("Always", status{Running: 1195, Restarts: 1})),
			[]string{"1195 restart ContainerStatusUnknown exit code 137"},
		},
		"container that vanishes twice": {
			history(state.KindPod, running, pod("Always", status{Running: 1095, Last: unknown, Restarts: 1}),
				pod("Always", status{Terminated: unknown, Last: unknown, Restarts: 2}), pod("Always", status{Running: 1295, Last: unknown, Restarts: 2})),
			[]string{"1295 restart ContainerStatusUnknown exit code 137", "1095 restart ContainerStatusUnknown exit code 137"},
		},
		"container that vanished before it was first seen": {
			history(state.KindPod, pod("Always", status{Running: 500, Last: unknown, Restarts: 1})),
			[]string{"500 restart ContainerStatusUnknown exit code 137"},
		},
		"container that vanishes before the eviction is reported": {
			history(state.KindPod, running, missing, pod("Always", status{Terminated: unknown, Last: unknown, Restarts: 1}, evicted)),
			[]string{"1090 eviction Evicted "},
		},
		"vanished container that is found again": {
			history(state.KindPod, running, pod("Always", status{Terminated: unknown, Restarts: 1}), running),
			nil,
		},
		"vanished container of a deleted pod": {
			history(state.KindPod, running, pod("Always", status{Waiting: "ContainerCreating", Last: unknown}, deleting), nil),
			nil,
		},
		"vanished container of a Job": {
			history(state.KindPod, pod("Never", status{Running: 900}), pod("Never", status{Terminated: unknown, Last: unknown, Restarts: 1})),
			[]string{"1100 failure ContainerStatusUnknown exit code 137"},
		},
		"Job that succeeds": {history(state.KindPod, pod("Never", status{Terminated: done})), nil},
		"Job that fails":    {history(state.KindPod, pod("Never", status{Terminated: crash})), []string{"1299 failure Error exit code 2"}},
		"deleted pod":       {history(state.KindPod, pod("Always", status{Terminated: crash}, deleting), nil), nil},
		"evicted pod": {
			history(state.KindPod, pod("Always", status{}), pod("Always", status{}, evicted), pod("Always", status{Terminated: crash}, evicted)),
			[]string{"1090 eviction Evicted "},
		},
		"life of a node": {
			history(state.KindNode, node("False", 990), node("True", 1100), node("Unknown", 1195), node("True", 1300), nil),
			[]string{"1400 node_deleted  ", "1300 node_ready  ", "1195 node_lost  ", "990 node_added  "},
		},
		"rollouts": {
			history(state.KindDeployment, deployment(""), deployment("1", "a:1", "b:1"), deployment("1", "a:2", "b:1"),
				deployment("2", "a:2", "b:1"), deployment("3", "a:2", "b:1")),
			[]string{"1400 rollout  revision 3", "1300 rollout  revision 2, image a:2"},
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, e := range run(t, Request{Period: always, Limit: 10}, state.Log{Histories: []state.History{tt.history}}).Events {
				got = append(got, fmt.Sprintf("%d %s %s %s", e.Time, e.Type, e.Reason, e.Detail))
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestRateLimit(t *testing.T) {
	var objects []*state.Object
	for i := range int64(50) {
		objects = append(objects, pod("Always", state.ContainerStatus{Last: &state.Termination{Finished: 1200 + i}}))
	}
	got := run(t, Request{Period: always, Limit: 100}, state.Log{Histories: []state.History{history(state.KindPod, objects...)}}).Events
	if len(got) != maxPerInterval || got[0].Time != 1249 || got[len(got)-1].Omitted != 50-maxPerInterval {
		t.Errorf("got %+v", got)
	}
}

func TestSelection(t *testing.T) {
	cart := state.Owner{Kind: state.KindDeployment, Name: "cart"}
	logs := []state.Log{
		{Events: []state.Event{{First: 10, Last: 10, Workload: cart}, {First: 25, Last: 40}}},
		{Events: []state.Event{{First: 20, Last: 20, Object: state.Ref{Kind: state.KindPod}}, {First: 30, Last: 30, Workload: cart}}},
		{Events: []state.Event{{First: 25, Last: 40}}}, // in two logs
	}
	tests := map[string]struct {
		request Request
		want    []int64
		total   int
	}{
		"newest":   {Request{Period: always, Limit: 2}, []int64{40, 30}, 4},
		"period":   {Request{Period: period.Period{From: 20, To: 30}, Limit: 9}, []int64{25, 20}, 2},
		"workload": {Request{Period: always, Workload: cart, Limit: 9}, []int64{30, 10}, 2},
		"kind":     {Request{Period: always, Kind: state.KindPod, Limit: 9}, []int64{20}, 1},
		"type":     {Request{Period: always, Types: []Type{Rollout}, Limit: 9}, nil, 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			list := run(t, tt.request, logs...)
			var got []int64
			for _, e := range list.Events {
				got = append(got, e.Time)
			}
			if !slices.Equal(got, tt.want) || list.Total != tt.total {
				t.Errorf("got %v of %d, want %v of %d", got, list.Total, tt.want, tt.total)
			}
		})
	}
}

func TestWarningInClosedPeriod(t *testing.T) {
	closed := Request{Period: period.Period{From: 1220, To: 1300}, Limit: 9}
	want := List{Total: 1, Events: []Event{{Time: 1260, Type: Warning, Message: "second", Count: 2}}}
	var log state.Log
	for i, w := range []state.Event{
		{First: 1210, Last: 1210, Count: 1, Message: "first"},
		{First: 1260, Last: 1260, Count: 2, Message: "second"},
		{First: 1300, Last: 1300, Count: 3, Message: "third"},
		{First: 1900, Last: 1900, Count: 4},
	} {
		log = state.Merge(log, state.Log{Events: []state.Event{w}})
		if got := run(t, closed, log); i > 0 && !reflect.DeepEqual(got, want) {
			t.Errorf("after %d occurrences: got %+v, want %+v", w.Count, got, want)
		}
	}
	between := Request{Period: period.Period{From: 1270, To: 1290}, Limit: 9}
	if got := run(t, between, log); got.Total > 0 {
		t.Errorf("a period between two occurrences has %+v", got)
	}
}
