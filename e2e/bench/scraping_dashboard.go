package main

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/e2e/harness/panels"
)

const (
	// redLoads is how often the dashboard is loaded for each range.
	redLoads = 3
	// roundingTolerance is the relative difference that the order of additions may cause.
	roundingTolerance = 1e-9
)

// smallPod has 36 series, because a day of large pods on all nodes would take too long to write.
var smallPod = shape{handlers: 2}

// redQueries show the rate, the errors and the duration of requests. $unique is as in [dayQueries].
var redQueries = []string{
	`sum by (code) (rate(http_requests_total{job!="$unique"}[5m]))`,
	`sum by (service) (rate(http_requests_total{job!="$unique"}[5m]))`,
	`sum by (service) (rate(http_requests_total{job!="$unique",code=~"5.."}[5m])) / sum by (service) (rate(http_requests_total{job!="$unique"}[5m]))`,
	`histogram_quantile(0.5, sum by (le) (rate(http_request_duration_seconds_bucket{job!="$unique"}[5m])))`,
	`histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket{job!="$unique"}[5m])))`,
	`histogram_quantile(0.95, sum by (service, le) (rate(http_request_duration_seconds_bucket{job!="$unique"}[5m])))`,
}

// redFlags make an aggregator serve scraped series. It must find no targets, because the addresses of the
// stand-in's pods are made up.
var redFlags = []string{"--scrape", "--scrape-annotations=false", "--scrape-control-plane=false", "--watch-pods"}

// A redSide is Rollcall or Prometheus.
type redSide struct {
	url     string
	central *pod
	agents  []*pod
}

// A redCost is the sum over some loads of the dashboard.
type redCost struct{ central, agents, wall time.Duration }

// measureScrapingDashboard loads a dashboard of scraped series from Rollcall and from Prometheus.
func (b *bench) measureScrapingDashboard(ctx context.Context) error {
	s := size{nodes: b.dashboardNodes, pods: 30, realAgents: b.dashboardNodes, podLifetime: longPodLifetime}
	return b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		h := newScrapeHistory(smallPod, b.scrapingPods)
		server, err := c.storeHistory(ctx, h)
		if err != nil {
			return err
		}
		ours, err := c.startRedSide(ctx)
		if err != nil {
			return err
		}
		theirs := redSide{url: server.url, central: server.pod}
		// Without compression, because only one of the programs would spend CPU time on it.
		client := &http.Client{Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: panels.Concurrency}}
		defer client.CloseIdleConnections()
		end := time.Unix(h.To-scrapeSeconds, 0)
		if err := ours.awaitNodes(ctx, client, c.nodes*h.pods, end); err != nil {
			return err
		}
		var rows [][]string
		for _, r := range []panels.Range{{Length: time.Hour, Step: resolution}, {Length: retention, Step: 2 * time.Minute}} {
			name := fmt.Sprintf("%.0f h", r.Length.Hours())
			b.log.Info("measuring", "range", name)
			our, their, err := compareRed(ctx, client, ours, theirs, r, end)
			if err != nil {
				return err
			}
			ms := func(sum time.Duration) float64 { return 1000 * sum.Seconds() / redLoads }
			rows = append(rows,
				ratioRow(name+": central CPU, ms", ms(their.central), ms(our.central)),
				ratioRow(name+": CPU with all agents, ms", ms(their.central), ms(our.central+our.agents)),
				ratioRow(name+": wall time, ms", ms(their.wall), ms(our.wall)),
			)
		}
		b.report.addTable([]string{fmt.Sprintf("%d nodes with %d scraped pods", c.nodes, h.pods), "Prometheus", "Rollcall", "ratio"}, rows)
		return nil
	})
}

// startRedSide starts an aggregator, and a real agent on each node.
func (c *cluster) startRedSide(ctx context.Context) (redSide, error) {
	c.log.Info("starting the agents")
	aggregator, err := c.startAggregator(ctx, "aggregator", slices.Concat(redFlags, patientFlags)...)
	if err != nil {
		return redSide{}, err
	}
	side := redSide{url: strictURL(aggregator), central: aggregator}
	for i := range c.nodes {
		agent, err := c.startScrapingAgent(ctx, i, "--metric-duration", pastRetention.String())
		if err != nil {
			return redSide{}, err
		}
		side.agents = append(side.agents, agent)
	}
	return side, nil
}

