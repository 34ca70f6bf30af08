package fleet

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBatchDoesNotWaitForSlowQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var cause error
		var started time.Duration
		RunBatch(t.Context(), []Member{
			{Timeout: 5 * time.Second, Run: func(ctx context.Context) { <-ctx.Done(); cause = context.Cause(ctx) }},
			{Run: func(context.Context) { started = time.Since(began) }},
		})
		if _, slow := errors.AsType[*SlowError](cause); !slow || started != slowAfter || time.Since(began) != 6*time.Second {
			t.Errorf("the slow query ended with %v after %v, and the next one started after %v", cause, time.Since(began), started)
		}
	})
}

func TestBatchLimitsEachTenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var refused atomic.Int32
		members := slices.Repeat([]Member{{Tenant: "shop", Run: func(ctx context.Context) {
			if errors.Is(context.Cause(ctx), ErrTenantTime) {
				refused.Add(1)
				return
			}
			time.Sleep(500 * time.Millisecond)
		}}}, 200)
		members = append(members, Member{Tenant: "zoo", Run: func(ctx context.Context) {
			if waited := time.Since(began); ctx.Err() != nil || waited != tenantTime {
				t.Errorf("another tenant started after %v with %v, want %v and no error", waited, ctx.Err(), tenantTime)
			}
		}})
		RunBatch(t.Context(), members)
		if n := refused.Load(); n != 190 {
			t.Errorf("%d queries were refused, want 190", n)
		}
	})
}

func TestBatchRunsOneGoroutineAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running, calls atomic.Int32
		work := func() {
			if calls.Add(1); running.Add(1) > 1 {
				t.Error("two goroutines have the turn")
			}
			time.Sleep(time.Millisecond)
			running.Add(-1)
		}
		m := Member{Run: func(ctx context.Context) {
			g, shared := NewGroup(ctx, 8), Once(ctx, func() error { work(); return errCorrected })
			for range 3 {
				g.Go(func() {
					if err := shared(); !errors.Is(err, errCorrected) {
						t.Errorf("Once returned %v", err)
					}
					work()
				})
			}
			g.Wait()
			work()
		}}
		if RunBatch(t.Context(), []Member{m, m}); calls.Load() != 10 {
			t.Errorf("%d calls, want 10", calls.Load())
		}
	})
}
