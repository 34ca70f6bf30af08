package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// A queryReport is the result of a PromQL query. Its JSON has the format of Prometheus' API.
type queryReport struct {
	*client.PromQLResult

	series []client.PromQLSeries
	// start and end are the first and the last step, in Unix seconds. They and step are 0 for an instant query.
	start, end int64
	step       time.Duration
	now        time.Time
}

func (r *queryReport) isComplete() bool { return len(r.Warnings) == 0 }

func (r *queryReport) remarks() (lines []string) {
	switch {
	case len(r.series) > 0:
	case r.isComplete():
		lines = append(lines, "The result is empty.")
	default:
		lines = append(lines, "The result is empty, but may lack series.")
	}
	for _, warning := range r.Warnings {
		lines = append(lines, "Warning: "+sentence(strings.TrimPrefix(warning, "PromQL warning: ")))
	}
	for _, info := range r.Infos {
		lines = append(lines, "Note: "+sentence(strings.TrimPrefix(info, "PromQL info: ")))
	}
	return lines
}

// labelNames returns the names of all labels of the series, sorted. The name of the metric comes first.
func (r *queryReport) labelNames() []string {
	found := map[string]bool{}
	for _, s := range r.series {
		for name := range s.Labels {
			found[name] = true
		}
	}
	names := slices.Sorted(maps.Keys(found))
	if i := slices.Index(names, model.MetricNameLabel); i > 0 {
		names = slices.Insert(slices.Delete(names, i, i+1), 0, model.MetricNameLabel)
	}
	return names
}

// isShared reports whether a label has one value in all of several series. It then needs no column.
func (r *queryReport) isShared(label string) bool {
	differs := func(s client.PromQLSeries) bool { return s.Labels[label] != r.series[0].Labels[label] }
	return len(r.series) > 1 && !slices.ContainsFunc(r.series, differs)
}

func (r *queryReport) tables() []table {
	if len(r.series) == 0 {
		return nil
	}
	var t table
	var shown, shared []string
	for _, name := range r.labelNames() {
		rank := 0
		if r.isShared(name) {
			rank = onlyWide
			shared = append(shared, fmt.Sprintf("%s=%q", name, r.series[0].Labels[name]))
		}
		shown = append(shown, name)
		// The names of labels are case-sensitive. A script needs the same columns however many series there are.
		t.columns = append(t.columns, column{title: name, rank: rank, forScripts: true})
	}
	isMatrix := r.Data.ResultType == "matrix"
	if isMatrix {
		t.columns = append(t.columns, summaryColumns()...)
	} else {
		t.columns = append(t.columns, column{title: "VALUE"})
	}
	for _, s := range r.series {
		var row []string
		for _, name := range shown {
			row = append(row, cmp.Or(s.Labels[name], "-"))
		}
		if isMatrix {
			row = append(row, r.summarize(s.Points)...)
		} else {
			row = append(row, s.Points[0].Value)
		}
		t.rows = append(t.rows, row)
	}
	t.title = r.title(shared)
	return []table{t}
}

// title describes the steps, and the labels that all series share.
func (r *queryReport) title(shared []string) string {
	var parts []string
	if r.step > 0 {
		zone := r.now.Location()
		parts = append(parts, fmt.Sprintf("From %s to %s, in steps of %s.", moment(r.start, zone), moment(r.end, zone), obs.Duration(r.step)))
	}
	if len(shared) > 0 {
		parts = append(parts, "All series have "+strings.Join(shared, ", ")+".")
	}
	return strings.Join(parts, " ")
}

// summaryColumns returns the columns of [queryReport.summarize].
func summaryColumns() []column {
	return []column{{title: "MIN"}, {title: "MEAN"}, {title: "MAX"}, {title: "LAST"}, {title: "LAST AT", rank: withHeader}, {title: "GRAPH", rank: 1}}
}

// summarize returns the cells that describe the points of a series. The statistics ignore NaN, which a ratio has while its
// divisor is 0.
func (r *queryReport) summarize(points []client.PromQLPoint) []string {
	var numbers []float64
	var sum float64
	last := math.NaN()
	for _, p := range points {
		last = numberOf(p)
		if !math.IsNaN(last) {
			numbers = append(numbers, last)
			sum += last
		}
	}
	cells := []string{"NaN", "NaN", "NaN"}
	if len(numbers) > 0 {
		cells = []string{rounded(slices.Min(numbers)), rounded(sum / float64(len(numbers))), rounded(slices.Max(numbers))}
	}
	lastAt := int64(points[len(points)-1].Time)
	return append(cells, rounded(last), clock(lastAt, r.now), r.graph(points))
}

// graph returns a sparkline of the highest value in each part of the period. An instant query has none.
func (r *queryReport) graph(points []client.PromQLPoint) string {
	if r.step == 0 {
		return ""
	}
	steps := (r.end-r.start)/int64(r.step.Seconds()) + 1
	cells := make([]*float64, min(steps, graphCells))
	for _, p := range points {
		step := (int64(p.Time) - r.start) / int64(r.step.Seconds())
		v := numberOf(p)
		isDrawable := !math.IsNaN(v) && !math.IsInf(v, 0)
		if !isDrawable || step < 0 || step >= steps {
			continue
		}
		cell := &cells[step*int64(len(cells))/steps]
		if *cell == nil || v > **cell {
			*cell = &v
		}
	}
	return graph(cells)
}

// numberOf returns the value of a point, or NaN if that is not a number.
func numberOf(p client.PromQLPoint) float64 {
	v, err := p.Float()
	if err != nil {
		return math.NaN()
	}
	return v
}

// rounded formats a number with four significant digits, but keeps all digits of its integer part.
func rounded(v float64) string {
	if size := math.Abs(v); size >= 1000 && size < 1e15 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 4, 64)
}

// records returns a row for each point.
func (r *queryReport) records() [][]string {
	names := r.labelNames()
	rows := [][]string{slices.Concat(names, []string{"time", "value"})}
	for _, s := range r.series {
		labels := make([]string, len(names))
		for i, name := range names {
			labels[i] = s.Labels[name]
		}
		for _, p := range s.Points {
			rows = append(rows, slices.Concat(labels, []string{strconv.FormatFloat(p.Time, 'f', -1, 64), p.Value}))
		}
	}
	return rows
}
