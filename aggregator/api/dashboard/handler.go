package dashboard

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

const (
	// DefaultWindow is the scraper's default retention.
	DefaultWindow = 15 * time.Minute
	// MaxHeaderBytes is the header limit that the server needs. One path names all pods of
	// a namespace, and this allows 100,000 names of 40 bytes.
	MaxHeaderBytes = 4 << 20
	// maxWait limits the wait for agents, so that a response takes at most a second; a
	// page shows nothing until then. The rest is for writing the response on cores that
	// are still busy reading. Each name shortens the wait by writeName, down to a quarter.
	// viewWait is the part for the snapshot, which the planner needs first.
	maxWait   = 700 * time.Millisecond
	viewWait  = maxWait / 2
	writeName = 60 * time.Microsecond
)

// A Config configures a [Handler].
type Config struct {
	// Resolution is the sampling interval of the agents.
	Resolution time.Duration
	// Window is the time range that is served, up to the newest slot. It must be at least
	// Resolution; 0 means DefaultWindow.
	Window time.Duration
	// Namespaces lists the served namespaces on the status page. The planner enforces
	// them.
	Namespaces []string
	// NoDebug is set if the aggregator has no debug port, which the status text then does not mention.
	NoDebug bool
}

// A Snapshot provides the newest values and the pod index. [*snapshot.Snapshot] implements
// it.
type Snapshot interface {
	Ready(ctx context.Context) *snapshot.View
	Status() snapshot.Status
}

// A Handler serves the Dashboard's requests, and a status page on every other path.
type Handler struct {
	cfg      Config
	snapshot Snapshot
	cache    *cache
	crowd    apiv1.CompressionLimit
	metrics  *metrics
	serve    http.Handler
}

// New returns a handler, and registers its metrics with reg. It queries a reserved share
// of the fleet, because the Dashboard does not retry. The caller must call
// Close.
func New(cfg Config, s Snapshot, f *fleet.Reserved, reg prometheus.Registerer) *Handler {
	cfg.Window = cmp.Or(cfg.Window, DefaultWindow)
	h := &Handler{cfg: cfg, snapshot: s, cache: newCache(cfg, f)}
	h.metrics = newMetrics(reg, h.cache)
	h.serve = apiv1.Compressed(http.HandlerFunc(h.respond))
	return h
}

// Close cancels the running queries and waits for them.
func (h *Handler) Close() { h.cache.close() }

// ServeHTTP responds with status 200 to any method and path, because the Dashboard shows
// nothing after any other status. It ignores query parameters, such as the timeout that
// some releases send.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) { h.serve.ServeHTTP(w, r) }

// Before returns a handler that serves the paths below [Prefix], and passes all others to
// next. Unlike a ServeMux, it does not redirect paths that contain an empty name.
func (h *Handler) Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path+"/", Prefix) {
			h.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (h *Handler) respond(w http.ResponseWriter, r *http.Request) {
	head := w.Header()
	head.Set("Cache-Control", "no-store")
	head.Set("X-Content-Type-Options", "nosniff")
	q, ok := parse(r.URL.EscapedPath())
	if !ok {
		h.page(w, r)
		return
	}
	head.Set("Content-Type", "application/json")
	v := h.cache.enter(q.namespace)
	edge := h.load(r.Context(), v, &q)
	defer h.cache.leave(v, edge)
	defer h.crowd.Enter(head, r)() // after the wait for agents, which needs no compressor
	h.render(w, v, &q, edge)
}

// load fills the window for a request, as far as time allows. It returns the last slot to
// serve, in Unix seconds. If nodes without recent cached data are still pending after the
// others' history has arrived, it waits for the snapshot once more.
func (h *Handler) load(ctx context.Context, v *window, q *request) (edge int64) {
	began := time.Now()
	longest := max(maxWait/4, maxWait-time.Duration(len(q.names))*writeName)
	limited, cancel := context.WithDeadline(ctx, began.Add(longest))
	defer cancel()
	for _, wait := range []time.Duration{min(viewWait, longest), longest} {
		soon, cancel := context.WithDeadline(ctx, began.Add(wait))
		view := h.snapshot.Ready(soon)
		cancel()
		from := view.Slot() - h.cache.shown()*h.cache.resolution()
		nodePeriods, err := h.cache.fleet.Plan(ctx, view, q.namespace, q.names, from, view.Slot())
		if err != nil { // The namespace is not served, and the Dashboard accepts no errors.
			q.names = nil
		}
		b := v.load(limited, view, nodePeriods)
		edge = b.edge
		if !b.late || wait == longest || limited.Err() != nil {
			h.metrics.count(b.whole)
			break
		}
	}
	return edge
}
