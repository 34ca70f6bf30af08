package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// trafficSplits are the values of --by.
var trafficSplits = []string{apiv1.ByEndpoint, apiv1.ByStatus, apiv1.ByPod, apiv1.ByRevision}

// splitValues has values by the name of the part, and by [apiv1.TrafficChart.Figure].
type splitValues map[string]map[string]*float64

// A split is a report of the last values of a workload's charts.
type split struct {
	Charts []apiv1.TrafficChart `json:"charts"`
	Items  splitValues          `json:"items"`
	// Before is nil if no earlier values are known.
	Before   *splitReading `json:"before,omitempty"`
	Warnings []string      `json:"warnings,omitempty"`
	verdict

	notes []string
	now   time.Time
}

func chartsBy(w client.Workload, by string) []apiv1.TrafficChart {
	return slices.DeleteFunc(slices.Clone(w.TrafficCharts), func(chart apiv1.TrafficChart) bool { return chart.By != by })
}

// readSplit evaluates the charts of a report's only workload.
func readSplit(ctx context.Context, c *client.Client, of *workloads, by string) (_ *split, err error) {
	r := &split{verdict: of.verdict, now: of.now}
	for _, w := range of.Items {
		r.notes = w.TrafficNotes
		r.Charts = chartsBy(w, by)
	}
	if len(r.Charts) == 0 {
		reason := "no known metric has the workload's requests by " + by
		return nil, errors.New(strings.Join(slices.Concat([]string{reason}, of.TrafficWarnings, r.notes), ". "))
	}
	r.Items, err = r.evaluate(ctx, c, r.Charts, of.period.end)
	return r, err
}

// evaluate returns the values of charts at a time, which is zero for now. It adds their warnings to the report.
func (r *split) evaluate(ctx context.Context, c *client.Client, charts []apiv1.TrafficChart, at time.Time) (splitValues, error) {
	values := splitValues{}
	for _, chart := range charts {
		result, warnings, err := c.Query(ctx, chart.Query, at)
		if err != nil {
			return nil, err
		}
		if text := joinWarnings(warnings); text != "" && !slices.Contains(r.Warnings, text) {
			r.Warnings = append(r.Warnings, text)
			r.Complete = false
		}
		for _, s := range result {
			values.add(s.Labels, chart.Figure, s.Value)
		}
	}
	// Some libraries create a series for each status in advance.
	maps.DeleteFunc(values, func(_ string, figures map[string]*float64) bool {
		rate := figures[apiv1.RateFigure]
		return rate != nil && *rate == 0
	})
	return values, nil
}

func (all splitValues) add(series map[string]string, figure string, value float64) {
	if math.IsNaN(value) || math.IsInf(value, 0) {
		return
	}
	var values []string
	for _, label := range slices.Sorted(maps.Keys(series)) {
		values = append(values, series[label])
	}
	name := cmp.Or(strings.Join(slices.Compact(values), " "), "<none>")
	if all[name] == nil {
		all[name] = map[string]*float64{}
	}
	all[name][figure] = &value
}

func (r *split) tables() []table {
	first := r.Charts[0]
	t := table{columns: []column{{title: strings.ToUpper(first.By)}}}
	t.title = fmt.Sprintf("Requests in the last %d minutes of the period, from %s:", first.Window/60, r.origins())
	if r.Before != nil {
		t.title = strings.TrimSuffix(t.title, ":") + ". " + r.Before.describe(r.now)
	}
	for _, chart := range r.Charts {
		title := strings.ToUpper(chart.Figure)
		if chart.Figure == apiv1.RateFigure {
			title = "REQUESTS/S"
		}
		t.columns = append(t.columns, column{title: title}, column{title: "BEFORE", rank: when(r.Before != nil, withHeader)})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Items)) {
		row := []string{name}
		for _, chart := range r.Charts {
			row = append(row, formatFigure(chart, r.Items[name][chart.Figure]), formatFigure(r.Before.figure(name, chart.Figure)))
		}
		t.rows = append(t.rows, row)
	}
	return []table{t}
}

// origins names the metric of the first chart, and the metrics of the charts that are measured elsewhere.
func (r *split) origins() string {
	text := r.Charts[0].Metric
	for _, chart := range r.Charts {
		if chart.Source != r.Charts[0].Source {
			text += ", with " + chart.Figure + " from " + chart.Metric
		}
	}
	return text
}

func formatFigure(chart apiv1.TrafficChart, v *float64) string {
	switch chart.Figure {
	case apiv1.RateFigure:
		return figure(v, perSecond)
	case apiv1.ErrorsFigure:
		return figure(v, apiv1.FormatRatio)
	}
	return boundOf(chart, v) + figure(v, apiv1.FormatSeconds)
}

// boundOf is like [apiv1.Traffic.P95Bound], for a value of a chart.
func boundOf(chart apiv1.TrafficChart, v *float64) string {
	switch {
	case v == nil:
		return ""
	case chart.Ceiling > 0 && *v >= chart.Ceiling:
		return ">"
	case chart.Floor > 0 && *v <= chart.Floor:
		return "<"
	}
	return ""
}

// records has the columns of the current values, and then the same for the earlier ones.
func (r *split) records() [][]string {
	var figures []string
	for _, chart := range r.Charts {
		figures = append(figures, chart.Figure)
	}
	if slices.Contains(figures, apiv1.P95Figure) {
		figures = append(figures, "p95_bound")
	}
	header := append([]string{r.Charts[0].By}, figures...)
	for _, figure := range figures {
		header = append(header, figure+"_before")
	}
	rows := [][]string{header}
	current := &splitReading{Charts: r.Charts, Items: r.Items}
	for _, name := range slices.Sorted(maps.Keys(r.Items)) {
		rows = append(rows, slices.Concat([]string{name}, r.fields(current, name), r.fields(r.Before, name)))
	}
	return rows
}

// fields returns the values of a part at one time, and the bound of its percentile.
func (r *split) fields(at *splitReading, name string) []string {
	var values, bounds []string
	for _, chart := range r.Charts {
		own, value := at.figure(name, chart.Figure)
		values = append(values, decimal(value))
		if chart.Figure == apiv1.P95Figure {
			bounds = append(bounds, boundOf(own, value))
		}
	}
	return append(values, bounds...)
}

func (r *split) remarks() (lines []string) {
	if len(r.Items) == 0 {
		lines = append(lines, "No requests were counted at the end of the period; choose another with --at.")
	}
	for _, warning := range r.Warnings {
		lines = append(lines, "Some requests may be missing: "+warning+".")
	}
	return append(lines, r.notes...)
}
