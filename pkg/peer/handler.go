package peer

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Capabilities are the optional parts of the peer API that [Handler] serves. An agent
// announces them in the roster.
const Capabilities = roster.CanSelectExtended | roster.CanFilter | roster.CanSum | roster.CanEvaluate | roster.CanComputeQuantiles | roster.CanReportCapacity

// A History provides the stored samples of one node. It must be safe for concurrent use.
type History interface {
	// Chunks yields the chunks that match the query, in time order. They may hold additional
	// slots, containers and metrics, and are not downsampled. They hold metrics of
	// model.Extended only if the query names them. The bytes are valid until the next
	// iteration. An error is yielded last.
	Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error]
	// HasSamples reports whether there is a sample of the pod, of any age. If pod is empty,
	// it checks the namespace.
	HasSamples(namespace, pod string) (bool, error)
}

// A Ring is the history of the agent's own node, including the newest sample. *ring.Ring
// implements it.
type Ring interface {
	History
	// Pods lists the pods for which Chunks yields data, with one entry per UID, sorted by
	// namespace, name and UID. With an error, including that of ctx, it returns the pods
	// that it could read.
	Pods(ctx context.Context, q model.Query) ([]model.PodRef, error)
	// Scrape returns the newest slot at or before to, in Unix seconds, and its samples. The
	// caller must not modify them. If the slot is not in memory, ok is false, but Chunks may
	// still yield it.
	Scrape(to int64) (slot int64, scrape model.Scrape, ok bool)
	// Await waits for a slot, given in Unix seconds, if its samples are about to arrive.
	Await(ctx context.Context, slot int64)
	// Late reports whether a slot that Scrape returns arrived too late to be served to
	// aggregators. See [wire.Latest].
	Late(slot int64) bool
}

// A server serves the peer API.
type server struct {
	cfg                 Config
	ring                Ring
	gaps                gaps // of the ring
	copyGaps            copyGaps
	rollups             *eval.RollupCache
	short, medium, long queue
	reading             *obs.TransitionLog
	responses           *prometheus.CounterVec // nil in process, as is seconds
	seconds             prometheus.Histogram
}

// A Config describes the agent to aggregators.
type Config struct {
	Node string
	// Resolution is the sampling interval. Retention is how long samples are kept.
	Resolution, Retention time.Duration
	// KubeletFailure reports kubelet failures. It may be nil.
	KubeletFailure KubeletFailure
	// ReportGaps reports past periods without samples. The first query then reads the node's
	// own samples of the whole ring.
	ReportGaps bool
	// Periods returns the periods that the ring covers. If it is nil, responses list none.
	Periods func() period.Set
	// Copy returns the agent's copy of another node's history, if it has one. If Copy is nil, the
	// parameter [copies.NodeParam] is rejected.
	Copy func(node string) (Copy, bool)
	// Changes enables the routes of package states. The agent then announces [roster.CanRecord]. It
	// may be nil.
	Changes Changes
	// Series returns the labelled series of the own node or of a node in Copy, or nil if there are none.
	// The agent then announces [roster.CanServeSeries]. It may be nil.
	Series func(node string) labelled.Reader
	// Report, Confirm and RemoteWrite serve [Attachments]. The newest values wait for them, so they must not wait for the disk. Each may be nil.
	Report      func() copies.Report
	Confirm     func(targets.Update) targets.Reply
	RemoteWrite func(delegation.Request) delegation.Report
	// ParseSeries decodes a request for series. If it is nil, the handler uses an [eval.Store] of its own.
	ParseSeries func(body []byte) (*eval.Request, error)
}

// Handler returns the handler of the peer API, which package wire defines. It does not
// authenticate clients; the server's TLS configuration must do that. debug serves the
// debug pages, which aggregators may also read.
func Handler(cfg Config, r Ring, debug http.Handler, log *slog.Logger, reg prometheus.Registerer) http.Handler {
	p := newServer(cfg, r, log)
	p.short.heapShare, p.medium.heapShare, p.long.heapShare = shortHeapShare, mediumHeapShare, longHeapShare
	p.responses = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_peer_answers_total",
		Help: "Responses to aggregators by result: ok, invalid, failed (the ring could not be read, or the query needed too much memory), broken (the aggregator disconnected).",
	}, []string{"result"})
	p.seconds = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "rollcall_peer_answer_seconds", Help: "Duration of responses to aggregators.",
		Buckets: []float64{.0001, .0003, .001, .003, .01, .03, .1, .3, 1, 3},
	})
	reg.MustRegister(p.responses, p.seconds)
	mux := http.NewServeMux()
	for pattern, handle := range routes {
		if cfg.serves(pattern) {
			mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { handle(p, w, r) })
		}
	}
	mux.HandleFunc("GET "+wire.DebugPath, func(w http.ResponseWriter, r *http.Request) {
		page := r.Clone(r.Context())
		page.URL.Path = "/debug/" + strings.TrimPrefix(r.URL.Path, wire.DebugPath)
		page.URL.RawPath = ""
		debug.ServeHTTP(w, page)
	})
	return mux
}

// InProcess is like [Handler], but has no metrics and no debug pages, and takes little memory.
// It does not watch the heap, because an aggregator has its own memory budgets.
func InProcess(cfg Config, r Ring, log *slog.Logger) http.Handler {
	p := newServer(cfg, r, log)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if pattern := r.Method + " " + r.URL.Path; cfg.serves(pattern) {
			routes[pattern](p, w, r)
		} else {
			http.NotFound(w, r)
		}
	})
}

