package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

// seriesPerWrite keeps a write request with half an hour of samples near writeSize.
const seriesPerWrite = 2000

// A rulerInput has the series that rules read, with constant values.
type rulerInput struct {
	exposition []byte // in the text format
	past       []pastSeries
}

// A pastSeries is a series that a rule reads over a range.
type pastSeries struct {
	labels []prompb.Label
	value  float64
	window time.Duration // the longest range
}

// A selection is a selector of a rule. Its window is 0 if it has no range.
type selection struct {
	matchers model.Matchers
	window   time.Duration
}

// readRulerInput fetches the metrics that rules read, with the values that they now have in an aggregator without rules.
func readRulerInput(ctx context.Context, aggregator *pod, groups []promtest.Group) (*rulerInput, error) {
	selections, err := selectionsOf(groups)
	if err != nil {
		return nil, err
	}
	input := &rulerInput{}
	for metric, selected := range selections {
		lines, err := federate(ctx, aggregator, metric)
		if err != nil {
			return nil, err
		}
		for _, line := range lines {
			if err := input.add(line, selected); err != nil {
				return nil, fmt.Errorf("%s: %w", line, err)
			}
		}
	}
	return input, nil
}

// add adds a line of the text format, given the selections of its metric.
func (in *rulerInput) add(line string, selected []selection) error {
	in.exposition = append(in.exposition, line+"\n"...)
	last := strings.LastIndexByte(line, ' ')
	set, err := parser.NewParser(parser.Options{}).ParseMetric(line[:last])
	if err != nil {
		return err
	}
	var series pastSeries
	for _, s := range selected {
		if s.window > series.window && s.matchers.MatchSeries(set) {
			series.window = s.window
		}
	}
	if series.window == 0 {
		return nil
	}
	series.labels = prompb.FromLabels(set.WithoutEmpty(), nil)
	series.value, err = strconv.ParseFloat(line[last+1:], 64)
	in.past = append(in.past, series)
	return err
}

// writePast fills the windows in a Prometheus by remote write, oldest samples first.
func (in *rulerInput) writePast(ctx context.Context, server *pod) error {
	writer := &copier{client: &http.Client{}}
	now := time.Now()
	for age := retention; age > 0; age -= copyWindow {
		for part := range slices.Chunk(in.samples(now, age), seriesPerWrite) {
			request, err := (&prompb.WriteRequest{Timeseries: part}).Marshal()
			if err != nil {
				return err
			}
			if _, err := writer.post(ctx, "http://"+hostPort(server.addr, apiPort)+"/api/v1/write", s2.EncodeSnappy(nil, request)); err != nil {
				return err
			}
		}
	}
	return nil
}

// samples returns those of the copyWindow that began maxAge before now.
func (in *rulerInput) samples(now time.Time, maxAge time.Duration) (all []prompb.TimeSeries) {
	for _, s := range in.past {
		series := prompb.TimeSeries{Labels: s.labels}
		for age := min(maxAge, s.window); age > maxAge-copyWindow; age -= stateInterval {
			series.Samples = append(series.Samples, prompb.Sample{Timestamp: now.Add(-age).UnixMilli(), Value: s.value})
		}
		if len(series.Samples) > 0 {
			all = append(all, series)
		}
	}
	return all
}

// selectionsOf returns the selections of rules, by metric.
func selectionsOf(groups []promtest.Group) (map[string][]selection, error) {
	selections := map[string][]selection{}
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
						selections[metric] = append(selections[metric], selection{selector.LabelMatchers, window})
					}
				}
				return nil
			})
		}
	}
	return selections, nil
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
