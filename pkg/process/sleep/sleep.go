// Package sleep waits until a time has passed or a context has ended.
package sleep

import (
	"context"
	"time"
)

// For waits for d. It returns false if ctx has ended.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// UntilTick waits until [NextTick]. It returns false if ctx has ended.
//
// Waking an idle process costs more than most polls. Those that use UntilTick wake it together. All nodes have the
// same ticks, so agents must not use it for requests to a shared server.
func UntilTick(ctx context.Context, interval time.Duration) bool {
	return For(ctx, time.Until(NextTick(time.Now(), interval)))
}

// NextTick returns the first multiple of interval after t. The result keeps t's monotonic clock reading, so
// setting the clock does not change the time until then.
func NextTick(t time.Time, interval time.Duration) time.Time {
	return t.Add(interval - t.Sub(t.Truncate(interval)))
}
