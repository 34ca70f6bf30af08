package obs

import (
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A gate counts running handlers and rejects new ones after stop.
// http.Server.Close does not wait for handlers, and a handler that outlived the
// server would read from a closed store.
type gate struct {
	mu      sync.Mutex
	stopped bool
	running sync.WaitGroup
	count   atomic.Int64 // of running, for messages
}

// wrap returns h behind the gate. It adds [GuardHandler], because net/http logs
// panics only at debug level.
func (g *gate) wrap(h http.Handler, log *slog.Logger) http.Handler {
	h = GuardHandler(h, log)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.enter() {
			panic(http.ErrAbortHandler)
		}
		defer g.running.Done()
		defer g.count.Add(-1)
		h.ServeHTTP(w, r)
	})
}

func (g *gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stopped {
		return false
	}
	g.running.Add(1)
	g.count.Add(1)
	return true
}

// stop rejects new handlers and waits for the running ones. The error reports
// how many handlers of the named server are stuck.
func (g *gate) stop(name string) error {
	g.mu.Lock()
	g.stopped = true
	g.mu.Unlock()
	empty := make(chan struct{})
	go func() { // outlives stop only together with a stuck handler
		g.running.Wait()
		close(empty)
	}()
	select {
	case <-empty:
		return nil
	case <-time.After(stopWait):
		return fmt.Errorf("stop %s: %d handlers still run %v after their requests were canceled", name, g.count.Load(), stopWait)
	}
}
