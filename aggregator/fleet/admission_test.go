package fleet

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

var errQueueFull = errors.New("the queue is full")

// A fullQueue is a Fanout that refuses all short queries. It calls refusing first.
type fullQueue struct {
	Fanout
	refusing func()
}

func (f fullQueue) Begin(context.Context, int, time.Duration) (*fanout.Query, error) {
	f.refusing()
	return nil, errQueueFull
}

func selectNodes(ctx context.Context, s *Scoped) error {
	result, err := s.Select(ctx, query.Request{Timeout: time.Minute})
	if err == nil {
		result.Close()
	}
	return err
}

// A flood of queries must not stop alerts, which run in batches.
func TestFullQueueRefusesOnlyItsOwnQueries(t *testing.T) {
	f, _ := seriesFleet(t, "a", "b")
	f.Fanout = fullQueue{f.Fanout, func() {}}
	s := f.Scoped(anonymous)
	if err := selectNodes(t.Context(), s); !errors.Is(err, errQueueFull) {
		t.Errorf("a short query: %v, want %v", err, errQueueFull)
	}
	if err := selectNodes(AsLong(t.Context()), s); err != nil {
		t.Errorf("a long query: %v", err)
	}
	inBatch := errors.New("it has not run")
	batch.Run(t.Context(), []batch.Query{{Run: func(ctx context.Context) { inBatch = selectNodes(ctx, s) }}})
	if inBatch != nil {
		t.Errorf("a query of a batch: %v", inBatch)
	}
}

// The length of the fan-out's queue assumes that a waiting query holds only its plan.
func TestWaitingQueryHoldsLittleMemory(t *testing.T) {
	const (
		count = 5000
		// maxNodeBytes leaves room above the fan-out's estimate of 128 bytes. The state of a node takes over 400.
		maxNodeBytes = 192
	)
	var expected nodes
	for i := range count {
		expected = append(expected, fmt.Sprintf("node-%04d", i))
	}
	for name, run := range map[string]func(context.Context, *Scoped) error{
		"select": selectNodes,
		"series": func(ctx context.Context, s *Scoped) error {
			_, err := s.Series(ctx, []*eval.Merger{eval.NewMerger(counting(), 10)}, time.Minute)
			return err
		},
		"many operations of one period": func(ctx context.Context, s *Scoped) error {
			op := counting()
			var mergers []*eval.Merger
			for range 40 {
				mergers = append(mergers, eval.NewMerger(op, 10))
			}
			_, err := s.Series(ctx, mergers, time.Minute)
			return err
		},
		"states": func(ctx context.Context, s *Scoped) error {
			_, _, err := namesIn(ctx, s, state.Filter{Period: lastSeconds(600), Kinds: []state.Kind{state.KindPod}})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, _ := watchedFleet(t, expected)
			var waiting int64
			f.Fanout = fullQueue{f.Fanout, func() { waiting = liveHeap() }}
			before := liveHeap()
			if err := run(t.Context(), f.Scoped(anonymous)); !errors.Is(err, errQueueFull) {
				t.Fatalf("error %v, want %v", err, errQueueFull)
			}
			if held := (waiting - before) / count; held > maxNodeBytes {
				t.Errorf("the query holds %d bytes for each node, want at most %d", held, maxNodeBytes)
			}
		})
	}
}

// liveHeap returns the bytes of all reachable objects.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // The contents of a sync.Pool survive one collection.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
