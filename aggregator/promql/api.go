package promql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"mime"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxBody bounds the form of a POST, in bytes: dashboards send lists of thousands of pods.
const maxBody = 4 << 20

// maxTimeout is the longest that a client may ask for; Grafana asks for more.
const maxTimeout = time.Minute

// A call is one request, with its parameters in r.Form.
type call struct {
	w       http.ResponseWriter
	r       *http.Request
	strict  bool
	timeout time.Duration
}

// leftOut says what the answer lacks because the client may not see it.
func (c *call) leftOut() []string { return query.CallerOf(c.r.Context()).LeftOut() }

// serve reads the parameters, and has the call answered.
func (h *Handler) serve(w http.ResponseWriter, r *http.Request, strict bool, answer func(*call)) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	parse := r.ParseForm
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind == "multipart/form-data" {
		parse = func() error { return r.ParseMultipartForm(maxBody) }
	}
	if err := parse(); err != nil {
		fail(w, badData("error parsing form values: %w", err))
		return
	}
	switch partial := r.FormValue("partial"); partial {
	case "", "allow":
	case "deny":
		strict = true
	default:
		fail(w, badData(`invalid parameter "partial": %q is neither allow nor deny`, partial))
		return
	}
	c := &call{w, r, strict, h.cfg.Timeout}
	if r.FormValue("timeout") != "" {
		d, err := c.parseDuration("timeout")
		if err != nil {
			fail(w, err)
			return
		}
		c.timeout = min(d, max(maxTimeout, h.cfg.Timeout))
	}
	defer h.compressing.Enter(w.Header(), r)()
	answer(c)
}

// An apiError is an error with the type that Prometheus gives it.
type apiError struct {
	kind string
	err  error
}

func (e *apiError) Error() string { return e.err.Error() }

func (e *apiError) Unwrap() error { return e.err }

func badData(format string, args ...any) error {
	return &apiError{"bad_data", fmt.Errorf(format, args...)}
}

// classify finds the type of an error, and its status.
func classify(err error) (kind string, status int) {
	var known *apiError
	var asked *query.Error
	var canceled promql.ErrQueryCanceled
	var late promql.ErrQueryTimeout
	switch {
	case errors.As(err, &known):
		return known.kind, http.StatusBadRequest
	case errors.As(err, &asked) && asked.Code == query.TooManyRequests:
		return "unavailable", http.StatusTooManyRequests
	case errors.As(err, &asked):
		return "unavailable", http.StatusServiceUnavailable
	case errors.As(err, &late), errors.Is(err, context.DeadlineExceeded):
		return "timeout", http.StatusServiceUnavailable
	case errors.As(err, &canceled), errors.Is(err, context.Canceled):
		const clientClosedRequest = 499 // nobody reads it
		return "canceled", clientClosedRequest
	}
	return "execution", http.StatusUnprocessableEntity
}

// parseTime reads a time as Prometheus does: Unix seconds with a fraction, or RFC 3339.
func (c *call) parseTime(name string, otherwise time.Time) (time.Time, error) {
	s := c.r.FormValue(name)
	if s == "" {
		if otherwise.IsZero() {
			return otherwise, badData("invalid parameter %q: cannot parse \"\" to a valid timestamp", name)
		}
		return otherwise, nil
	}
	if t, err := strconv.ParseFloat(s, 64); err == nil && math.Abs(t) < 1<<40 {
		return time.UnixMilli(int64(math.Round(t * 1000))).UTC(), nil
	}
	if t, err := time.Parse(time.RFC3339Nano, s); err == nil {
		return t, nil
	}
	return time.Time{}, badData("invalid parameter %q: cannot parse %q to a valid timestamp", name, s)
}

// parseDuration reads seconds with a fraction, or "5m".
func (c *call) parseDuration(name string) (time.Duration, error) {
	s := c.r.FormValue(name)
	if d, err := strconv.ParseFloat(s, 64); err == nil && math.Abs(d) < math.MaxInt64/1e9 {
		return time.Duration(d * float64(time.Second)), nil
	}
	if d, err := model.ParseDuration(s); err == nil {
		return time.Duration(d), nil
	}
	return 0, badData("invalid parameter %q: cannot parse %q to a valid duration", name, s)
}

// limit is how many series may be answered; 0 is any number.
func (c *call) limit() (int, error) {
	s := c.r.FormValue("limit")
	if s == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 {
		return 0, badData(`invalid parameter "limit": %q is no number of series`, s)
	}
	return n, nil
}

// instant answers /api/v1/query.
func (h *Handler) instant(c *call) {
	t, err := c.parseTime("time", time.Now())
	if err != nil {
		fail(c.w, err)
		return
	}
	h.evaluate(c, t, t, 0)
}

