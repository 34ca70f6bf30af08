package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"golang.org/x/sync/errgroup"
)

// panelConcurrency is the number of requests that a browser sends to one host at a time.
const panelConcurrency = 6

// sourcePanels are omitted, because they need the source cadvisor, which is off by default.
var sourcePanels = []string{"CPU throttling", "Disk I/O"}

// A query is a query of a dashboard's panel.
type query struct {
	Expr    string
	Instant bool
}

// readQueries returns the queries of the fleet and namespace dashboards.
func readQueries(namespace string) ([]query, error) {
	var queries []query
	for _, name := range []string{"fleet", "namespace"} {
		text, err := os.ReadFile("manifests/chart/files/grafana/" + name + ".json")
		if err != nil {
			return nil, err
		}
		var dashboard struct {
			Panels []struct {
				Title   string
				Targets []query
			}
		}
		if err := json.Unmarshal(text, &dashboard); err != nil {
			return nil, fmt.Errorf("dashboard %s: %w", name, err)
		}
		for _, panel := range dashboard.Panels {
			if slices.Contains(sourcePanels, panel.Title) {
				continue
			}
			for _, q := range panel.Targets {
				queries = append(queries, query{strings.ReplaceAll(q.Expr, "$namespace", namespace), q.Instant})
			}
		}
	}
	return queries, nil
}

// A timeRange is the period that a dashboard shows.
type timeRange struct {
	length time.Duration
	// step is Grafana's choice for a panel that is 900 pixels wide.
	step time.Duration
}

// request returns the route and the parameters with which Grafana sends q.
func (r timeRange) request(q query, now time.Time) (route string, params url.Values) {
	// Grafana's minimum is four slots. The stores need two samples of the network, which is read once a minute.
	rateInterval := model.Duration(max(r.step, 2*time.Minute) + resolution)
	params = url.Values{"query": {strings.ReplaceAll(q.Expr, "$__rate_interval", rateInterval.String())}}
	if q.Instant {
		params.Set("time", fmt.Sprint(now.Unix()))
		return "query", params
	}
	end := now.Truncate(r.step)
	params.Set("start", fmt.Sprint(end.Add(-r.length).Unix()))
	params.Set("end", fmt.Sprint(end.Unix()))
	params.Set("step", fmt.Sprint(r.step.Seconds()))
	return "query_range", params
}

// load sends all queries to the Prometheus API at base, and returns the responses in order.
func (r timeRange) load(ctx context.Context, client *http.Client, base string, queries []query, now time.Time) ([][]byte, error) {
	responses := make([][]byte, len(queries))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(panelConcurrency)
	for i, q := range queries {
		g.Go(func() (err error) {
			route, params := r.request(q, now)
			if responses[i], err = postForm(ctx, client, base+"/api/v1/"+route, params); err != nil {
				return fmt.Errorf("%s: %w", params.Get("query"), err)
			}
			return nil
		})
	}
	return responses, g.Wait()
}

func postForm(ctx context.Context, client *http.Client, url string, params url.Values) ([]byte, error) {
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	return send(ctx, client, http.MethodPost, url, header, strings.NewReader(params.Encode()))
}

// parseMatrix returns the series of a response. Those of an instant query have no values.
func parseMatrix(response []byte) (model.Matrix, error) {
	var parsed struct{ Data struct{ Result model.Matrix } }
	err := json.Unmarshal(response, &parsed)
	return parsed.Data.Result, err
}

// tolerance is the relative difference that two results may have. VictoriaMetrics computes
// rates differently, and the stores end the series of a replaced pod later.
const tolerance = 0.15

// checkAgreement returns an error unless both responses have data, and their values have about
// the same sum. A peer that lacked samples would look cheaper than it is.
func checkAgreement(ours, theirs []byte) error {
	var sums [2]float64
	for i, response := range [][]byte{ours, theirs} {
		matrix, err := parseMatrix(response)
		if err != nil {
			return err
		}
		if len(matrix) == 0 {
			return fmt.Errorf("no data in %.200s", response)
		}
		for _, series := range matrix {
			for _, v := range series.Values {
				sums[i] += float64(v.Value)
			}
		}
	}
	if !(math.Abs(sums[0]-sums[1]) <= tolerance*math.Abs(sums[0])) { // NaN must fail.
		return fmt.Errorf("the values sum to %g, but to %g in Rollcall", sums[1], sums[0])
	}
	return nil
}