// awaitNodes waits until a query finds all pods at a time.
func (s redSide) awaitNodes(ctx context.Context, client *http.Client, pods int, at time.Time) error {
	query := fmt.Sprintf(`count(%s{code="200",handler=~".*-0"}) == %d`, requestsMetric, pods)
	return s.central.await(ctx, func(ctx context.Context) error {
		body, err := postForm(ctx, client, s.url+"/api/v1/query", url.Values{"query": {query}, "time": {fmt.Sprint(at.Unix())}})
		if err != nil {
			return err
		}
		matrix, err := parseMatrix(body)
		if err != nil || len(matrix) == 0 {
			return fmt.Errorf("%s returned %.500s", query, body)
		}
		return nil
	})
}

// compareRed loads the dashboard from both sides in turn, and checks that the results are equal.
func compareRed(ctx context.Context, client *http.Client, ours, theirs redSide, r panels.Range, end time.Time) (our, their redCost, _ error) {
	for n := range redLoads {
		var queries []panels.Query
		for i, expr := range redQueries {
			queries = append(queries, panels.Query{Expr: strings.ReplaceAll(expr, "$unique", fmt.Sprintf("none-%v-%d-%d", r.Length, n, i))})
		}
		ourResponses, err := ours.load(ctx, client, r, queries, end, &our)
		if err != nil {
			return our, their, err
		}
		theirResponses, err := theirs.load(ctx, client, r, queries, end, &their)
		if err != nil {
			return our, their, err
		}
		for i, q := range queries {
			if err := checkEquality(ourResponses[i], theirResponses[i]); err != nil {
				return our, their, fmt.Errorf("%s over %v: %w", q.Expr, r.Length, err)
			}
		}
	}
	return our, their, nil
}

// load sends the queries, and adds their cost to sum. It does not use container.Measure, which would
// take much of a core to poll the memory of all agents.
func (s redSide) load(ctx context.Context, client *http.Client, r panels.Range, queries []panels.Query, end time.Time, sum *redCost) ([][]byte, error) {
	before, err := s.costSoFar()
	if err != nil {
		return nil, err
	}
	began := time.Now()
	responses, err := r.Load(ctx, queries, end, func(ctx context.Context, route string, params url.Values) ([]byte, error) {
		return postForm(ctx, client, s.url+"/api/v1/"+route, params)
	})
	if err != nil {
		return nil, err
	}
	sum.wall += time.Since(began)
	after, err := s.costSoFar()
	sum.central += after.central - before.central
	sum.agents += after.agents - before.agents
	return responses, err
}

// costSoFar returns the CPU times since the programs started.
func (s redSide) costSoFar() (cost redCost, err error) {
	for _, agent := range s.agents {
		cpu, err := agent.CPU()
		if err != nil {
			return cost, err
		}
		cost.agents += cpu
	}
	cost.central, err = s.central.CPU()
	return cost, err
}

// checkEquality returns an error unless two responses have data, and the same series with the same points.
func checkEquality(ourResponse, theirResponse []byte) error {
	ours, err := parseMatrix(ourResponse)
	if err != nil {
		return err
	}
	theirs, err := parseMatrix(theirResponse)
	if err != nil {
		return err
	}
	if len(ours) == 0 || len(ours) != len(theirs) {
		return fmt.Errorf("got %d series, and %d from Prometheus", len(ours), len(theirs))
	}
	sort.Sort(ours)
	sort.Sort(theirs)
	for i, series := range ours {
		if err := checkSeries(series, theirs[i]); err != nil {
			return err
		}
	}
	return nil
}

// checkSeries returns an error that describes the first difference between two series, if there is one.
func checkSeries(ours, theirs *model.SampleStream) error {
	if !ours.Metric.Equal(theirs.Metric) || len(ours.Values) != len(theirs.Values) {
		return fmt.Errorf("got %s with %d points, and from Prometheus %s with %d", ours.Metric, len(ours.Values), theirs.Metric, len(theirs.Values))
	}
	for i, got := range ours.Values {
		want := theirs.Values[i]
		near := math.Abs(float64(got.Value-want.Value)) <= roundingTolerance*math.Abs(float64(want.Value))
		if got.Timestamp != want.Timestamp || !near {
			return fmt.Errorf("%s has the point %s, and in Prometheus %s", ours.Metric, got, want)
		}
	}
	return nil
}