// between answers /api/v1/query_range.
func (h *Handler) between(c *call) {
	start, err1 := c.parseTime("start", time.Time{})
	end, err2 := c.parseTime("end", time.Time{})
	step, err3 := c.parseDuration("step")
	err := cmp.Or(err1, err2, err3)
	switch {
	case err != nil:
	case end.Before(start):
		err = badData(`invalid parameter "end": end timestamp must not be before start time`)
	case step < time.Millisecond:
		err = badData(`invalid parameter "step": zero or negative query resolution step widths are not accepted. Try a positive integer`)
	case end.Sub(start)/step > aggregate.MaxSteps:
		err = badData("exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)")
	}
	if err != nil {
		fail(c.w, err)
		return
	}
	h.evaluate(c, start, end, step)
}

// evaluate answers a query, at one time if step is 0.
func (h *Handler) evaluate(c *call, start, end time.Time, step time.Duration) {
	began := time.Now()
	prepared, text, err := h.prepare(c, start, end, step)
	limit, bad := c.limit()
	if err = cmp.Or(err, bad); err == nil {
		defer prepared.Close()
		ctx, cancel := context.WithTimeout(c.r.Context(), c.timeout)
		defer cancel()
		answer := prepared.Exec(ctx)
		h.seconds.Observe(time.Since(began).Seconds())
		if err = answer.Err; err == nil {
			h.queries.WithLabelValues("success").Inc()
			writeResult(c.w, answer, text, limit, c.leftOut())
			return
		}
	}
	kind, _ := classify(err)
	h.queries.WithLabelValues(kind).Inc()
	fail(c.w, err)
}

// prepare prepares a query, and returns its text, too.
func (h *Handler) prepare(c *call, start, end time.Time, step time.Duration) (promql.Query, string, error) {
	text := c.r.FormValue("query")
	prepared, err := h.prepareText(c, text, start, end, step)
	return prepared, text, err
}

func (h *Handler) prepareText(c *call, text string, start, end time.Time, step time.Duration) (promql.Query, error) {
	expr, err := h.parser.ParseExpr(text)
	if err != nil {
		return nil, badData(`invalid parameter "query": %w`, err)
	}
	if err := h.checkSubqueries(expr, end.Sub(start).Seconds()); err != nil {
		return nil, err
	}
	back := lookback
	if c.r.FormValue("lookback_delta") != "" {
		if back, err = c.parseDuration("lookback_delta"); err != nil {
			return nil, err
		}
		if back <= 0 { // the default, as to the engine
			back = lookback
		}
	}
	p := planner{Handler: h, lookback: back}
	rewritten := p.rewrite(expr, steps{start.UnixMilli(), end.UnixMilli(), step.Milliseconds()})
	q := &querier{Handler: h, strict: c.strict, timeout: c.timeout, plans: p.plans}
	options := promql.NewPrometheusQueryOpts(false, back)
	var prepared promql.Query
	if step == 0 {
		prepared, err = h.engine.NewInstantQuery(c.r.Context(), q, options, rewritten.String(), start)
	} else {
		prepared, err = h.engine.NewRangeQuery(c.r.Context(), q, options, rewritten.String(), start, end, step)
	}
	if err != nil {
		return nil, badData(`invalid parameter "query": %w`, err)
	}
	if step > 0 && q.isEstimate(rewritten) {
		return roundedQuery{prepared}, nil
	}
	return prepared, nil
}

// checkSubqueries refuses subqueries with more steps than a query may have samples, in an
// expression that is evaluated over so many seconds. Memory for all steps is taken at once.
func (h *Handler) checkSubqueries(n parser.Node, seconds float64) error {
	if sub, ok := n.(*parser.SubqueryExpr); ok {
		seconds += sub.Range.Seconds()
		if seconds/cmp.Or(sub.Step, h.cfg.Resolution).Seconds() > float64(h.cfg.MaxSamples) {
			return badData("a subquery has more than %d steps: take a larger step or a shorter time", h.cfg.MaxSamples)
		}
	}
	for child := range parser.ChildrenIter(n) {
		if err := h.checkSubqueries(child, seconds); err != nil {
			return err
		}
	}
	return nil
}

// format answers /api/v1/format_query.
func (h *Handler) format(c *call) {
	expr, err := h.parser.ParseExpr(c.r.FormValue("query"))
	if err != nil {
		fail(c.w, badData(`invalid parameter "query": %w`, err))
		return
	}
	succeed(c.w, parser.Prettify(expr), nil)
}
