package rule_test

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fleettest"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

type expectedNodes []string

func (n expectedNodes) Nodes() []string                   { return n }
func (expectedNodes) Unsupported() []coverage.Unsupported { return nil }

// largeFleet has 1000 nodes, 30,000 pods and 3600 completed Jobs. Some pods have restarted long ago.
func largeFleet(restarted int) *fleet.Fleet {
	since := time.Now().Add(-4 * time.Hour).Unix()
	recorder := changelog.New(changelog.Config{})
	for _, f := range kubemetrics.Families() {
		recorder.ReplaceAt(f.Kind, since, nil)
	}
	add := func(kind state.Kind, namespace, name string, o state.Object) {
		o.Created = since
		ref := state.Ref{Kind: kind, Namespace: namespace, Name: name, UID: name}
		recorder.Record(changelog.Change{Ref: ref, Version: state.Version{At: since, Object: &o}})
	}
	ready := []state.Condition{{Type: "Ready", Status: "True"}}
	for i := range 1000 {
		add(state.KindNode, "", fmt.Sprint("node-", i), state.Object{Node: &state.Node{Conditions: ready}})
	}
	spec := &state.PodSpec{Containers: []state.Container{{Name: "app"}}}
	for i := range 30_000 {
		status := state.ContainerStatus{Name: "app", Ready: true, Running: since}
		if i < restarted {
			status.Restarts, status.Last = 3, &state.Termination{Reason: "Error", Finished: since}
		}
		add(state.KindPod, fmt.Sprint("team-", i%101), fmt.Sprint("app-5dc9c6f44c-", i), state.Object{Pod: &state.Pod{
			Node: fmt.Sprint("node-", i%1000), Phase: "Running", Spec: spec, Conditions: slices.Clone(ready), Containers: []state.ContainerStatus{status},
		}})
	}
	completed := &state.Resource{Samples: []state.Sample{{Metric: "kube_job_status_completion_time", Value: float64(since)}}}
	for i := range 3600 {
		add(state.KindJob, "batch", fmt.Sprint("report", i%20, "-", i), state.Object{Resource: completed})
	}
	return &fleet.Fleet{Expected: expectedNodes(recorder.Nodes()), Inventory: fleettest.NewInventory(), Recorder: recorder, Resolution: 15 * time.Second}
}

// BenchmarkBuiltin evaluates the groups that read only the states of objects.
func BenchmarkBuiltin(b *testing.B) {
	for _, restarted := range []int{0, 1000} {
		cfg := promql.Config{Resolution: 15 * time.Second, Timeout: time.Minute, Memory: budget.NewMemory(1<<30, 1<<30)}
		evaluator := promql.New(cfg, largeFleet(restarted).Scoped(query.Policy{Anonymous: true}), slog.New(slog.DiscardHandler))
		for _, g := range rule.Builtin() {
			if !slices.Contains([]string{"pods", "workloads", "nodes"}, g.Name) {
				continue
			}
			var queries []promql.Query
			for _, r := range g.Rules {
				queries = append(queries, promql.Query{Text: r.Expr, Time: time.Now().Add(-30 * time.Second)})
			}
			b.Run(fmt.Sprintf("restarted=%d/%s", restarted, g.Name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					for _, r := range evaluator.Batch(b.Context(), queries) {
						if r.Err != nil {
							b.Fatal(r.Err)
						}
					}
				}
			})
		}
	}
}
