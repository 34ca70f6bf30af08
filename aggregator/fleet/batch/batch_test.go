package batch

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestDoesNotWaitForSlowQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var cause error
		var started time.Duration
		Run(t.Context(), []Query{
			{Timeout: 5 * time.Second, Run: func(ctx context.Context) { <-ctx.Done(); cause = context.Cause(ctx) }},
			{Run: func(context.Context) { started = time.Since(began) }},
		})
		if _, slow := errors.AsType[*SlowError](cause); !slow || started != slowAfter || time.Since(began) != 6*time.Second {
			t.Errorf("the slow query ended with %v after %v, and the next one started after %v", cause, time.Since(began), started)
		}
	})
}

func TestLimitsEachTenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var refused atomic.Int32
		queries := slices.Repeat([]Query{{Tenant: "shop", Run: func(ctx context.Context) {
			if errors.Is(context.Cause(ctx), ErrTenantTime) {
				refused.Add(1)
				return
			}
			time.Sleep(500 * time.Millisecond)
		}}}, 200)
		queries = append(queries, Query{Tenant: "zoo", Run: func(ctx context.Context) {
			if waited := time.Since(began); ctx.Err() != nil || waited != tenantTime {
				t.Errorf("another tenant started after %v with %v, want %v and no error", waited, ctx.Err(), tenantTime)
			}
		}})
		Run(t.Context(), queries)
		if n := refused.Load(); n != 190 {
			t.Errorf("%d queries were refused, want 190", n)
		}
	})
}

func TestOneGoroutineHasTheTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running, calls atomic.Int32
		work := func() error {
			calls.Add(1)
			if running.Add(1) > 1 {
				t.Error("two goroutines have the turn")
			}
			time.Sleep(time.Millisecond)
			running.Add(-1)
			return nil
		}
		query := Query{Run: func(ctx context.Context) {
			g := NewGroup(ctx, 8)
			var shared Once
			for range 3 {
				g.Go(func() {
					_ = shared.Do(ctx, work)
					_ = work()
				})
			}
			g.Wait()
			_ = work()
		}}
		Run(t.Context(), []Query{query, query})
		if calls.Load() != 10 {
			t.Errorf("%d calls, want 10", calls.Load())
		}
	})
}

func TestContextOfQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if Contains(ctx) || Timeout(ctx) != 0 || Tenant(ctx) != "" {
			t.Error("a context outside a batch has the values of one")
		}
		Run(ctx, []Query{{Tenant: "shop", Timeout: time.Second, Run: func(ctx context.Context) {
			<-ctx.Done()
			if !Contains(ctx) || Timeout(ctx) != time.Minute || Tenant(ctx) != "shop" {
				t.Errorf("got the timeout %v and the tenant %q", Timeout(ctx), Tenant(ctx))
			}
		}}})
	})
}

func TestTenantsTakeTurns(t *testing.T) {
	var queries []Query
	for _, tenant := range "aaabcc" {
		queries = append(queries, Query{Tenant: string(tenant)})
	}
	got := ""
	for _, m := range InTurns(queries) {
		got += m.Tenant
	}
	if want := "abcaca"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
