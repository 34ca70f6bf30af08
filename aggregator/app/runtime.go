package app

import (
	"log/slog"
	"net/http"

	"github.com/rollcall-metrics/rollcall/pkg/process/tune"
)

const (
	// gcPercent is an aggregator's GOGC. Most of its heap is long-lived connections and
	// the snapshot, so Go's default of 100 would double its memory.
	gcPercent = 40
	// minGarbage raises it in a small cluster, in bytes.
	minGarbage = 16 << 20
)

// TuneRuntime lets the aggregator change process-wide settings, so call it only in a process that runs a single one.
func (c *Config) TuneRuntime(log *slog.Logger) {
	tune.Memory(tune.Garbage{Percent: gcPercent, Bytes: minGarbage}, log)
	c.processors = new(tune.Processors)
}

// withAllProcessors returns a handler that does not run on the single processor of an idle process. p may be nil.
func withAllProcessors(p *tune.Processors, h http.Handler) http.Handler {
	if p == nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isProbe(r.URL.Path) {
			p.Busy()
		}
		h.ServeHTTP(w, r)
	})
}

// isProbe reports whether kubelets and load balancers request a path. They do so all the time.
func isProbe(path string) bool { return path == "/" || path == "/healthz" || path == "/readyz" }
