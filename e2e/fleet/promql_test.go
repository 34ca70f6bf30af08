package main

import (
	"errors"
	"fmt"
	"math"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api"
	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
)

// rollcall is the first aggregator as a Prometheus.
func rollcall(r *running) *promServer {
	return &promServer{r, "http://" + r.aggregators[0].cfg.Listen}
}

// judgeQueries asks an aggregator and Prometheus the same. Both have the same samples with
// the same times, so they have to answer the same.
func judgeQueries(t *testing.T, r *running, p *promServer) {
	// Prometheus may miss a sample on a busy machine: the queries are about a time of
	// which it has all.
	const windows = 13 // seconds: the longest window, with its offset, and the look-back
	var end int64
	r.eventually("Prometheus has all samples of some seconds", func() bool {
		end = time.Now().Unix() - 2
		return slices.Equal(times(p, end, windows+5), times(rollcall(r), end, windows+5))
	})
	// Between seconds, as samples are: before version 3, a sample at the beginning of a
	// window is in it.
	span := url.Values{"start": {fmt.Sprintf("%d.5", end-5)}, "end": {fmt.Sprint(end)}, "step": {"1"}}
	span.Set("lookback_delta", promLookback.String())
	// The queries select only pods that ran the whole time. Prometheus writes no stale markers for
	// scraped samples with timestamps, and before version 3 it extrapolated new counters differently.
	const samples = `(container_cpu_usage_seconds_total{container!=""}[%ds] @ %d.5)`
	var pods []string
	interrupted := interruptedPods(r, end-windows-5, end+1)
	for _, s := range p.ask(fmt.Sprintf(`min by (pod) (count_over_time`+samples+`) >= %d unless max by (pod) (resets`+samples+`) > 0`,
		windows+5, end, windows, windows+5, end)) {
		if !interrupted[s.Metric["pod"]] {
			pods = append(pods, s.Metric["pod"])
		}
	}
	if len(pods) < 3 {
		t.Fatalf("only %d pods were there all the time", len(pods))
	}
	lasting := fmt.Sprintf("pod=~%q", strings.Join(pods, "|"))
	for _, query := range append(aggregations(),
		`sum by (namespace) (rate(container_cpu_usage_seconds_total{container!="",PODS}[5s]))`,
		`sum by (node, namespace, pod) (container_memory_working_set_bytes{container!="",PODS})`,
		`max by (container) (max_over_time(container_memory_rss{container!="",PODS,namespace=~"shop|batch"}[6s]))`,
		`avg without (instance, job, metrics_path, endpoint) (irate(node_cpu_usage_seconds_total[4s]))`,
		`topk(3, sum by (pod) (increase(container_cpu_usage_seconds_total{container!="",PODS}[6s])))`,
		`count by (node) (container_memory_usage_bytes{container!="",PODS}) * on (node) group_left () sum by (node) (node_memory_working_set_bytes)`,
		`quantile by (namespace) (0.9, rate(pod_cpu_usage_seconds_total{PODS}[5s]))`,
		`max_over_time(sum by (namespace) (container_memory_working_set_bytes{container!="",PODS})[4s:1s])`,
		`sum(rate(container_pressure_cpu_waiting_seconds_total{container!="",PODS}[5s] offset 2s)) > 0`,
		`topk(3, sum by (node, pod) (increase(container_cpu_usage_seconds_total{container!="",PODS}[6s])))`,
	) {
		query = strings.ReplaceAll(query, "PODS", lasting)
		want, got := p.between(query, span), rollcall(r).between(query, span)
		if len(want) == 0 || len(got) != len(want) {
			t.Errorf("%s: %d values, Prometheus has %d", query, len(got), len(want))
			continue
		}
		for key, x := range want {
			if y, ok := got[key]; !ok || math.Abs(x-y) > 1e-9*max(1, math.Abs(x)) {
				t.Errorf("%s: %s is %v, %v by Prometheus", query, key, y, x)
				break
			}
		}
	}
}

