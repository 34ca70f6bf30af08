package prometheus

import (
	"cmp"
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"strconv"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// maxBody bounds the body of a POST, in bytes. Encoding can triple the length of a query.
	maxBody = 4 << 20
	// bodyCopies is the memory of a request per byte: a growing buffer, a string, and its
	// decoded form.
	bodyCopies = 4
	// callBytes is the memory of any request, mainly the buffer for its response.
	callBytes = 2 * flushAt
)

// A call is one request, with its parameters in r.Form.
type call struct {
	w       http.ResponseWriter
	r       *http.Request
	body    []byte // if it is not a form
	handler *Handler
	opts    promql.Options
	// lookbackErr reports an invalid lookback_delta. Only queries fail because of it.
	lookbackErr error
	// began is set if the request counts as a query in the metrics.
	began time.Time
}

// An endpoint writes the response to a call, or returns an error without having written
// anything. It is called again if it failed because other queries held the memory.
type endpoint func(*call, context.Context, *promql.Session) error

// leftOut describes the data that the response omits because the caller may not see it.
func (c *call) leftOut() []string { return query.CallerOf(c.r.Context()).LeftOut() }

// serve runs an endpoint in one session. The request's parameters can override opts.
func (h *Handler) serve(w http.ResponseWriter, r *http.Request, opts promql.Options, run endpoint) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	var err error
	if opts.Account, err = h.evaluator.OpenAccount(r.Context(), callBytes+bodyCopies*int64(len(r.URL.RawQuery))); err != nil {
		fail(w, err)
		return
	}
	defer opts.Account.Close()
	c := &call{w: w, r: r, handler: h, opts: opts}
	if err := c.parse(); err != nil {
		fail(w, err)
		return
	}
	defer h.compressing.Enter(w.Header(), r)()
	if err := h.evaluator.Do(r.Context(), c.opts, func(ctx context.Context, s *promql.Session) error { return run(c, ctx, s) }); err != nil {
		kind, _ := classify(err)
		c.observe(kind)
		fail(w, err)
	}
}

// observe records the result of a query in the metrics.
func (c *call) observe(result string) {
	if !c.began.IsZero() {
		c.handler.seconds.Observe(time.Since(c.began).Seconds())
		c.handler.queries.WithLabelValues(result).Inc()
	}
}

// count marks the call as a query.
func (c *call) count() {
	if c.began.IsZero() {
		c.began = time.Now()
	}
}

// parse reads the body and the parameters that all endpoints have.
func (c *call) parse() error {
	r := c.r
	r.Body = http.MaxBytesReader(c.w, chargedBody{r.Body, c.opts.Account}, maxBody)
	var err error
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind == "multipart/form-data" {
		err = r.ParseMultipartForm(maxBody)
	} else if err = r.ParseForm(); err == nil {
		c.body, err = io.ReadAll(r.Body)
	}
	if _, busy := errors.AsType[*query.Error](err); busy {
		return err
	}
	if err != nil {
		return promql.Invalidf("error parsing form values: %w", err)
	}
	if err := c.parsePartial(); err != nil {
		return err
	}
	if r.FormValue("lookback_delta") != "" {
		c.opts.Lookback, c.lookbackErr = c.parseDuration("lookback_delta")
	}
	if r.FormValue("timeout") != "" {
		c.opts.Timeout, err = c.parseDuration("timeout")
		c.opts.Timeout = cmp.Or(c.opts.Timeout, -1) // 0 expires at once, and is not the default.
	}
	return err
}

// parsePartial reads the parameter partial of /api/v1, and Thanos' partial_response.
func (c *call) parsePartial() error {
	partial := cmp.Or(c.r.FormValue("partial"), "allow")
	share, ok := coverage.ParseShare(partial)
	if !ok {
		return promql.Invalidf(`invalid parameter "partial": %q is not one of allow, deny, min:SHARE with a share from 0 to 1`, partial)
	}
	response := cmp.Or(c.r.FormValue("partial_response"), "true")
	allowed, err := strconv.ParseBool(response)
	if err != nil {
		return promql.Invalidf(`invalid parameter "partial_response": %q is neither true nor false`, response)
	}
	c.opts.Strict = c.opts.Strict || !allowed
	c.opts.MinShare = share
	if share == 0 && c.r.FormValue("partial") != "" && !c.opts.Strict {
		c.opts.MinShare = promql.AnyShare // overrides --promql-partial
	}
	return nil
}

// A chargedBody takes memory as bytes arrive, so that a client cannot reserve it by announcing
// a length.
type chargedBody struct {
	io.ReadCloser
	memory *budget.Account
}

func (b chargedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if refused := b.memory.Reserve(bodyCopies * int64(n)); refused != nil {
		return 0, refused
	}
	return n, err
}
