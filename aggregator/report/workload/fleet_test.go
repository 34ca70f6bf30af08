package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	t0   = 1_500_000_300 // the start of a block
	hour = 3600
)

// A fakeFleet runs queries on the logs and samples of some nodes.
type fakeFleet struct {
	pods       []*pod
	chunks     map[string][][]byte // by node
	since      int64               // the start of the watch
	missing    string              // a node without samples
	unrecorded error
}

func (f *fakeFleet) source() *Source {
	return &Source{Policy: query.Policy{Anonymous: true}, Memory: budget.NewMemory(1<<30, 1<<30), Fleet: f}
}

func (f *fakeFleet) Unrecorded(state.Kind) error { return f.unrecorded }

func (f *fakeFleet) States(_ context.Context, sent states.Query, _ time.Duration, add func(string, []byte) error) (c coverage.Coverage, err error) {
	var q states.Query
	b, err := json.Marshal(sent)
	if err = cmp.Or(err, json.Unmarshal(b, &q)); err != nil {
		return c, err
	}
	histories := map[string][]state.History{}
	for _, p := range f.pods {
		histories[p.node] = append(histories[p.node], p.History)
	}
	for _, node := range slices.Sorted(maps.Keys(histories)) {
		if !q.Where.Match(model.NodeLabel, node) {
			continue
		}
		log := state.Merge(state.Log{Watched: period.Set{{From: f.since, To: 1 << 33}}, Histories: histories[node]})
		source := &state.Source{Node: node, Log: log.Select(&q.Filter), Chunks: func(of model.Query) iter.Seq2[[]byte, error] {
			return func(yield func([]byte, error) bool) {
				for _, b := range f.chunks[node] {
					if _, err := query.Parse(b, of.Pods); err == nil && !yield(b, nil) {
						return
					}
				}
			}
		}}
		if err := q.Run(source, func(b []byte) error { return add(node, b) }); err != nil {
			return c, err
		}
	}
	if f.missing != "" {
		c.Missing = []coverage.Missing{{Node: f.missing, Outcome: coverage.Timeout}}
	}
	if q.From < f.since {
		c.Unwatched = []coverage.Absence{{Node: "node-1", From: q.From, To: min(q.To, f.since), Why: "no aggregator watched"}}
	}
	return c, nil
}

func (f *fakeFleet) ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	return f.States(ctx, q, timeout, add)
}

// A pod builds a history in the namespace shop.
type pod struct {
	state.History
	fakeFleet *fakeFleet
	node      string
}

// unseen returns a pod on node-1 that is not in the log.
func (f *fakeFleet) unseen(name string) *pod {
	return &pod{state.History{Ref: state.Ref{Kind: state.KindPod, Namespace: "shop", Name: name, UID: name}}, f, "node-1"}
}

// start adds a running pod with the container app. owners is a list such as "Job/a-1 CronJob/a".
func (f *fakeFleet) start(at int64, name, owners string, edits ...func(*state.Object)) *pod {
	o := &state.Object{Created: at, Pod: &state.Pod{
		Node: "node-1", Phase: "Running", Started: at, Containers: []state.ContainerStatus{{Name: "app", Running: at}},
		Spec: &state.PodSpec{Containers: []state.Container{{Name: "app", Image: "app:1"}}},
	}}
	for owner := range strings.FieldsSeq(owners) {
		kind, name, _ := strings.Cut(owner, "/")
		o.Owners = append(o.Owners, state.Owner{Kind: state.Kind(kind), Name: name})
	}
	for _, edit := range edits {
		edit(o)
	}
	p := f.unseen(name)
	p.UID += time.Unix(at, 0).String()
	p.node, p.Versions = o.Pod.Node, []state.Version{{Serial: 1, At: max(at, f.since), Object: o}}
	f.pods = append(f.pods, p)
	return p
}

// change adds a version, or a deletion if there are no edits.
func (p *pod) change(at int64, edits ...func(*state.Object)) *pod {
	var o *state.Object
	if len(edits) > 0 {
		b, _ := json.Marshal(p.Last())
		_ = json.Unmarshal(b, &o)
	}
	for _, edit := range edits {
		edit(o)
	}
	p.Versions = append(p.Versions, state.Version{Serial: uint64(len(p.Versions) + 1), At: at, Object: o})
	return p
}

// uses adds n samples of a container, one per minute, with that many millicores and MiB.
func (p *pod) uses(t testing.TB, container string, from, n int64, value uint64) *pod {
	t.Helper()
	if p.fakeFleet.chunks == nil {
		p.fakeFleet.chunks = map[string][][]byte{}
	}
	for slot := from; slot < from+60*n; slot += 60 {
		b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: p.Name, UID: p.UID}, Block: model.BlockOf(slot), Resolution: time.Minute})
		s := model.Sample{Name: container, Start: from}
		s.Set(model.CPU, value*1_000_000)
		s.Set(model.WorkingSet, value*mebibyte)
		if err := b.Append(slot, []model.Sample{s}); err != nil {
			t.Fatal(err)
		}
		p.fakeFleet.chunks[p.node] = append(p.fakeFleet.chunks[p.node], b.AppendChunk(nil))
	}
	return p
}

func label(name, value string) func(*state.Object) {
	return func(o *state.Object) { o.Labels = state.Labels{{name, value}} }
}

func on(node string) func(*state.Object) { return func(o *state.Object) { o.Pod.Node = node } }

func image(name string) func(*state.Object) {
	return func(o *state.Object) { o.Pod.Spec.Containers[0].Image = name }
}

func limit(resource string, value float64) func(*state.Object) {
	return func(o *state.Object) {
		o.Pod.Spec.Containers[0].Limits = state.Amounts{{Resource: resource, Value: value}}
	}
}

// terminates ends the container app, and sets the pod's phase.
func terminates(at int64, reason, phase string) func(*state.Object) {
	return func(o *state.Object) {
		c := &o.Pod.Containers[0]
		c.Terminated = &state.Termination{Reason: reason, Started: c.Running, Finished: at}
		if reason != "Completed" {
			c.Terminated.ExitCode = 137
		}
		c.Running, o.Pod.Phase = 0, phase
	}
}

// restarts starts the container app again.
func restarts(at int64) func(*state.Object) {
	return func(o *state.Object) {
		c := &o.Pod.Containers[0]
		c.Running, c.Restarts, c.Last, c.Terminated = at, c.Restarts+1, c.Terminated, nil
	}
}

// crashes adds an OOM kill and, ten seconds later, a restart.
func (p *pod) crashes(at int64) *pod {
	return p.change(at, terminates(at, state.OOMKilled, "Running")).change(at+10, restarts(at+10))
}

// composite adds an init container, a sidecar that was killed before t0, and pod-level resources.
func composite(o *state.Object) {
	spec := o.Pod.Spec
	spec.Requests, spec.Limits = state.Amounts{{Resource: "cpu", Value: 2}}, state.Amounts{{Resource: "memory", Value: 4096 * mebibyte}}
	spec.Containers = append(spec.Containers, state.Container{Name: "boot", Role: state.Init},
		state.Container{Name: "proxy", Role: state.Sidecar, Resources: state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: 0.57}}}})
	o.Pod.Containers = append(o.Pod.Containers,
		state.ContainerStatus{Name: "proxy", Restarts: 7, Running: t0 - 5, Last: &state.Termination{Reason: state.OOMKilled, ExitCode: 137, Finished: t0 - 9}})
}
