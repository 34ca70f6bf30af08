package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/e2e/harness/panels"
)

const (
	// dayRange is a day, less the time for which the oldest samples must outlast the measurement.
	dayRange = retention - 15*time.Minute
	// repeats is how often each query is sent.
	repeats = 20
)

// dayQueries are graphs of the fleet dashboard. $unique is a value that no label has. It differs
// in each request, so that no result comes from the cache.
var dayQueries = []struct{ name, expr string }{
	{"CPU by namespace", `sum by (namespace) (rate(container_cpu_usage_seconds_total{container!="",container!="$unique"}[$__rate_interval]))`},
	{"memory by namespace", `sum by (namespace) (container_memory_working_set_bytes{container!="",container!="$unique"})`},
	{"top 10 nodes by CPU", `topk(10, sum by (node) (rate(node_cpu_usage_seconds_total{node!="$unique"}[$__rate_interval])))`},
}

// A side is one of two clusters that are measured together. All of its agents are real.
type side struct {
	*cluster
	aggregator *pod
	agents     []*pod
}

// withSides starts two clusters at the same time, and calls use once all of their copies are
// complete.
func (b *bench) withSides(ctx context.Context, sizes [2]size, use func(context.Context, [2]*side) error) error {
	return b.withCluster(ctx, sizes[0], func(ctx context.Context, first *cluster) error {
		return b.withCluster(ctx, sizes[1], func(ctx context.Context, second *cluster) error {
			sides := [2]*side{{cluster: first}, {cluster: second}}
			if err := onBoth(sides, func(_ int, s *side) error { return s.prepare(ctx) }); err != nil {
				return err
			}
			return use(ctx, sides)
		})
	})
}

// onBoth calls f for both sides at the same time.
func onBoth(sides [2]*side, f func(int, *side) error) error {
	var g errgroup.Group
	for i, s := range sides {
		g.Go(func() error { return f(i, s) })
	}
	return g.Wait()
}

func (s *side) prepare(ctx context.Context) (err error) {
	s.aggregator, err = s.startAggregator(ctx, "aggregator", patientFlags...)
	if err != nil {
		return err
	}
	s.agents, err = s.startAgents(ctx)
	if err != nil {
		return err
	}
	return s.awaitCopies(ctx, s.aggregator)
}

// measureDeparted compares the aggregator's CPU time for the same samples, on nodes that lived all
// day and on nodes that lived four hours each.
func (b *bench) measureDeparted(ctx context.Context) error {
	steady := size{nodes: 10, pods: 30, realAgents: 10, copies: manifestCopies, lifetime: retention, historyEnd: time.Now().Truncate(2 * time.Minute)}
	brief := steady
	brief.lifetime = 4 * time.Hour
	end := steady.historyEnd.Add(-2 * time.Minute)
	return b.withSides(ctx, [2]size{steady, brief}, func(ctx context.Context, sides [2]*side) error {
		client := &http.Client{Transport: &http.Transport{DisableCompression: true}}
		defer client.CloseIdleConnections()
		var rows [][]string
		for _, q := range dayQueries {
			b.log.Info("measuring", "query", q.name)
			var cpu [2]float64 // ms per request
			var last [2][]byte
			for n := range repeats {
				route, params := panels.Range{Length: dayRange, Step: 2 * time.Minute}.Request(panels.Query{Expr: strings.ReplaceAll(q.expr, "$unique", fmt.Sprint("none-", n))}, end)
				for i, s := range sides {
					usage, err := container.Measure(func() (err error) {
						last[i], err = postForm(ctx, client, strictURL(s.aggregator)+"/api/v1/"+route, params)
						return err
					}, s.aggregator.Container)
					if err != nil {
						return fmt.Errorf("%s: %w", q.name, err)
					}
					cpu[i] += usage[s.aggregator.Container].Milliseconds() / repeats
				}
			}
			if err := checkAgreement(last[0], last[1]); err != nil {
				return fmt.Errorf("%s: departed nodes: %w", q.name, err)
			}
			rows = append(rows, ratioRow(q.name, cpu[0], cpu[1]))
		}
		b.report.addTable([]string{"aggregator's CPU for a day, ms", "10 nodes of 24 h", "60 nodes of 4 h", "ratio"}, rows)
		return checkSamples(ctx, client, sides, end)
	})
}

// checkSamples returns an error unless both aggregators count the same samples of pods in the day
// before end. A kubelet's repeated measurement counts once, unless a new pod begins with it. So
// each departed pod may add one sample.
func checkSamples(ctx context.Context, client *http.Client, sides [2]*side, end time.Time) error {
	expr := fmt.Sprintf(`sum(count_over_time(container_memory_working_set_bytes{pod!="",container=""}[%v]))`, model.Duration(dayRange))
	var counts [2]int
	for i, s := range sides {
		body, err := postForm(ctx, client, strictURL(s.aggregator)+"/api/v1/query", url.Values{"query": {expr}, "time": {fmt.Sprint(end.Unix())}})
		if err != nil {
			return err
		}
		var parsed struct{ Data struct{ Result model.Vector } }
		if err := json.Unmarshal(body, &parsed); err != nil || len(parsed.Data.Result) != 1 {
			return fmt.Errorf("no count of samples in %.500s", body)
		}
		counts[i] = int(parsed.Data.Result[0].Value)
	}
	brief := sides[1]
	brief.log.Info("counted the samples of pods", "steady", counts[0], "brief", counts[1])
	if more := counts[1] - counts[0]; more < 0 || more > brief.nodes*brief.pods*(brief.generations()-1) {
		return fmt.Errorf("steady nodes have %d samples of pods, but short-lived nodes have %d", counts[0], counts[1])
	}
	return nil
}
