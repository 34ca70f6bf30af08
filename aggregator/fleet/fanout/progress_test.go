package fanout

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

func TestProgress(t *testing.T) {
	const timeout = 30 * time.Second
	for _, tc := range []struct {
		name       string
		bytes      int // per second
		seconds    int
		hangs      bool // after that
		background bool
		want       coverage.Outcome
		took       time.Duration
		open       int // breakers
	}{
		{name: "works for long", bytes: wire.ProgressBytes, seconds: 20, want: coverage.OK, took: 20 * time.Second},
		{name: "never responds", hangs: true, want: coverage.Timeout, took: DefaultNodeTimeout, open: 1},
		{name: "stalls", bytes: wire.ProgressBytes, seconds: 4, hangs: true, want: coverage.Timeout, took: 4*time.Second + DefaultNodeTimeout, open: 1},
		{name: "byte by byte", bytes: 10, seconds: 20, want: coverage.Timeout, took: DefaultNodeTimeout, open: 1},
		{name: "outlasts the query", bytes: wire.ProgressBytes, seconds: 60, want: coverage.Timeout, took: 27 * time.Second},
		{name: "delays the snapshot", bytes: wire.ProgressBytes, seconds: 20, background: true, want: coverage.Timeout, took: DefaultNodeTimeout, open: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, _ := newFanout(t, Config{}, new(nodes))
				q := f.newQuery(timeout)
				defer q.End()
				if tc.background {
					q.class = snapshot
				}
				r := q.Do(t.Context(), names(1), func(ctx context.Context, _ int, reserve func(int) bool) error {
					for range tc.seconds {
						if _, err := after(time.Second, 0)(ctx, ""); err != nil {
							return err
						}
						reserve(tc.bytes)
					}
					if tc.hangs {
						<-ctx.Done()
					}
					return ctx.Err()
				})[0]
				if open := f.Status().Open; r.Outcome != tc.want || r.Elapsed != tc.took || open != tc.open {
					t.Errorf("%s after %v, %d open; want %s after %v, %d open", r.Outcome, r.Elapsed, open, tc.want, tc.took, tc.open)
				}
			})
		})
	}
}