func newServer(cfg Config, r Ring, log *slog.Logger) *server {
	if cfg.ParseSeries == nil {
		cfg.ParseSeries = eval.NewStore(eval.AgentsKeep).ParseRequest
	}
	return &server{
		rollups: eval.NewRollupCache(), cfg: cfg, ring: r, copyGaps: copyGaps{gaps: map[string]*gaps{}},
		short:   queue{turns: make(chan struct{}, shortTurns)},
		medium:  queue{turns: make(chan struct{}, mediumTurns)},
		long:    queue{turns: make(chan struct{}, longTurns)},
		reading: obs.NewTransitionLog(log, "ring for aggregators"),
	}
}

// routes has the operations by method and path.
var routes = map[string]func(*server, http.ResponseWriter, *http.Request){
	"GET " + wire.ChunksPath: func(p *server, w http.ResponseWriter, r *http.Request) {
		serve(p, w, r, wire.ParseQuery, periodOfQuery, (*source).chunks)
	},
	"GET " + sum.Path: func(p *server, w http.ResponseWriter, r *http.Request) {
		serve(p, w, r, sum.ParseQuery, periodOfQuery, (*source).sums)
	},
	"GET " + wire.LatestPath:    (*server).serveLatest,
	"POST " + wire.LatestPath:   (*server).serveLatest,
	"POST " + states.UpdatePath: (*server).update,
	"POST " + states.QueryPath:  (*server).states,
	"POST " + eval.Path:         (*server).series,
}

// serves reports whether a route exists, and the configuration has what it needs.
func (cfg *Config) serves(pattern string) bool {
	if pattern == "POST "+states.UpdatePath || pattern == "POST "+states.QueryPath {
		return cfg.Changes != nil
	}
	return routes[pattern] != nil
}

// serve parses a request and writes the response. See [server.respond] for operation. If periodOf
// is nil, the operation does not wait for a turn.
func serve[Q any](p *server, w http.ResponseWriter, r *http.Request, parse func(url.Values) (Q, error), periodOf func(Q) period.Period,
	operation func(*source, context.Context, *wire.Writer, Q) (known bool, err error),
) {
	node, encoded, err := p.cutNode(r.URL)
	var q Q
	if err == nil {
		values, _ := url.ParseQuery(encoded) // Like net/http, it skips malformed parameters.
		q, err = parse(values)
	}
	if err != nil {
		p.reject(w, err)
		return
	}
	s := p.source(r.Context(), node)
	if periodOf != nil {
		s.queue = p.queueFor(s, periodOf(q))
	}
	p.respond(w, r, s, func(ctx context.Context, out *wire.Writer) (bool, error) { return operation(s, ctx, out, q) })
}

// reject responds to an invalid query.
func (p *server) reject(w http.ResponseWriter, err error) {
	if p.responses != nil {
		p.responses.WithLabelValues("invalid").Inc()
	}
	http.Error(w, err.Error(), http.StatusBadRequest)
}

// respond writes a response of frames. operation writes those between the header and the end. It
// reports whether the requested object is known, and why the response is incomplete.
func (p *server) respond(w http.ResponseWriter, r *http.Request, s *source, operation func(context.Context, *wire.Writer) (known bool, err error)) {
	began := time.Now()
	w.Header().Set("Content-Type", wire.ContentType)
	w.Header()["Date"] = nil // The first frame has the time.
	if s.queue != nil {
		w = impatient{w}
	}
	result := "broken"
	out, err := wire.NewWriter(w, &wire.Header{
		Node:       s.node,
		Resolution: uint32(s.resolution / time.Second),
		Retention:  uint64(p.cfg.Retention / time.Second),
		Time:       uint64(began.UnixMilli()),
		Periods:    s.listed(),
	})
	if err == nil {
		if r.Header.Get(wire.ProgressHeader) != "" {
			out.EnableProgress()
		}
		known, failed := s.run(r.Context(), out, func(ctx context.Context) (bool, error) { return operation(ctx, out) })
		result = p.end(r.Context(), out, known, failed)
	}
	if p.responses != nil {
		p.responses.WithLabelValues(result).Inc()
		p.seconds.Observe(time.Since(began).Seconds())
	}
}

// source returns the history of a node: the ring or a copy.
func (p *server) source(ctx context.Context, node string) *source {
	if node != p.cfg.Node {
		return p.copySource(ctx, node)
	}
	s := &source{node: node, history: p.ring, resolution: p.cfg.Resolution, kubeletFailure: p.cfg.KubeletFailure}
	if p.cfg.Periods != nil {
		s.periods, s.hasPeriods = p.cfg.Periods(), true
	}
	if p.cfg.ReportGaps {
		s.gaps, s.expired = &p.gaps, time.Now().Add(-p.cfg.Retention).Unix()-model.BlockSeconds
		s.now = time.Now().Unix()
	}
	return s
}

// end writes the end frame and returns the value of the result label.
func (p *server) end(ctx context.Context, out *wire.Writer, known bool, failed error) string {
	if ctx.Err() != nil || errors.Is(failed, wire.ErrBroken) {
		return "broken"
	}
	if !errors.Is(failed, errNoCopy) && !errors.Is(failed, errMemory) {
		p.reading.Set(failed)
	}
	switch err := out.End(known, failed); {
	case err != nil:
		return "broken"
	case failed != nil:
		return "failed"
	}
	return "ok"
}
