package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

// seriesPerWrite keeps a write request with half an hour of samples near writeSize.
const seriesPerWrite = 2000

// maxWindow limits the history that Prometheus gets. A rule with a longer range costs it less than in a real cluster.
const maxWindow = 30 * time.Minute

// startRulers starts two Prometheus servers, of which the second evaluates the rules. Both scrape the series
// that the rules read, with the values that these now have in an aggregator.
func (c *cluster) startRulers(ctx context.Context, aggregator *pod, groups []promtest.Group) ([]*pod, error) {
	windows, err := windowsOf(groups)
	if err != nil {
		return nil, err
	}
	var exposition []byte
	var history []prompb.TimeSeries
	for metric, window := range windows {
		lines, err := federate(ctx, aggregator, metric)
		if err != nil {
			return nil, err
		}
		for _, line := range lines {
			exposition = append(append(exposition, line...), '\n')
			if window > 0 {
				past, err := constantSeries(line, min(window, maxWindow))
				if err != nil {
					return nil, err
				}
				history = append(history, past)
			}
		}
	}
	c.log.Info("starting Prometheus", "metrics", len(windows), "series", bytes.Count(exposition, []byte("\n")))
	target := c.newAddress()
	err = c.serve(target, apiPort, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		w.Write(exposition)
	}))
	if err != nil {
		return nil, err
	}

	rules := filepath.Join(c.dir, "rules.yaml")
	if err := os.WriteFile(rules, promtest.RuleFile(groups), 0o600); err != nil {
		return nil, err
	}
	// The history is older than the first scrape, which may come before it.
	config := fmt.Sprintf(`storage: {tsdb: {out_of_order_time_window: 2h}}
scrape_configs:
- {job_name: all, scrape_interval: %[1]v, scrape_timeout: %[1]v, honor_labels: true, scheme: https, tls_config: {ca_file: %q}, static_configs: [{targets: [%q]}]}
`, stateInterval, c.ca.CA(), hostPort(target, apiPort))
	var servers []*pod
	for i, config := range []string{config, config + fmt.Sprintf("rule_files: [%q]\n", rules)} {
		spec := c.storeSpec(prometheusServer)
		spec.name = fmt.Sprint(spec.name, "-", i+1)
		file := filepath.Join(c.dir, spec.name+".yml")
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			return nil, err
		}
		spec.args = append(c.prometheusFlags(spec, file), "--web.enable-remote-write-receiver")
		server, err := c.startPod(ctx, spec)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(server.await(ctx, spec.readiness.run), writeSeries(ctx, server, history)); err != nil {
			return nil, err
		}
		servers = append(servers, server)
	}
	for _, server := range servers {
		if err := server.await(ctx, func(ctx context.Context) error { return checkScraped(ctx, server, c.nodes*c.pods) }); err != nil {
			return nil, err
		}
	}
	return servers, nil
}

// windowsOf returns the metrics that rules read, each with its longest range.
func windowsOf(groups []promtest.Group) (map[string]time.Duration, error) {
	windows := map[string]time.Duration{}
	for _, g := range groups {
		for _, r := range g.Rules {
			expr, err := parser.NewParser(parser.Options{}).ParseExpr(r.Query)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", r.Name, err)
			}
			parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
				var window time.Duration
				if matrix, ok := node.(*parser.MatrixSelector); ok {
					node, window = matrix.VectorSelector, matrix.Range
				}
				if selector, ok := node.(*parser.VectorSelector); ok {
					for _, metric := range selectedMetrics(selector) {
						windows[metric] = max(windows[metric], window)
					}
				}
				return nil
			})
		}
	}
	return windows, nil
}

// selectedMetrics returns the metrics that a selector reads. The rules use patterns only for metrics about objects.
func selectedMetrics(selector *parser.VectorSelector) (names []string) {
	if selector.Name != "" {
		return []string{selector.Name}
	}
	for _, f := range kubemetrics.Families() {
		if model.Matchers(selector.LabelMatchers).Match(model.NameLabel, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// federate returns the present samples of a metric in the text format, without their timestamps.
func federate(ctx context.Context, aggregator *pod, metric string) (lines []string, _ error) {
	body, err := send(ctx, &http.Client{}, http.MethodGet, "http://"+hostPort(aggregator.addr, apiPort)+"/federate?match[]="+url.QueryEscape(metric), nil, nil)
	for line := range strings.Lines(string(body)) {
		if last := strings.LastIndexByte(line, ' '); last > 0 && line[0] != '#' {
			lines = append(lines, line[:last])
		}
	}
	return lines, err
}

// constantSeries returns the samples that a scrape of a line would have stored during a window until now.
func constantSeries(line string, window time.Duration) (series prompb.TimeSeries, _ error) {
	last := strings.LastIndexByte(line, ' ')
	var value float64
	if _, err := fmt.Sscan(line[last:], &value); err != nil {
		return series, fmt.Errorf("%s: %w", line, err)
	}
	set, err := parser.NewParser(parser.Options{}).ParseMetric(line[:last])
	if err != nil {
		return series, fmt.Errorf("%s: %w", line, err)
	}
	set.Range(func(l labels.Label) {
		if l.Value != "" {
			series.Labels = append(series.Labels, prompb.Label{Name: l.Name, Value: l.Value})
		}
	})
	now := time.Now()
	for t := now.Add(-window); t.Before(now); t = t.Add(stateInterval) {
		series.Samples = append(series.Samples, prompb.Sample{Timestamp: t.UnixMilli(), Value: value})
	}
	return series, nil
}

// writeSeries sends series to a Prometheus by remote write.
func writeSeries(ctx context.Context, server *pod, series []prompb.TimeSeries) error {
	writer := &copier{client: &http.Client{}}
	for part := range slices.Chunk(series, seriesPerWrite) {
		request, err := (&prompb.WriteRequest{Timeseries: part}).Marshal()
		if err == nil {
			_, err = writer.post(ctx, "http://"+hostPort(server.addr, apiPort)+"/api/v1/write", s2.EncodeSnappy(nil, request))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkScraped returns an error unless a Prometheus has more series of each metric of containers than there are pods.
func checkScraped(ctx context.Context, server *pod, pods int) error {
	var conditions []string
	for _, metric := range []string{
		"kube_pod_container_status_restarts_total", "kube_pod_container_resource_limits", "container_memory_working_set_bytes",
		"container_cpu_cfs_throttled_periods_total",
	} {
		conditions = append(conditions, fmt.Sprintf("count(%s) > %d", metric, pods))
	}
	query := strings.Join(conditions, " and ")
	body, err := postForm(ctx, &http.Client{}, "http://"+hostPort(server.addr, apiPort)+"/api/v1/query", url.Values{"query": {query}})
	if err == nil && !bytes.Contains(body, []byte(`"value"`)) {
		err = fmt.Errorf("%s lacks series of containers", server.name)
	}
	return err
}
