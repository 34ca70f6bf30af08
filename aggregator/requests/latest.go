package requests

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// pollEvery is the interval at which a check waits for the aggregator, and a caller for the first check.
const pollEvery = 250 * time.Millisecond

// latest holds the last report of a periodic check. It is safe for concurrent use.
type latest[T any] struct{ atomic.Pointer[T] }

// await returns the last report. It waits for the first one until ctx ends, and then returns nil.
func (l *latest[T]) await(ctx context.Context) *T {
	for l.Load() == nil {
		if !sleep.For(ctx, pollEvery) {
			return nil
		}
	}
	return l.Load()
}

// awaitReady reports whether ready has returned nil before ctx ended.
func awaitReady(ctx context.Context, ready func() error) bool {
	for ready() != nil {
		if !sleep.For(ctx, pollEvery) {
			return false
		}
	}
	return ctx.Err() == nil
}
