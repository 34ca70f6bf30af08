package peer

import (
	"context"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// readCopy requests the chunks of a copy, from the epoch to a time.
func readCopy(h http.Handler, to string) string {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, wire.ChunksPath+"?from=0&node=gone&to="+to, nil))
	return w.Body.String()
}

func holderOf(c Copy) http.Handler {
	cfg := Config{Node: "holder", Resolution: 15 * time.Second, Copy: func(string) (Copy, bool) { return c, true }}
	return Handler(cfg, nil, http.NotFoundHandler(), slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

func TestLongOperationsDoNotDelayShortOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &slowCopy{steps: 1}
		h := holderOf(c)
		var running sync.WaitGroup
		defer running.Wait()
		for range 8 {
			running.Go(func() { readCopy(h, "900000") })
			running.Go(func() { readCopy(h, "86400") })
		}
		synctest.Wait()
		running.Go(func() { readCopy(h, "3600") })
		synctest.Wait()
		if n := c.readers.Load(); n != longTurns+mediumTurns+1 {
			t.Errorf("%d operations run, want %d long, %d medium and 1 short", n, longTurns, mediumTurns)
		}
	})
}

// A query of up to 26 hours has the short timeout, so it must not wait for long operations.
func TestLongQueueStartsAbove26Hours(t *testing.T) {
	for name, tt := range map[string]struct {
		seconds int
		running int64
	}{
		"26 hours":        {26 * 3600, longTurns + 1},
		"one second more": {26*3600 + 1, longTurns},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &slowCopy{steps: 1}
				h := holderOf(c)
				var running sync.WaitGroup
				defer running.Wait()
				for range longTurns {
					running.Go(func() { readCopy(h, "900000") })
				}
				synctest.Wait()
				running.Go(func() { readCopy(h, strconv.Itoa(tt.seconds)) })
				synctest.Wait()
				if n := c.readers.Load(); n != tt.running {
					t.Errorf("%d operations run, want %d", n, tt.running)
				}
			})
		})
	}
}

func TestAbandonedOperationsGiveUpTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &slowCopy{steps: 1} // It ignores the context, as a hanging disk does.
		h := holderOf(c)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		for range shortTurns {
			running.Go(func() {
				h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, wire.ChunksPath+"?from=0&node=gone&to=1", nil))
			})
		}
		synctest.Wait()
		cancel()
		running.Go(func() { readCopy(h, "1") })
		synctest.Wait()
		if n := c.readers.Load(); n != shortTurns+1 {
			t.Errorf("%d operations have started, want %d", n, shortTurns+1)
		}
	})
}

// A growingCopy holds 1 MiB more for each chunk that is read, up to 1 GiB. Its chunks are invalid.
type growingCopy struct {
	slowCopy
	held int // MiB
}

func (c *growingCopy) Chunks(context.Context, model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		var all [][]byte
		for len(all) < 1024 && yield(nil, nil) {
			all = append(all, make([]byte, 1<<20))
		}
		c.held = len(all)
		runtime.KeepAlive(all)
	}
}

func TestOperationStopsBeforeMemoryRunsOut(t *testing.T) {
	const limitMiB = 256
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limitMiB << 20))
	c := new(growingCopy)
	h := holderOf(c)
	for range 2 { // The memory of the first operation must not count against the second.
		body := readCopy(h, "900000")
		if !strings.Contains(body, errMemory.Error()) || c.held < limitMiB/2 || c.held >= limitMiB {
			t.Errorf("stopped at %d MiB with %q", c.held, body)
		}
	}
}
