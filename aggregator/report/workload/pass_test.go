package workload

import (
	"context"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A countingFleet counts the passes.
type countingFleet struct {
	*podlogtest.Fleet
	// isOld makes the agents ignore the request for binary records.
	isOld  bool
	passes int
}

func (f *countingFleet) ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	f.passes++
	if f.isOld {
		q.Workloads = &workload.Usage{Period: q.Workloads.Period}
	}
	return f.States(ctx, q, timeout, add)
}

func (f *countingFleet) selectWithin(t *testing.T, maxBytes int64) *apiv1.WorkloadResult {
	t.Helper()
	s := sourceOf(f.Fleet)
	s.Fleet = f
	s.Memory = budget.NewMemory(1<<30, maxBytes)
	result, err := s.Select(t.Context(), twoHours)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// smallDeployments returns a fleet with 300 Deployments of two pods, in 30 namespaces. Some pods are pending or in no log.
func smallDeployments(t *testing.T) *podlogtest.Fleet {
	f := &podlogtest.Fleet{Missing: "node-1"}
	for i := range 300 {
		namespace := fmt.Sprintf("team-%02d", i/10)
		for j, node := range []string{"node-1", []string{"node-2", ""}[i%2]} {
			edits := []func(*state.Object){podlogtest.On(node), podlogtest.Limit("cpu", 0.5), podlogtest.Composite}
			p := f.Start(t0, fmt.Sprintf("app%03d-%d", i, j), fmt.Sprintf("ReplicaSet/a Deployment/app%03d", i), edits...)
			p.Namespace = namespace
			p.Uses(t, "app", t0, 3, uint64(100+i+j)).Crashes(t0 + 600)
		}
		unseen := f.Unseen(fmt.Sprintf("app%03d-5d7bc94f68-x7k2p", i))
		unseen.Namespace = namespace
		unseen.Uses(t, "app", t0, 1, 50)
	}
	return f
}

func TestEncodingsGiveEqualResults(t *testing.T) {
	f := smallDeployments(t)
	got := (&countingFleet{Fleet: f}).selectWithin(t, 1<<30)
	want := (&countingFleet{Fleet: f, isOld: true}).selectWithin(t, 1<<30)
	if !reflect.DeepEqual(got, want) || len(got.Workloads) != 300 || got.Guessed != 300 {
		t.Errorf("binary records give %+v, and JSON gives %+v", got, want)
	}
}

func TestPassesGiveEqualResults(t *testing.T) {
	ample := &countingFleet{Fleet: smallDeployments(t)}
	tight := &countingFleet{Fleet: ample.Fleet}
	want := ample.selectWithin(t, 1<<30)
	got := tight.selectWithin(t, 1<<20)
	if ample.passes != 1 || tight.passes < 3 {
		t.Errorf("got %d passes with ample memory and %d with little, want 1 and at least 3", ample.passes, tight.passes)
	}
	if !reflect.DeepEqual(got.Coverage.Missing, want.Coverage.Missing) {
		t.Errorf("got the coverage %+v, want %+v", got.Coverage, want.Coverage)
	}
	got.Coverage = want.Coverage // The fake counts no nodes.
	if !reflect.DeepEqual(got, want) {
		t.Errorf("several passes give %+v, and one gives %+v", got, want)
	}
}
