package prometheus

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"time"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// query serves /api/v1/query.
func (c *call) query(ctx context.Context, s *promql.Session) error {
	t, err := c.parseTime("time", time.Now())
	if err != nil {
		return err
	}
	return c.evaluate(ctx, s, func(text string) (*promql.Result, error) { return s.Instant(ctx, text, t) })
}

// queryRange serves /api/v1/query_range.
func (c *call) queryRange(ctx context.Context, s *promql.Session) error {
	start, err1 := c.parseTime("start", time.Time{})
	end, err2 := c.parseTime("end", time.Time{})
	step, err3 := c.parseDuration("step")
	if err := cmp.Or(err1, err2, err3, promql.CheckRange(start, end, step)); err != nil {
		return err
	}
	return c.evaluate(ctx, s, func(text string) (*promql.Result, error) { return s.Range(ctx, text, start, end, step) })
}

// evaluate calls run with the text of the query, and writes the result.
func (c *call) evaluate(ctx context.Context, s *promql.Session, run func(text string) (*promql.Result, error)) error {
	c.count()
	limit, err := c.limit()
	if err := cmp.Or(err, c.lookbackErr); err != nil {
		return err
	}
	text := c.r.FormValue("query")
	result, err := run(text)
	if err != nil {
		return err
	}
	defer result.Close()
	if err := s.ExplainEmpty(ctx, text, result); err != nil {
		return err
	}
	c.observe("success")
	writeResult(c.w, result, text, limit, c.r.FormValue("stats") != "", c.leftOut())
	return nil
}

// maxSeconds bounds a time in Unix seconds. It refuses a current time in milliseconds.
const maxSeconds = 1 << 40

// parseTime parses a parameter as Prometheus does: as Unix seconds with a fraction, or RFC 3339. If
// fallback is zero, the parameter is required.
func (c *call) parseTime(name string, fallback time.Time) (time.Time, error) {
	s := c.r.FormValue(name)
	if s == "" {
		if fallback.IsZero() {
			return fallback, promql.Invalidf("invalid parameter %q: cannot parse \"\" to a valid timestamp", name)
		}
		return fallback, nil
	}
	if t, err := strconv.ParseFloat(s, 64); err == nil && math.Abs(t) < maxSeconds {
		return time.UnixMilli(int64(math.Round(t * 1000))).UTC(), nil
	}
	if t, err := time.Parse(time.RFC3339Nano, s); err == nil {
		return t, nil
	}
	return time.Time{}, promql.Invalidf("invalid parameter %q: cannot parse %q to a valid timestamp", name, s)
}

// parseDuration parses a parameter as seconds with a fraction, or as a duration such as "5m".
func (c *call) parseDuration(name string) (time.Duration, error) {
	s := c.r.FormValue(name)
	if d, err := strconv.ParseFloat(s, 64); err == nil && math.Abs(d) < math.MaxInt64/1e9 {
		return time.Duration(d * float64(time.Second)), nil
	}
	if d, err := model.ParseDuration(s); err == nil {
		return time.Duration(d), nil
	}
	return 0, promql.Invalidf("invalid parameter %q: cannot parse %q to a valid duration", name, s)
}

// limit returns the maximum number of results. 0 means no limit.
func (c *call) limit() (int, error) {
	n, err := c.integer("limit", 0)
	if err != nil || n < 0 {
		return 0, promql.Invalidf(`invalid parameter "limit": %q is not a non-negative integer`, c.r.FormValue("limit"))
	}
	return n, nil
}

// integer parses an optional parameter.
func (c *call) integer(name string, fallback int) (int, error) {
	s := c.r.FormValue(name)
	if s == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		return 0, promql.Invalidf("%s must be a number", name)
	}
	return n, nil
}
