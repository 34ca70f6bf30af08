package capacity

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A countingFleet counts the bytes of the records of the history.
type countingFleet struct {
	*podlogtest.Fleet
	// isOld makes the agents ignore the request for binary records.
	isOld bool
	bytes int
}

func (*countingFleet) Policy() query.Policy { return query.Policy{Anonymous: true} }

func (f *countingFleet) ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	if q.Capacity == nil {
		return f.States(ctx, q, timeout, add)
	}
	if f.isOld {
		q.Capacity = &capacity.History{Grid: q.Capacity.Grid, Label: q.Capacity.Label}
	}
	return f.States(ctx, q, timeout, func(node string, record []byte) error {
		f.bytes += len(record)
		return add(node, record)
	})
}

// busyNode returns a node with 30 pods at a time. Each has its own namespace and is replaced once in the period.
func busyNode(t *testing.T, during period.Period) *podlogtest.Fleet {
	f := new(podlogtest.Fleet)
	f.AddNode(during.From, "node-1", func(o *state.Object) {
		o.Labels = state.Labels{{"pool", "web"}}
		o.Node.Allocatable = state.Amounts{{Resource: "cpu", Value: 15.89}, {Resource: "memory", Value: 63_123_456_789}}
	})
	random := rand.New(rand.NewPCG(1, 2))
	requests := func(o *state.Object) {
		o.Pod.Spec.Containers[0].Requests = state.Amounts{{Resource: "cpu", Value: random.Float64()}, {Resource: "memory", Value: 1e9 * random.Float64()}}
	}
	for i := range 30 {
		namespace := fmt.Sprintf("product-team-%02d-production", i)
		replaced := during.From + random.Int64N(during.To-during.From)
		f.Start(during.From, fmt.Sprintf("old-%02d", i), "", requests).Change(replaced).Namespace = namespace
		p := f.Start(replaced, fmt.Sprintf("new-%02d", i), "", requests)
		p.Namespace = namespace
		for at := during.From; at < during.To; at += 600 {
			p.Uses(t, "app", at, 2, 50+random.Uint64N(900))
		}
	}
	return f
}

func TestDayInBothEncodings(t *testing.T) {
	// The step is the default for a day, which the page uses.
	const step, maxBytes = 735, 6000
	day := period.Period{From: podlogtest.T0, To: podlogtest.T0 + 24*3600}
	node := busyNode(t, day)
	read := func(f *countingFleet) *apiv1.Capacity {
		source := Source{Fleet: f, Memory: budget.NewMemory(1<<30, 1<<30)}
		q := apiv1.CapacityRequest{Grid: capacity.Grid{Period: day, Step: step}, At: day.To - 1, NodeLabel: "pool", Timeout: time.Minute}
		result, _, err := source.Capacity(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	current := &countingFleet{Fleet: node}
	old := &countingFleet{Fleet: node, isOld: true}
	got, want := read(current), read(old)
	if !reflect.DeepEqual(got, want) || got.Hours.Sum.UsedCoreHours == 0 {
		t.Errorf("binary records give %+v, and JSON gives %+v", got, want)
	}
	t.Logf("the node sends %d bytes, or %d in JSON", current.bytes, old.bytes)
	if current.bytes > maxBytes {
		t.Errorf("want at most %d bytes", maxBytes)
	}
}
