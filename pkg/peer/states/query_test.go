package states

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// randomPod returns the history of a pod that begins at 1000 and is deleted at 1130.
func randomPod(r *rand.Rand, name string) state.History {
	h := state.History{Ref: state.Ref{Kind: state.KindPod, Namespace: "shop", Name: name}}
	o := state.Object{Created: 1000, Owners: []state.Owner{{Kind: state.KindJob, Name: name}}}
	p := state.Pod{Node: "a", Phase: "Pending", Spec: &state.PodSpec{Containers: []state.Container{{Name: "setup", Role: state.Init}, {Name: "main"}}}}
	// c is the container whose turn it is, and done has the one before it.
	c := state.ContainerStatus{Name: "setup"}
	var done []state.ContainerStatus
	if r.IntN(2) == 0 {
		c.Name, p.Spec.Containers = "main", p.Spec.Containers[1:]
	}
	ends := []state.Termination{{Reason: state.Completed}, {Reason: "Error", ExitCode: 1}, {Reason: state.OOMKilled}, {Reason: state.StatusUnknown, ExitCode: 137}}
	for at := int64(1000); at < 1130; at += 10 {
		switch step := r.IntN(12); {
		case step == 0:
			o.Labels = state.Labels{{"track", fmt.Sprint(r.IntN(2))}}
		case step == 1:
			o.Deleting = at
		case p.Finished():
		case step == 2:
			p.Conditions = []state.Condition{{Type: "DisruptionTarget", Status: "True", Reason: "EvictionByEvictionAPI"}}
		case step < 6:
			c.Ready = !c.Ready
		case p.Phase == "Pending":
			p.Phase, p.IP, p.Started = "Running", "10.0.0.1", 995+r.Int64N(at-990)
			c.Running = at
		case c.Terminated == nil:
			end := ends[r.IntN(len(ends))]
			end.Started, end.Finished = c.Running, at-1
			c.Running, c.Terminated = 0, &end
		case c.Name == "setup" && c.Terminated.ExitCode == 0:
			done = append(done, c)
			c = state.ContainerStatus{Name: "main", Running: at}
		case step < 9:
			c = state.ContainerStatus{Name: c.Name, Running: at, Restarts: c.Restarts + 1, Last: c.Terminated}
		default:
			p.Phase = []string{"Succeeded", "Failed"}[min(c.Terminated.ExitCode, 1)]
		}
		p.Containers = append(slices.Clone(done), c)
		o.Pod = new(p)
		h.Versions = append(h.Versions, state.Version{Serial: uint64(at), At: at, Object: new(o)})
	}
	h.Versions = append(h.Versions, state.Version{Serial: 1130, At: 1130})
	return h
}

func TestOutlinesGiveTheSameRecords(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	compared := map[string]int{} // records by operation
	for i := range 300 {
		log := state.Log{Watched: period.Set{{To: 2000}}, Histories: []state.History{randomPod(random, fmt.Sprint("pod-", i))}}
		p := period.Period{From: 950 + random.Int64N(150)}
		p.To = p.From + 1 + random.Int64N(300)
		track := workload.Requirement{Label: "track", Operator: workload.In, Values: []string{"1"}}
		ranking := top.Request{Period: p, End: p.To - 1, Resolution: 15, Of: top.Containers, Text: "pod", Sort: top.Name, By: top.Last}
		queries := map[string]Query{
			"workloads": {Workloads: &workload.Usage{Period: p, NoSamples: true}},
			"pods":      {Pods: &workload.Selection{Period: p, Labels: []workload.Requirement{track}}},
			"events":    {Events: &events.Request{Period: p, Limit: 100}},
			"top":       {Top: &top.Operation{Request: ranking}},
		}
		for _, f := range kubemetrics.Families() {
			if f.Kind == state.KindPod {
				family := kubemetrics.Selection{Families: []string{f.Name}}
				queries["select "+f.Name] = Query{Select: &kubemetrics.Select{Selection: family}}
				queries["aggregate "+f.Name] = Query{Aggregate: &kubemetrics.Aggregate{
					Selection: family, Resolution: 15 * time.Second, Start: 1000 * p.From, End: 1000 * (p.To - 1), Step: 15 * time.Second,
				}}
			}
		}
		for name, q := range queries {
			q.Filter = state.Filter{Period: p, Kinds: []state.Kind{state.KindPod}}
			if !q.LogFilter().Outlines {
				continue
			}
			got, want := records(t, &q, log, true), records(t, &q, log, false)
			if !slices.Equal(got, want) {
				t.Fatalf("%s of pod %d in %v:\ngot  %q\nwant %q", name, i, p, got, want)
			}
			compared[name] += len(want)
		}
	}
	for _, name := range []string{"workloads", "pods", "events", "top", "select kube_pod_owner", "aggregate kube_pod_owner"} {
		if compared[name] == 0 {
			t.Errorf("%s: no records were compared", name)
		}
	}
}

func records(t *testing.T, q *Query, log state.Log, outlines bool) (all []string) {
	t.Helper()
	m := state.NewMerger(outlines)
	m.Add(log)
	merged := m.Log()
	if outlines && reflect.DeepEqual(merged, state.Merge(log)) {
		t.Fatal("the merger kept the whole history")
	}
	noChunks := func(model.Query) iter.Seq2[[]byte, error] { return func(func([]byte, error) bool) {} }
	err := q.Run(&state.Source{Node: "a", Log: merged.Select(&q.Filter), Resolution: 15 * time.Second, Chunks: noChunks}, func(record []byte) error {
		all = append(all, string(record))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(all) // The records of a ranking have no order.
	return all
}