// interruptedPods returns the pods with a container that its kubelet reported in only some of the
// slots between two times, in Unix seconds.
func interruptedPods(r *running, from, to int64) map[string]bool {
	pods := map[string]bool{}
	for _, n := range r.nodes {
		type container struct{ pod, name string }
		slots, reported := n.kubelet.Truth(from, to).Slots, map[container]int{}
		for _, slot := range slots {
			for _, e := range slot.Entities {
				if _, ok := e.Values["memory"]; ok && e.Container != "" {
					reported[container{e.Pod, e.Container}]++
				}
			}
		}
		for c, count := range reported {
			pods[c.pod] = pods[c.pod] || count < len(slots)
		}
	}
	return pods
}

// aggregations are 210 queries of the forms that dashboards have.
func aggregations() (all []string) {
	for _, operator := range []string{"sum", "avg", "min", "max", "count", "group"} {
		for _, by := range []string{"", "by (namespace)", "by (node)", "by (namespace, pod)", "without (instance, job, metrics_path, endpoint, image)"} {
			for _, of := range []string{
				`container_memory_working_set_bytes{container!="",PODS}`,
				`avg_over_time(container_memory_usage_bytes{container!="",PODS}[5s])`,
				`max_over_time(container_memory_rss{container!="",PODS}[6s])`,
				`rate(container_cpu_usage_seconds_total{container!="",PODS}[5s])`,
				`irate(container_cpu_usage_seconds_total{container!="",PODS}[5s])`,
				`increase(container_cpu_usage_seconds_total{container!="",PODS}[5s])`,
				`node_memory_working_set_bytes`,
			} {
				all = append(all, fmt.Sprintf("%s %s (%s)", operator, by, of))
			}
		}
	}
	return all
}

// judgeFederation has a Prometheus scrape /federate. What it stores, the aggregator has too.
func judgeFederation(t *testing.T, r *running) {
	const name = "node_memory_working_set_bytes"
	p := runPrometheus(t, r, "19092", fmt.Sprintf(`scrape_configs:
- {job_name: federate, metrics_path: /federate, params: {"match[]": [%s]}, honor_labels: true, scrape_interval: 2s, static_configs: [{targets: [%q]}]}
`, name, r.aggregators[0].cfg.Listen))
	var stored, known []promSeries
	r.eventually("both have all nodes", func() bool {
		stored, known = p.ask(name+"[5m]"), rollcall(r).ask(name+"[10m]")
		return len(stored) == len(r.nodes) && len(known) == len(r.nodes)
	})
	for _, s := range stored {
		if !slices.ContainsFunc(known, func(k promSeries) bool {
			return reflect.DeepEqual(k.Metric, s.Metric) && slices.Contains(k.Values, s.last())
		}) {
			t.Errorf("Prometheus has %v, the aggregator %v", s, known)
		}
	}
}

// judgeClient uses each route with Prometheus' own client.
func judgeClient(t *testing.T, r *running) {
	c, err := api.NewClient(api.Config{Address: rollcall(r).url + "/prometheus", Client: client()})
	if err != nil {
		t.Fatal(err)
	}
	const name = "node_cpu_usage_seconds_total"
	prom, ctx, nodes := v1.NewAPI(c), t.Context(), len(r.nodes)
	must := func(route string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", route, err)
		}
	}
	end := time.Now()
	start := end.Add(-time.Minute)
	r.eventually("each route has all nodes", func() bool {
		now, _, _, err := prom.Query(ctx, name, time.Now())
		must("query", err)
		over, _, _, err := prom.QueryRange(ctx, "sum by (node) (rate("+name+"[1m]))", v1.Range{Start: start, End: end, Step: time.Second})
		must("query_range", err)
		series, _, _, err := prom.Series(ctx, []string{name}, start, end)
		must("series", err)
		labels, _, _, err := prom.LabelNames(ctx, []string{name}, start, end)
		must("labels", err)
		values, _, _, err := prom.LabelValues(ctx, "node", []string{name}, start, end)
		must("values", err)
		return len(now.(model.Vector)) == nodes && len(over.(model.Matrix)) == nodes && len(series) == nodes &&
			len(values) == nodes && slices.Contains(labels, "node")
	})
	if about, err := prom.Metadata(ctx, name, ""); err != nil || len(about[name]) != 1 || about[name][0].Type != v1.MetricTypeCounter {
		t.Errorf("metadata: %v, %v", about, err)
	}
	if build, err := prom.Buildinfo(ctx); err != nil || build.Version == "" {
		t.Errorf("buildinfo: %v, %v", build, err)
	}
	_, err = prom.Rules(ctx, nil)
	must("rules", err)
	_, err = prom.Alerts(ctx)
	must("alerts", err)
	_, err = prom.QueryExemplars(ctx, name, start, end)
	must("query_exemplars", err)
	_, _, _, err = prom.Query(ctx, "sum(", end)
	if refused, ok := errors.AsType[*v1.Error](err); !ok || refused.Type != v1.ErrBadData {
		t.Errorf("a query that is none: %v", err)
	}
}

