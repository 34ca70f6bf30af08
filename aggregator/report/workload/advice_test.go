package workload

import (
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// sized sets the requests and the memory limit of the container app, in millicores and MiB.
func sized(cpu, memory, limit float64) func(*state.Object) {
	return func(o *state.Object) {
		c := &o.Pod.Spec.Containers[0]
		c.Requests = state.Amounts{{Resource: "cpu", Value: cpu / 1000}, {Resource: "memory", Value: memory * mebibyte}}
		c.Limits = state.Amounts{{Resource: "memory", Value: limit * mebibyte}}
	}
}

// adviceFor returns the result for the StatefulSet a, with nodes whose sizes are in millicores and MiB.
func adviceFor(t *testing.T, f *podlogtest.Fleet, lowerLimits bool, sizes ...[2]float64) *apiv1.WorkloadResult {
	t.Helper()
	var nodes []*hardware.Node
	for _, size := range sizes {
		nodes = append(nodes, &hardware.Node{Allocatable: []hardware.Amount{{Resource: "cpu", Value: size[0] / 1000}, {Resource: "memory", Value: size[1] * mebibyte}}})
	}
	s, q := sourceOf(f), twoHours
	s.Nodes = hardware.SourceFunc(func() iter.Seq[*hardware.Node] { return slices.Values(nodes) })
	q.Workload, q.LowerLimits = state.Owner{Kind: state.KindStatefulSet, Name: "a"}, lowerLimits
	result, err := s.Select(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestAdviceRespectsLimitsAndNodes(t *testing.T) {
	// The container uses 1000m and 1000 MiB, so it needs requests of 1150 and a memory limit of 1250.
	for name, tt := range map[string]struct {
		spec        func(*state.Object)
		nodes       [][2]float64
		lowerLimits bool
		want        [3]uint64 // as the arguments of sized
		note        string
	}{
		"a high limit stays":        {spec: sized(100, 100, 4000), want: [3]uint64{1150, 1150, 4000}},
		"no limit is added":         {spec: sized(100, 100, 0), want: [3]uint64{1150, 1150, 0}},
		"a low limit is raised":     {spec: sized(100, 100, 1100), want: [3]uint64{1150, 1150, 1250}},
		"lowered on request":        {spec: sized(100, 100, 4000), lowerLimits: true, want: [3]uint64{1150, 1150, 1250}},
		"one node is large enough":  {spec: sized(100, 100, 4000), nodes: [][2]float64{{500, 500}, {1150, 1150}}, want: [3]uint64{1150, 1150, 4000}},
		"too little CPU":            {spec: sized(100, 100, 0), nodes: [][2]float64{{1100, 8000}}, want: [3]uint64{100, 1150, 0}, note: "would need 1150m"},
		"too little memory":         {spec: sized(100, 100, 0), nodes: [][2]float64{{8000, 1100}}, want: [3]uint64{1150, 100, 0}, note: "fits no current node"},
		"each on another node":      {spec: sized(100, 100, 0), nodes: [][2]float64{{8000, 1100}, {1100, 8000}}, want: [3]uint64{100, 1150, 0}, note: "fits no current node"},
		"a limit above every node":  {spec: sized(100, 100, 0), nodes: [][2]float64{{8000, 1200}}, lowerLimits: true, want: [3]uint64{1150, 1150, 0}, note: "memory limit of 1.2 GiB"},
		"a limit below the request": {spec: sized(100, 100, 1100), nodes: [][2]float64{{8000, 1200}}, want: [3]uint64{1150, 1150, 1150}, note: "memory limit of 1.2 GiB"},
		"too large already":         {spec: sized(64000, 100, 0), nodes: [][2]float64{{4000, 8000}}, want: [3]uint64{1150, 1150, 0}, note: "requests 64000m"},
	} {
		t.Run(name, func(t *testing.T) {
			f := new(podlogtest.Fleet)
			f.Start(t0, "a-0", "StatefulSet/a", tt.spec).Uses(t, "app", t0, 61, 1000)
			w := adviceFor(t, f, tt.lowerLimits, tt.nodes...).Workloads[0]
			r, notes := w.Containers[0].Recommended, strings.Join(w.Notes, " ")
			if got := [3]uint64{r.Requests.CPU, r.Requests.Memory / mebibyte, r.Limits.Memory / mebibyte}; got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
			if !strings.Contains(notes, tt.note) || tt.note == "" && notes != "" {
				t.Errorf("the notes are %q, want %q", notes, tt.note)
			}
		})
	}
}

func TestPatchKeepsTheOrderOfContainers(t *testing.T) {
	f := new(podlogtest.Fleet)
	p := f.Start(t0, "a-0", "StatefulSet/a", func(o *state.Object) {
		limits := state.Resources{Limits: state.Amounts{{Resource: "cpu", Value: 1}, {Resource: "memory", Value: 110e6}}}
		o.Pod.Spec.Containers = []state.Container{{Name: "proxy", Role: state.Sidecar}, {Name: "no", Role: state.Sidecar}, {Name: "web", Resources: limits}, {Name: "app"}}
	})
	for _, c := range p.Last().Pod.Spec.Containers {
		p.Uses(t, c.Name, t0, 61, 100)
	}
	const requests = "\n          requests:\n            cpu: 115m\n            memory: 115Mi"
	want := `spec:
  template:
    spec:
      containers:
      - name: web
        resources:
          limits:
            memory: 125Mi` + requests + `
      - name: app
        resources:` + requests + `
      initContainers:
      - name: proxy
        resources:` + requests + `
      - name: "no"
        resources:` + requests + "\n"
	if got := adviceFor(t, f, false).Workloads[0].Patch; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTotalsCountOnlyScheduledPods(t *testing.T) {
	f := new(podlogtest.Fleet)
	f.Start(t0, "a-0", "StatefulSet/a", sized(1000, 300, 0)).Uses(t, "app", t0, 61, 100)
	f.Start(t0, "a-1", "StatefulSet/a", sized(1000, 300, 0)).Uses(t, "app", t0, 61, 100)
	f.Start(t0, "a-2", "StatefulSet/a", sized(1000, 300, 0), podlogtest.On(""))
	result := adviceFor(t, f, false)
	want := apiv1.Requested{Requests: apiv1.Amounts{CPU: 2000, Memory: 600 * mebibyte}, Unused: apiv1.Amounts{CPU: 1800, Memory: 400 * mebibyte}}
	if result.Sum.Requested != want || len(result.Namespaces) != 1 || result.Namespaces[0].Requested != want {
		t.Errorf("got %+v and %+v, want %+v", result.Sum, result.Namespaces, want)
	}
	if c := result.Workloads[0].Containers[0]; !c.OverProvisioned || c.ShortOfCPU || c.ShortOfMemory || c.Unused != want.Unused {
		t.Errorf("got %+v", c)
	}
}

func TestVerdictOnARollout(t *testing.T) {
	for after, want := range map[uint64]string{
		105: "a pod uses about the same CPU and about the same memory",
		200: "a pod uses 100 % more CPU and 100 % more memory",
		50:  "a pod uses 50 % less CPU and 50 % less memory",
	} {
		f := new(podlogtest.Fleet)
		f.Start(t0, "a-0", "StatefulSet/a", podlogtest.Label("controller-revision-hash", "a-1")).Uses(t, "app", t0, 10, 100).Change(t0 + 600)
		f.Start(t0+600, "a-1", "StatefulSet/a", podlogtest.Label("controller-revision-hash", "a-2")).Uses(t, "app", t0+600, 10, after)
		if got := adviceFor(t, f, false).Workloads[0].Verdict; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTotalsDuringARollout(t *testing.T) {
	f := new(podlogtest.Fleet)
	f.Start(t0, "a-0", "StatefulSet/a", podlogtest.Label("controller-revision-hash", "a-1"), sized(200, 300, 0)).Uses(t, "app", t0, 61, 100)
	f.Start(t0, "a-1", "StatefulSet/a", podlogtest.Label("controller-revision-hash", "a-2"), sized(500, 300, 0)).Uses(t, "app", t0, 61, 100)
	f.Start(t0+60, "a-2", "StatefulSet/a", podlogtest.Label("controller-revision-hash", "a-3"), sized(4000, 300, 0), podlogtest.On(""))
	if got := adviceFor(t, f, false).Sum; got.Requests.CPU != 700 || got.Unused.CPU != 500 {
		t.Errorf("got %+v, want 700m, of which 500m are unused", got)
	}
}

func TestNoteOnInjectedContainer(t *testing.T) {
	for name, want := range map[string]string{"app": "", "istio-proxy": "If a webhook injects the container istio-proxy"} {
		c := apiv1.WorkloadContainer{Name: name}
		c.Recommended.Requests.CPU = 10
		w := apiv1.Workload{Kind: "Deployment", WorkloadPods: apiv1.WorkloadPods{Containers: []apiv1.WorkloadContainer{c}}}
		addPatch(&w)
		wantNote(t, w.Notes, want)
	}
}
