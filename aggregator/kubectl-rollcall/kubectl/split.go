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

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// trafficSplits are the values of --by.
var trafficSplits = []string{apiv1.ByEndpoint, apiv1.ByStatus, apiv1.ByPod, apiv1.ByRevision}

// A split is a report of the last values of a workload's charts.
type split struct {
	Charts []apiv1.TrafficChart `json:"charts"`
	// Items has the values by the name of the part, and by [apiv1.TrafficChart.Figure].
	Items    map[string]map[string]*float64 `json:"items"`
	Warnings []string                       `json:"warnings,omitempty"`
	verdict

	notes []string
}

// readSplit evaluates the charts of a report's only workload.
func readSplit(ctx context.Context, c *client.Client, of *workloads, by string) (*split, error) {
	r := &split{Items: map[string]map[string]*float64{}, verdict: of.verdict}
	for _, w := range of.Items {
		r.notes = w.TrafficNotes
		r.Charts = slices.DeleteFunc(slices.Clone(w.TrafficCharts), func(chart apiv1.TrafficChart) bool { return chart.By != by })
	}
	if len(r.Charts) == 0 {
		reason := "no known metric has the workload's requests by " + by
		return nil, errors.New(strings.Join(slices.Concat([]string{reason}, of.TrafficWarnings, r.notes), ". "))
	}
	for _, chart := range r.Charts {
		result, warnings, err := c.Query(ctx, chart.Query, of.period.end)
		if err != nil {
			return nil, err
		}
		if text := joinWarnings(warnings); text != "" && !slices.Contains(r.Warnings, text) {
			r.Warnings = append(r.Warnings, text)
			r.Complete = false
		}
		for _, s := range result {
			r.add(s.Labels, chart.Figure, s.Value)
		}
	}
	// Some libraries create a series for each status in advance.
	maps.DeleteFunc(r.Items, func(_ string, figures map[string]*float64) bool {
		rate := figures[apiv1.RateFigure]
		return rate != nil && *rate == 0
	})
	return r, nil
}

func (r *split) add(series map[string]string, figure string, value float64) {
	if math.IsNaN(value) || math.IsInf(value, 0) {
		return
	}
	var values []string
	for _, label := range slices.Sorted(maps.Keys(series)) {
		values = append(values, series[label])
	}
	name := cmp.Or(strings.Join(slices.Compact(values), " "), "<none>")
	if r.Items[name] == nil {
		r.Items[name] = map[string]*float64{}
	}
	r.Items[name][figure] = &value
}

func (r *split) tables() []table {
	first := r.Charts[0]
	t := table{columns: []column{{title: strings.ToUpper(first.By)}}}
	t.title = fmt.Sprintf("Requests in the last %d minutes of the period, from %s:", first.Window/60, r.origins())
	for _, chart := range r.Charts {
		title := strings.ToUpper(chart.Figure)
		if chart.Figure == apiv1.RateFigure {
			title = "REQUESTS/S"
		}
		t.columns = append(t.columns, column{title: title})
	}
	t.rows = r.rows(formatFigure)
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

func (r *split) records() [][]string {
	header := []string{r.Charts[0].By}
	for _, chart := range r.Charts {
		header = append(header, chart.Figure)
	}
	rows := r.rows(func(_ apiv1.TrafficChart, v *float64) string { return decimal(v) })
	if i := slices.IndexFunc(r.Charts, func(chart apiv1.TrafficChart) bool { return chart.Figure == apiv1.P95Figure }); i >= 0 {
		header = append(header, "p95_bound")
		for j, row := range rows {
			rows[j] = append(row, boundOf(r.Charts[i], r.Items[row[0]][apiv1.P95Figure]))
		}
	}
	return append([][]string{header}, rows...)
}

func (r *split) rows(format func(apiv1.TrafficChart, *float64) string) (all [][]string) {
	for _, name := range slices.Sorted(maps.Keys(r.Items)) {
		row := []string{name}
		for _, chart := range r.Charts {
			row = append(row, format(chart, r.Items[name][chart.Figure]))
		}
		all = append(all, row)
	}
	return all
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
