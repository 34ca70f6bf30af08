package batch

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

func TestOnce(t *testing.T) {
	const callers = 3
	inGroup := func(ctx context.Context, call func(context.Context)) {
		g := NewGroup(ctx, callers)
		for range callers {
			g.Go(func() { call(ctx) })
		}
		g.Wait()
	}
	settings := map[string]func(ctx context.Context, call func(context.Context)){
		"outside a batch": inGroup,
		"in one query": func(ctx context.Context, call func(context.Context)) {
			Run(ctx, []Query{{Run: func(ctx context.Context) { inGroup(ctx, call) }}})
		},
		"in several queries": func(ctx context.Context, call func(context.Context)) {
			Run(ctx, []Query{{Run: call}, {Run: call}, {Run: call}})
		},
	}
	functions := map[string]struct {
		f    func() error
		want error
	}{
		"succeeds": {func() error { return nil }, nil},
		"fails":    {func() error { return io.EOF }, io.EOF},
		"panics":   {func() error { panic("bug") }, obs.ErrPanic},
	}
	for setting, run := range settings {
		for name, tt := range functions {
			t.Run(name+" "+setting, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var once Once
					var calls atomic.Int32
					run(t.Context(), func(ctx context.Context) {
						f := func() error {
							calls.Add(1)
							if InQuery(ctx) {
								defer Leave(ctx, 0)()
							}
							time.Sleep(time.Second)
							return tt.f()
						}
						err := obs.Guard(nil, func() error { return once.Do(ctx, f) })
						if !errors.Is(err, tt.want) {
							t.Errorf("got %v, want %v", err, tt.want)
						}
					})
					if calls.Load() != 1 {
						t.Errorf("%d calls, want 1", calls.Load())
					}
				})
			})
		}
	}
}

func TestValue(t *testing.T) {
	count := func(ctx context.Context) int {
		*Value[int](ctx, "a")++
		*Value[int](ctx, "b") += 10
		*Value[string](ctx, "a") += "x"
		return *Value[int](ctx, "a")
	}
	if got := count(t.Context()); got != 0 {
		t.Errorf("got %d outside a batch, want 0", got)
	}
	for range 2 {
		var got int
		query := Query{Run: func(ctx context.Context) { got = count(ctx) }}
		synctest.Test(t, func(t *testing.T) { Run(t.Context(), []Query{query, query}) })
		if got != 2 {
			t.Errorf("got %d after two queries, want 2", got)
		}
	}
}
