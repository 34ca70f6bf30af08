package fleet

import (
	"context"
	"errors"
	"testing"
)

var errQueueFull = errors.New("the queue is full")

// A fullQueue is a Fanout whose queue for short queries is full.
type fullQueue struct{ Fanout }

func (fullQueue) CheckQueue(_ int, long bool) error {
	if long {
		return nil
	}
	return errQueueFull
}

// A flood of queries must not stop alerts, which run in batches.
func TestFullQueueRefusesOnlyItsOwnQueries(t *testing.T) {
	f := &Fleet{Fanout: fullQueue{}}
	targets := []Target{{Node: "node-1", From: 0, To: 60}}
	if err := f.checkQueue(t.Context(), targets); !errors.Is(err, errQueueFull) {
		t.Errorf("a short query: %v, want %v", err, errQueueFull)
	}
	if err := f.checkQueue(AsLong(t.Context()), targets); err != nil {
		t.Errorf("a long query: %v", err)
	}
	inBatch := errors.New("it has not run")
	RunBatch(t.Context(), []Member{{Run: func(ctx context.Context) { inBatch = f.checkQueue(ctx, targets) }}})
	if inBatch != nil {
		t.Errorf("a query of a batch: %v", inBatch)
	}
}
