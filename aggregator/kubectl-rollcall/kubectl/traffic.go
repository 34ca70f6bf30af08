package kubectl

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// trafficTable returns an empty table for [trafficRow].
func trafficTable(subject string) table {
	return table{needsHeader: true, columns: []column{{title: subject}, {title: "REQUESTS/S"}, {title: "ERRORS"}, {title: "P95"}, {title: "MEAN", rank: 1}}}
}

func trafficRow(name string, t *apiv1.Traffic) []string {
	return []string{name, perSecond(t.PerSecond), figure(t.ErrorRatio, apiv1.FormatRatio), t.P95Bound + figure(t.P95, apiv1.FormatSeconds), figure(t.Mean, apiv1.FormatSeconds)}
}

// workloadTraffic returns the table of the workloads that report requests.
func workloadTraffic(all []client.Workload) table {
	t := trafficTable("WORKLOAD")
	hasProxies := slices.ContainsFunc(all, func(w client.Workload) bool { return w.Traffic != nil && measuredAt(w.Traffic) != apiv1.Application })
	if hasProxies {
		t.columns = append(t.columns, column{title: "MEASURED AT"})
	}
	for _, w := range all {
		if w.Traffic == nil {
			continue
		}
		t.title = "Requests at the end of the period:"
		row := trafficRow(reference(state.Kind(w.Kind), w.Name), w.Traffic)
		if hasProxies {
			row = append(row, measuredAt(w.Traffic))
		}
		t.rows = append(t.rows, row)
	}
	return t
}

// measuredAt returns where the requests were counted, and the places of the figures that were measured elsewhere.
func measuredAt(t *apiv1.Traffic) string {
	text := cmp.Or(t.Source, apiv1.Application)
	if t.ErrorsSource != "" && t.ErrorsSource != t.Source {
		text += "; errors: " + t.ErrorsSource
	}
	if t.LatencySource != "" && t.LatencySource != t.Source {
		text += "; latency: " + t.LatencySource
	}
	return text
}

// revisionTraffic returns the table of the revisions that report requests.
func revisionTraffic(w client.Workload) table {
	t := trafficTable("REVISION")
	t.columns = append(t.columns, column{title: "CPU/REQUEST"})
	for _, v := range w.Revisions {
		if v.Traffic != nil {
			t.title = "Requests in the last hour of each revision, from " + v.Traffic.Metric + ":"
			t.rows = append(t.rows, append(trafficRow(revisionName(v), v.Traffic), figure(v.Traffic.CPUPerRequest, apiv1.FormatSeconds)))
		}
	}
	if len(t.rows) == 0 {
		return workloadTraffic([]client.Workload{w})
	}
	return t
}

// figure formats a value as one word, or as "-" if it is unknown.
func figure(v *float64, format func(float64) string) string {
	if v == nil {
		return "-"
	}
	return strings.ReplaceAll(format(*v), " ", "")
}

func perSecond(rate float64) string {
	if rate < 1 {
		return fmt.Sprintf("%.3f", rate)
	}
	return fmt.Sprintf("%.1f", rate)
}

// decimal formats a value for CSV.
func decimal(v *float64) string {
	if v == nil {
		return ""
	}
	return strconv.FormatFloat(*v, 'g', 6, 64)
}
