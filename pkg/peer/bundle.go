package peer

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// partTimeout stops a query of a bundle that makes no progress, or that has taken partSteps. The
	// aggregator waits a second for progress.
	partTimeout = 500 * time.Millisecond
	// partSteps is the number of steps, each a chunk or a series, up to which a query is small. It allows
	// two blocks of a full node. Time alone cannot identify a large query: on a busy node, all queries
	// would be stopped and then repeated.
	partSteps = 1000
	// bundleTimeout is the time after which no further query of a bundle starts. It also limits each query.
	bundleTimeout = 5 * time.Second
)

// bundle serves [wire.BundlePath]. It runs one query at a time, so a bundle needs no more memory than
// its largest query.
func (p *server) bundle(w http.ResponseWriter, r *http.Request) {
	var parts []wire.Part
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, wire.MaxBundle))
	if err == nil {
		parts, err = wire.ParseBundle(body)
	}
	if err != nil {
		p.reject(w, fmt.Errorf("invalid bundle: %w", err))
		return
	}
	began, result := time.Now(), "broken"
	defer func() { p.count(result, began) }()
	w.Header().Set("Content-Type", wire.ContentType)
	out, err := wire.NewWriter(w, &wire.Header{Node: p.cfg.Node})
	if err != nil {
		return
	}
	out.EnableProgress()
	left, buffer := wire.MaxBundle, &partResponse{bundle: out, header: http.Header{}}
	for _, part := range parts {
		var response []byte
		if time.Since(began) < bundleTimeout {
			response = p.servePart(r.Context(), part, buffer, min(left, wire.MaxPart))
		}
		left -= len(response)
		if out.Group(response) != nil || r.Context().Err() != nil {
			return
		}
		out.Progress()
	}
	if out.End(true, nil) == nil {
		result = "ok"
	}
}

// servePart returns the response to a query, or nil if it fails or has more than limit bytes. The result
// is valid until w is used again.
func (p *server) servePart(ctx context.Context, part wire.Part, w *partResponse, limit int) []byte {
	r := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: part.Path, RawQuery: part.RawQuery}, Body: io.NopCloser(strings.NewReader(part.Body))}
	if part.Body != "" {
		r.Method = http.MethodPost
	}
	pattern := r.Method + " " + part.Path
	if !p.cfg.serves(pattern) || part.Path == states.UpdatePath {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bundleTimeout)
	defer cancel()
	w.steps = 0
	w.timer = time.AfterFunc(partTimeout, cancel)
	defer w.timer.Stop()
	w.body, w.limit, w.failed = w.body[:0], limit, false
	routes[pattern](p, w, r.WithContext(ctx))
	if w.failed || ctx.Err() != nil {
		return nil
	}
	return w.body
}

// A partResponse buffers the response to a query of a bundle.
type partResponse struct {
	header http.Header
	body   []byte
	limit  int
	failed bool

	bundle *wire.Writer
	steps  int
	timer  *time.Timer // stops the query
}

// progress records a step of the query, which is also progress of the bundle.
func (w *partResponse) progress() {
	w.bundle.Progress()
	w.steps++
	if w.steps <= partSteps {
		w.timer.Reset(partTimeout)
	}
}

func (w *partResponse) Header() http.Header    { return w.header }
func (w *partResponse) WriteHeader(status int) { w.failed = w.failed || status != http.StatusOK }

func (w *partResponse) Write(b []byte) (int, error) {
	w.failed = w.failed || len(w.body)+len(b) > w.limit
	if w.failed {
		return 0, io.ErrShortWrite
	}
	w.body = append(w.body, b...)
	return len(b), nil
}

// isPart reports whether w belongs to a query of a bundle. The metrics count only the bundle.
func isPart(w http.ResponseWriter) bool {
	_, ok := w.(*partResponse)
	return ok
}