// judgeRemoteRead compares an aggregator with a Prometheus that only reads from it. Remote read
// lacks the samples that PromQL interpolates, and must have all others.
func judgeRemoteRead(t *testing.T, r *running) {
	p := runPrometheus(t, r, "19091", "remote_read:\n- url: "+rollcall(r).url+"/api/v1/read\n  read_recent: true\n")
	samples := fmt.Sprintf(`{__name__=~"(container|pod|node|kube)_.+"}[8s] @ %d.5`, time.Now().Unix()-10) // none come later
	byLabels := func(all []promSeries) map[string][]promValue {
		values := map[string][]promValue{}
		for _, s := range all {
			values[fmt.Sprint(s.Metric)] = s.Values
		}
		return values
	}
	var read map[string][]promValue
	var all []promSeries
	// The series of a Pod object change with it, also for the past.
	r.eventually("no Pod changed during the remote read", func() bool {
		before := byLabels(rollcall(r).ask(samples))
		read, all = byLabels(p.ask(samples)), rollcall(r).ask(samples)
		return reflect.DeepEqual(before, byLabels(all))
	})
	for _, want := range all {
		key := fmt.Sprint(want.Metric)
		got := read[key]
		delete(read, key)
		if interpolated.MatchString(want.Metric["__name__"]) {
			want.Values = slices.DeleteFunc(want.Values, func(v promValue) bool {
				return !slices.ContainsFunc(got, func(g promValue) bool { return g.at == v.at })
			})
		}
		if !slices.Equal(got, want.Values) {
			t.Errorf("%s: remote read has %v, PromQL %v", key, got, want.Values)
		}
	}
	if len(all) < 100 || len(read) > 0 {
		t.Errorf("PromQL has %d series, and lacks %v", len(all), read)
	}
}

// interpolated matches the metrics to which PromQL adds samples between the measurements.
var interpolated = regexp.MustCompile(`_(network|fs|filesystem|ephemeral)_|^node_cpu_seconds_total$`)

// times are when the samples of all containers were measured that are so young at the end,
// in seconds.
func times(p *promServer, end, window int64) []string {
	var all []string
	for _, s := range p.ask(fmt.Sprintf(`container_cpu_usage_seconds_total{container!=""}[%ds] @ %d.5`, window, end)) {
		for _, v := range s.Values {
			all = append(all, fmt.Sprint(s.Metric["node"], s.Metric["pod"], s.Metric["container"], v.at))
		}
	}
	slices.Sort(all)
	return all
}

// between evaluates an expression over a time: a value for each series and step.
func (p *promServer) between(expression string, span url.Values) map[string]float64 {
	p.r.t.Helper()
	all := map[string]float64{}
	span.Set("query", expression)
	for _, s := range p.post("/api/v1/query_range", span) {
		for _, v := range s.Values {
			all[fmt.Sprint(s.Metric, int64(v.at))] = v.x
		}
	}
	return all
}
