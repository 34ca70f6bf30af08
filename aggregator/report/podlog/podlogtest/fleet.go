// Package podlogtest has a fake [podlog.Fleet], and builds the logs and samples of its pods.
package podlogtest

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
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// T0 is the start of a block, in Unix seconds.
const T0 = 1_500_000_300

const mebibyte = 1 << 20

// A Fleet runs queries on the logs and samples of some nodes.
type Fleet struct {
	pods     []*Pod
	Chunks   map[string][][]byte // by node
	Since    int64               // the start of the watch
	Missing  string              // a node without samples
	WatchErr error               // the result of Unrecorded
}

// Reader returns a reader of f that has all rights and ample memory.
func (f *Fleet) Reader() podlog.Reader {
	return podlog.Reader{Policy: query.Policy{Anonymous: true}, Memory: budget.NewMemory(1<<30, 1<<30), Fleet: f}
}

// Unrecorded implements [podlog.Fleet].
func (f *Fleet) Unrecorded(state.Kind) error { return f.WatchErr }

// States implements [podlog.Fleet].
func (f *Fleet) States(_ context.Context, sent states.Query, _ time.Duration, add func(string, []byte) error) (c coverage.Coverage, err error) {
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
		log := state.Merge(state.Log{Watched: period.Set{{From: f.Since, To: 1 << 33}}, Histories: histories[node]})
		source := &state.Source{Node: node, Log: log.Select(&q.Filter), Chunks: func(of model.Query) iter.Seq2[[]byte, error] {
			return func(yield func([]byte, error) bool) {
				for _, b := range f.Chunks[node] {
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
	if f.Missing != "" {
		c.Missing = []coverage.Missing{{Node: f.Missing, Outcome: coverage.Timeout}}
	}
	if q.From < f.Since {
		c.Unwatched = []coverage.Absence{{Node: "node-1", From: q.From, To: min(q.To, f.Since), Why: "no aggregator watched"}}
	}
	return c, nil
}

// ParallelStates implements [podlog.Fleet].
func (f *Fleet) ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	return f.States(ctx, q, timeout, add)
}

// A Pod builds a history in the namespace shop.
type Pod struct {
	state.History
	fleet *Fleet
	node  string
}

// Unseen returns a pod on node-1 that is not in the log.
func (f *Fleet) Unseen(name string) *Pod {
	return &Pod{state.History{Ref: state.Ref{Kind: state.KindPod, Namespace: "shop", Name: name, UID: name}}, f, "node-1"}
}

// Start adds a running pod with the container app. owners is a list such as "Job/a-1 CronJob/a".
func (f *Fleet) Start(at int64, name, owners string, edits ...func(*state.Object)) *Pod {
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
	p := f.Unseen(name)
	p.UID += time.Unix(at, 0).String()
	p.node, p.Versions = o.Pod.Node, []state.Version{{Serial: 1, At: max(at, f.Since), Object: o}}
	f.pods = append(f.pods, p)
	return p
}

// Change adds a version, or a deletion if there are no edits.
func (p *Pod) Change(at int64, edits ...func(*state.Object)) *Pod {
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

// Uses adds n samples of a container, one per minute, with that many millicores and MiB.
func (p *Pod) Uses(t testing.TB, container string, from, n int64, value uint64) *Pod {
	t.Helper()
	if p.fleet.Chunks == nil {
		p.fleet.Chunks = map[string][][]byte{}
	}
	for slot := from; slot < from+60*n; slot += 60 {
		b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: p.Namespace, Name: p.Name, UID: p.UID}, Block: model.BlockOf(slot), Resolution: time.Minute})
		s := model.Sample{Name: container, Start: from}
		s.Set(model.CPU, value*1_000_000)
		s.Set(model.WorkingSet, value*mebibyte)
		if err := b.Append(slot, []model.Sample{s}); err != nil {
			t.Fatal(err)
		}
		p.fleet.Chunks[p.node] = append(p.fleet.Chunks[p.node], b.AppendChunk(nil))
	}
	return p
}

// Label replaces the labels with one label.
func Label(name, value string) func(*state.Object) {
	return func(o *state.Object) { o.Labels = state.Labels{{name, value}} }
}

// On sets the node.
func On(node string) func(*state.Object) { return func(o *state.Object) { o.Pod.Node = node } }

// Image sets the image of the container app.
func Image(name string) func(*state.Object) {
	return func(o *state.Object) { o.Pod.Spec.Containers[0].Image = name }
}

// Limit replaces the limits of the container app with one limit.
func Limit(resource string, value float64) func(*state.Object) {
	return func(o *state.Object) {
		o.Pod.Spec.Containers[0].Limits = state.Amounts{{Resource: resource, Value: value}}
	}
}

// Terminates ends the container app, and sets the pod's phase.
func Terminates(at int64, reason, phase string) func(*state.Object) {
	return func(o *state.Object) {
		c := &o.Pod.Containers[0]
		c.Terminated = &state.Termination{Reason: reason, Started: c.Running, Finished: at}
		if reason != "Completed" {
			c.Terminated.ExitCode = 137
		}
		c.Running, o.Pod.Phase = 0, phase
	}
}

// Restarts starts the container app again.
func Restarts(at int64) func(*state.Object) {
	return func(o *state.Object) {
		c := &o.Pod.Containers[0]
		c.Running = at
		c.Restarts++
		c.Last = c.Terminated
		c.Terminated = nil
	}
}

// Crashes adds an OOM kill and, ten seconds later, a restart.
func (p *Pod) Crashes(at int64) *Pod {
	return p.Change(at, Terminates(at, state.OOMKilled, "Running")).Change(at+10, Restarts(at+10))
}

// Composite adds an init container, a sidecar that was killed before T0, and pod-level resources.
func Composite(o *state.Object) {
	spec := o.Pod.Spec
	spec.Requests, spec.Limits = state.Amounts{{Resource: "cpu", Value: 2}}, state.Amounts{{Resource: "memory", Value: 4096 * mebibyte}}
	spec.Containers = append(spec.Containers, state.Container{Name: "boot", Role: state.Init},
		state.Container{Name: "proxy", Role: state.Sidecar, Resources: state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: 0.57}}}})
	o.Pod.Containers = append(o.Pod.Containers,
		state.ContainerStatus{Name: "proxy", Restarts: 7, Running: T0 - 5, Last: &state.Termination{Reason: state.OOMKilled, ExitCode: 137, Finished: T0 - 9}})
}

// AddNode adds a Node to its own log. The result has the methods of a pod's history.
func (f *Fleet) AddNode(at int64, name string, edit func(*state.Object)) *Pod {
	o := &state.Object{Created: at, Node: &state.Node{}}
	edit(o)
	ref := state.Ref{Kind: state.KindNode, Name: name, UID: name}
	n := &Pod{state.History{Ref: ref, Versions: []state.Version{{Serial: 1, At: at, Object: o}}}, f, name}
	f.pods = append(f.pods, n)
	return n
}
