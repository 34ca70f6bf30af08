package api

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query/series"
	"github.com/rollcall-metrics/rollcall/pkg/query/sum"
	"github.com/rollcall-metrics/rollcall/pkg/query/usage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Capabilities are the optional parts of the peer API that [Peer] serves. An agent
// announces them in the roster.
const Capabilities = roster.CanAggregate | roster.CanSumUsage | roster.CanSelectExtended | roster.CanFilter | roster.CanBatch

// A Ring provides the node's stored samples. *ring.Ring implements it. It must be safe
// for concurrent use.
type Ring interface {
	// Chunks yields the chunks that match the query, in time order. They may hold additional
	// slots, containers and metrics, and are not downsampled. They hold metrics of
	// model.Extended only if the query names them. The bytes are valid until the next
	// iteration. An error is yielded last.
	Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error]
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
	// HasSamples reports whether the ring has a sample of the pod, of any age. If pod is empty,
	// it checks the namespace.
	HasSamples(namespace, pod string) (bool, error)
}

// A peer serves the peer API.
type peer struct {
	cfg       PeerConfig
	ring      Ring
	gaps      gaps
	reading   *obs.TransitionLog
	responses *prometheus.CounterVec
	seconds   prometheus.Histogram
}

// A PeerConfig describes the agent to aggregators.
type PeerConfig struct {
	Node string
	// Resolution is the sampling interval. Retention is how long samples are kept.
	Resolution, Retention time.Duration
	// Silence reports kubelet failures. It may be nil.
	Silence Silence
	// ReportGaps reports past periods without samples. The first query then reads the node's
	// own samples of the whole ring.
	ReportGaps bool
}

// Peer returns the handler of the peer API, which package wire defines. It does not
// authenticate clients; the server's TLS configuration must do that. debug serves the
// debug pages, which aggregators may also read.
func Peer(cfg PeerConfig, r Ring, debug http.Handler, log *slog.Logger, reg prometheus.Registerer) http.Handler {
	p := &peer{
		cfg: cfg, ring: r, reading: obs.NewTransitionLog(log, "ring for aggregators"),
		responses: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_peer_answers_total",
			Help: "Responses to aggregators by result: ok, invalid, failed (the ring could not be read), broken (the aggregator disconnected).",
		}, []string{"result"}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "rollcall_peer_answer_seconds", Help: "Duration of responses to aggregators.",
			Buckets: []float64{.0001, .0003, .001, .003, .01, .03, .1, .3, 1, 3},
		}),
	}
	reg.MustRegister(p.responses, p.seconds)
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+wire.ChunksPath, func(w http.ResponseWriter, r *http.Request) {
		serve(p, w, r, wire.ParseQuery, p.chunks)
	})
	mux.HandleFunc("GET "+wire.LatestPath, func(w http.ResponseWriter, r *http.Request) {
		serve(p, w, r, wire.ParseLatest, p.latest)
	})
	mux.HandleFunc("GET "+aggregate.Path, func(w http.ResponseWriter, r *http.Request) {
		serve(p, w, r, func(url.Values) ([]aggregate.Request, error) { return aggregate.ParseRequests(r.URL.RawQuery) }, p.aggregateAll)
	})
	mux.HandleFunc("GET "+sum.Path, func(w http.ResponseWriter, r *http.Request) {
		serve(p, w, r, sum.ParseQuery, p.sums)
	})
	mux.HandleFunc("GET "+usage.Path, func(w http.ResponseWriter, r *http.Request) {
		serve(p, w, r, usage.ParseQuery, p.usage)
	})
	mux.HandleFunc("GET "+wire.DebugPath, func(w http.ResponseWriter, r *http.Request) {
		page := r.Clone(r.Context())
		page.URL.Path = "/debug/" + strings.TrimPrefix(r.URL.Path, wire.DebugPath)
		page.URL.RawPath = ""
		debug.ServeHTTP(w, page)
	})
	return mux
}

// serve parses a request and writes the response. respond writes the frames between the
// header and the end. It reports whether the requested object is known, and why the
// response is incomplete.
func serve[Q any](p *peer, w http.ResponseWriter, r *http.Request, parse func(url.Values) (Q, error),
	respond func(context.Context, *wire.Writer, Q) (known bool, err error),
) {
	began := time.Now()
	q, err := parse(r.URL.Query())
	if err != nil {
		p.responses.WithLabelValues("invalid").Inc()
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", wire.ContentType)
	result := "broken"
	out, err := wire.NewWriter(w, &wire.Header{
		Node:       p.cfg.Node,
		Resolution: uint32(p.cfg.Resolution / time.Second),
		Retention:  uint64(p.cfg.Retention / time.Second),
		Time:       uint64(began.UnixMilli()),
	})
	if err == nil {
		if r.Header.Get(wire.ProgressHeader) != "" {
			out.EnableProgress()
		}
		known, failed := respond(r.Context(), out, q)
		result = p.end(r.Context(), out, known, failed)
	}
	p.responses.WithLabelValues(result).Inc()
	p.seconds.Observe(time.Since(began).Seconds())
}

// end writes the end frame and returns the value of the result label.
func (p *peer) end(ctx context.Context, out *wire.Writer, known bool, failed error) string {
	if ctx.Err() != nil || errors.Is(failed, wire.ErrBroken) {
		return "broken"
	}
	p.reading.Set(failed)
	switch err := out.End(known, failed); {
	case err != nil:
		return "broken"
	case failed != nil:
		return "failed"
	}
	return "ok"
}

// read yields the chunks that match q, and reports progress meanwhile.
func (p *peer) read(ctx context.Context, out *wire.Writer, q model.Query) iter.Seq2[[]byte, error] {
	return withProgress(out, p.ring.Chunks(ctx, q))
}

// withProgress reports progress before each element. A timer would also report it while the disk
// hangs.
func withProgress[T any](out *wire.Writer, all iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for v, err := range all {
			if out.Progress(); !yield(v, err) {
				return
			}
		}
	}
}

