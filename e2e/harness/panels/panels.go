// Package panels sends the queries of Grafana dashboards as Grafana does.
package panels

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// Concurrency is the number of requests that a browser sends to one host at a time.
	Concurrency = 6
	// scrapeInterval is the setting of the data source.
	scrapeInterval = 15 * time.Second
)

// A Query is a query of a panel.
type Query struct {
	Panel   string // its title
	Expr    string
	Instant bool
	// MaxPoints is the panel's option "Max data points", or 0 if it has none.
	MaxPoints int
}

// Read returns the queries of the dashboards in some files, for one value of the variable namespace.
func Read(namespace string, files ...string) ([]Query, error) {
	var queries []Query
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var dashboard struct {
			Panels []struct {
				Title         string
				MaxDataPoints int
				Targets       []Query
			}
		}
		if err := json.Unmarshal(text, &dashboard); err != nil {
			return nil, fmt.Errorf("dashboard %s: %w", file, err)
		}
		for _, panel := range dashboard.Panels {
			for _, q := range panel.Targets {
				queries = append(queries, Query{panel.Title, strings.ReplaceAll(q.Expr, "$namespace", namespace), q.Instant, panel.MaxDataPoints})
			}
		}
	}
	return queries, nil
}

// A Range is the period that a dashboard shows.
type Range struct {
	Length time.Duration
	// Step is Grafana's choice for a panel that is 900 pixels wide, and has no [Query.MaxPoints].
	Step time.Duration
}

// StepOf returns the step that Grafana chooses for a query.
func (r Range) StepOf(q Query) time.Duration {
	if q.MaxPoints == 0 {
		return r.Step
	}
	return max(scrapeInterval, roundInterval(r.Length/time.Duration(q.MaxPoints)))
}

// roundInterval returns the nearest of Grafana's intervals, up to an hour.
func roundInterval(exact time.Duration) time.Duration {
	const s, m = time.Second, time.Minute
	intervals := []time.Duration{10 * s, 15 * s, 20 * s, 30 * s, m, 2 * m, 5 * m, 10 * m, 15 * m, 20 * m, 30 * m, time.Hour}
	return slices.MinFunc(intervals, func(a, b time.Duration) int { return cmp.Compare((a - exact).Abs(), (b - exact).Abs()) })
}

// Request returns the route below /api/v1/ and the parameters with which Grafana sends q.
func (r Range) Request(q Query, now time.Time) (route string, params url.Values) {
	step := r.StepOf(q)
	// Grafana's minimum is four slots. The stores need two samples of the network, which is read once a minute.
	rateInterval := fmt.Sprintf("%.0fs", (max(step, 2*time.Minute) + scrapeInterval).Seconds())
	params = url.Values{"query": {strings.ReplaceAll(q.Expr, "$__rate_interval", rateInterval)}}
	if q.Instant {
		params.Set("time", fmt.Sprint(now.Unix()))
		return "query", params
	}
	end := now.Truncate(step)
	params.Set("start", fmt.Sprint(end.Add(-r.Length).Unix()))
	params.Set("end", fmt.Sprint(end.Unix()))
	params.Set("step", fmt.Sprint(step.Seconds()))
	return "query_range", params
}

// A SendFunc sends a result of [Range.Request], and returns the body of a successful response.
type SendFunc func(ctx context.Context, route string, params url.Values) ([]byte, error)

// Load sends all queries, and returns the responses in order.
func (r Range) Load(ctx context.Context, queries []Query, now time.Time, send SendFunc) ([][]byte, error) {
	responses := make([][]byte, len(queries))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(Concurrency)
	for i, q := range queries {
		g.Go(func() (err error) {
			route, params := r.Request(q, now)
			responses[i], err = send(ctx, route, params)
			if err != nil {
				return fmt.Errorf("%s: %w", params.Get("query"), err)
			}
			return nil
		})
	}
	return responses, g.Wait()
}
