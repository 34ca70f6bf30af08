package peer

import (
	"context"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A slowCopy takes 10 s to read, in equal steps. Its chunks are invalid.
type slowCopy struct {
	steps   time.Duration
	readers atomic.Int64
}

func (c *slowCopy) Chunks(context.Context, model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		c.readers.Add(1)
		for range c.steps {
			if time.Sleep(10 * time.Second / c.steps); !yield(nil, nil) {
				return
			}
		}
	}
}

func (*slowCopy) HasSamples(string, string) (bool, error)  { return false, nil }
func (*slowCopy) Periods() period.Set                      { return period.Set{{To: 1_000_000}} }
func (*slowCopy) Resolution(context.Context) time.Duration { return 0 }

func TestOperationsOnCopiesQueue(t *testing.T) {
	for name, tt := range map[string]struct {
		steps    time.Duration
		progress bool
	}{"busy": {100, true}, "hanging disk": {1, false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &slowCopy{steps: tt.steps}
				cfg := Config{Node: "holder", Resolution: 15 * time.Second, Copy: func(string) (Copy, bool) { return c, true }}
				h := Handler(cfg, nil, http.NotFoundHandler(), slog.New(slog.DiscardHandler), prometheus.NewRegistry())
				get := func(ctx context.Context) *httptest.ResponseRecorder {
					w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, wire.ChunksPath+"?from=0&node=gone&to=1", nil)
					r.Header.Set(wire.ProgressHeader, "1")
					h.ServeHTTP(w, r)
					return w
				}
				var running sync.WaitGroup
				for range shortTurns + 1 {
					running.Go(func() { get(t.Context()) })
				}
				synctest.Wait()
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if w := get(ctx); w.Flushed != tt.progress || c.readers.Load() != shortTurns {
					t.Errorf("progress %t, %d readers", w.Flushed, c.readers.Load())
				}
				if running.Wait(); c.readers.Load() != shortTurns+1 {
					t.Errorf("%d operations ran", c.readers.Load())
				}
			})
		})
	}
}
