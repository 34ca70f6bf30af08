package states

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// randomPod returns the history of a pod that begins at 1000 and is deleted at 1130.
func randomPod(r *rand.Rand, name string) state.History {
	h := state.History{Ref: state.Ref{Kind: state.KindPod, Namespace: "shop", Name: name}}
	o := state.Object{Created: 1000, Owners: []state.Owner{{Kind: state.KindJob, Name: name}}}
	p := state.Pod{Node: "a", Phase: "Pending", Spec: &state.PodSpec{Containers: []state.Container{{Name: "main"}}}}
	c := state.ContainerStatus{Name: "main"}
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
			p.Phase, p.IP, p.Started = "Running", "10.0.0.1", 995+r.Int64N(6)
			c.Running = at
		case c.Terminated == nil:
			end := ends[r.IntN(len(ends))]
			end.Started, end.Finished = c.Running, at-1
			c.Running, c.Terminated = 0, &end
		case step < 9:
			c = state.ContainerStatus{Name: "main", Running: at, Restarts: c.Restarts + 1, Last: c.Terminated}
		default:
			p.Phase = []string{"Succeeded", "Failed"}[min(c.Terminated.ExitCode, 1)]
		}
		p.Containers = []state.ContainerStatus{c}
		o.Pod = new(p)
		h.Versions = append(h.Versions, state.Version{Serial: uint64(at), At: at, Object: new(o)})
	}
	h.Versions = append(h.Versions, state.Version{Serial: 1130, At: 1130})
	return h
}

func TestOutlinesGiveTheSameRecords(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 300 {
		log := state.Log{Watched: period.Set{{To: 2000}}, Histories: []state.History{randomPod(random, fmt.Sprint("pod-", i))}}
		p := period.Period{From: 950 + random.Int64N(150)}
		p.To = p.From + 1 + random.Int64N(300)
		track := workload.Requirement{Label: "track", Operator: workload.In, Values: []string{"1"}}
		queries := []Query{
			{Workloads: &workload.Usage{Period: p, NoSamples: true}},
			{Pods: &workload.Selection{Period: p, Labels: []workload.Requirement{track}}},
			{Events: &events.Request{Period: p, Limit: 100}},
		}
		for _, f := range kubemetrics.Families() {
			if f.Kind == state.KindPod {
				queries = append(queries, Query{Select: &kubemetrics.Select{Selection: kubemetrics.Selection{Families: []string{f.Name}}}})
			}
		}
		for _, q := range queries {
			q.Filter = state.Filter{Period: p, Kinds: []state.Kind{state.KindPod}}
			if !q.LogFilter().Outlines {
				continue
			}
			got, want := records(t, &q, log, true), records(t, &q, log, false)
			if !slices.Equal(got, want) {
				t.Fatalf("pod %d in %v:\ngot  %q\nwant %q", i, p, got, want)
			}
		}
	}
}

func records(t *testing.T, q *Query, log state.Log, outlines bool) (all []string) {
	t.Helper()
	m := state.NewMerger(outlines)
	m.Add(log)
	merged := m.Log()
	err := q.Run(&state.Source{Node: "a", Log: merged.Select(&q.Filter)}, func(record []byte) error {
		all = append(all, string(record))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