// reportSilence records which slots of q have no samples.
func (p *peer) reportSilence(ctx context.Context, out *wire.Writer, q model.Query) {
	out.Silent(p.cfg.Silence.until(q.To))
	if p.cfg.ReportGaps {
		read := func(own model.Query) iter.Seq2[[]byte, error] { return p.read(ctx, out, own) }
		p.gaps.update(read, time.Now().Add(-p.cfg.Retention).Unix()-model.BlockSeconds, q.To)
		for _, gap := range p.gaps.within(q.From, q.To) {
			out.Gap(gap.From, gap.To)
		}
	}
}

// chunks writes exactly the data that a query selects. A damaged chunk does not prevent
// the others from being written.
func (p *peer) chunks(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	n := series.NewPushdown(q, out)
	for c, err := range p.read(ctx, out, q) {
		if err == nil {
			// The object is known even if the query selects nothing from this chunk.
			known = true
			err = n.Add(c)
		}
		if errors.Is(err, wire.ErrBroken) {
			return known, err
		}
		failed = cmp.Or(failed, err)
	}
	if err := n.End(); failed == nil || errors.Is(err, wire.ErrBroken) {
		failed = err
	}
	p.reportSilence(ctx, out, q)
	if !known && q.Namespace != "" && failed == nil {
		return p.ring.HasSamples(q.Namespace, q.Pod)
	}
	return known, failed
}

// An aggregateBuffer holds the memory for one aggregation. It is pooled because
// dashboards send many at a time.
type aggregateBuffer struct {
	chunks [][]byte
	reader query.Reader
}

// copy returns copies of the chunks, which are valid until the next call, and the final error.
func (m *aggregateBuffer) copy(chunks iter.Seq2[[]byte, error]) (_ [][]byte, failed error) {
	n := 0
	for c, err := range chunks {
		if failed = err; err != nil {
			continue
		}
		if n == len(m.chunks) {
			m.chunks = append(m.chunks, nil)
		}
		m.chunks[n] = append(m.chunks[n][:0], c...)
		n++
	}
	return m.chunks[:n], failed
}

var aggregateBuffers = sync.Pool{New: func() any { return new(aggregateBuffer) }}

// aggregateAll writes the groups of each request; see [wire.Separator]. It stops at the first
// failure, because the aggregator discards an incomplete response.
func (p *peer) aggregateAll(ctx context.Context, out *wire.Writer, all []aggregate.Request) (known bool, failed error) {
	for i, q := range all {
		if i > 0 {
			failed = cmp.Or(failed, out.Group(nil))
		}
		if failed == nil {
			var found bool
			found, failed = p.aggregate(ctx, out, q)
			known = known || found
		}
	}
	return known, failed
}

// aggregate writes the aggregated groups of the node's series. It holds the selected
// chunks in encoded form, and decodes one series at a time.
func (p *peer) aggregate(ctx context.Context, out *wire.Writer, q aggregate.Request) (known bool, failed error) {
	m := aggregateBuffers.Get().(*aggregateBuffer)
	defer aggregateBuffers.Put(m)
	req := q.Select(p.cfg.Resolution)
	reply, failed := req.Fetch(req.Query, nil, func(q model.Query, _ func(int) bool) (query.Reply, error) {
		chunks, err := m.copy(p.read(ctx, out, q))
		return query.Reply{Node: p.cfg.Node, Chunks: chunks}, err
	})
	result := query.Collect(&req, []query.Reply{reply}, coverage.Coverage{})
	result.Parts = withProgress(out, result.Parts)
	m.reader.Reset(req, result, aggregate.Columns(q.Metric))
	if err := aggregate.Node(&q, &m.reader, p.cfg.Resolution, out.Group); err != nil {
		return true, err
	}
	if missing := result.Coverage.Missing; failed == nil && len(missing) > 0 {
		failed = errors.New(missing[0].Err)
	}
	p.reportSilence(ctx, out, req.Query)
	return len(reply.Chunks) > 0, failed
}

// sums writes the sum of each namespace.
func (p *peer) sums(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	var gone error
	known, failed = sum.Node(q, p.read(ctx, out, q), func(b []byte) { gone = cmp.Or(gone, out.Group(b)) })
	p.reportSilence(ctx, out, q)
	return known, cmp.Or(gone, failed)
}

// usage writes a usage summary for each container.
func (p *peer) usage(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	var gone error
	known, failed = usage.Node(q, p.read(ctx, out, q), func(b []byte) bool {
		gone = out.Group(b)
		return gone == nil
	})
	p.reportSilence(ctx, out, q)
	return known, cmp.Or(gone, failed)
}
