package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// gaugeTolerance is the share by which a gauge may lie outside the values that Prometheus saw.
const gaugeTolerance = 0.05

// seriesKey formats labels, without the ones that identify a container in cAdvisor but not in Rollcall.
func seriesKey(metric map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(metric)) {
		if !slices.Contains([]string{"__name__", "id", "name", "image"}, name) {
			pairs = append(pairs, fmt.Sprintf("%s=%q", name, metric[name]))
		}
	}
	return "{" + strings.Join(pairs, ",") + "}"
}

// omitted reports whether agents leave out a series of Prometheus on purpose, as docs/differences.md describes.
func omitted(f labelled.Family, metric map[string]string) bool {
	switch {
	case f.Source != labelled.Cadvisor:
		return false
	case metric["pod"] == "":
		device := metric["device"]
		return metric["id"] != "/" || device == "/dev/shm" || device != "" && !strings.HasPrefix(device, "/dev/")
	}
	sandbox := metric["container"] == "" && metric["image"] != ""
	return sandbox && !strings.HasPrefix(f.Name, "container_network_")
}

// pointsOf returns the samples of a metric from start to end, by series.
func (s *sources) pointsOf(server string, f labelled.Family, metric string, start, end time.Time) map[string][]promPoint {
	s.Helper()
	matchers := `job="kubelet"`
	switch f.Source {
	case labelled.Proc, labelled.Host:
		matchers = `job="node-exporter"`
	case labelled.Cadvisor:
		// Containers in shop restart, and Prometheus has a series for each run. The API server's pod is in the node's
		// network, whose packets agents omit.
		matchers += `,namespace!="shop",pod!~"kube-apiserver-.+"`
	}
	query := fmt.Sprintf("%s{%s}[%.0fs]", metric, matchers, end.Sub(start).Seconds())
	r, err := queryAt(s.Context(), server, query, end)
	if err != nil || len(r.Warnings) > 0 {
		s.Errorf("%s: %v, warnings %q", query, err, r.Warnings)
	}
	all := map[string][]promPoint{}
	for _, series := range r.Data.Result {
		if server != s.prometheus || !omitted(f, series.Metric) {
			all[seriesKey(series.Metric)] = series.Values
		}
	}
	return all
}

// compareFamilies compares each sample of each metric of a source with the samples of Prometheus. Both
// must have the same series, apart from those that began or ended in the period.
func (s *sources) compareFamilies(source labelled.Source) {
	const shown = 3 // differences per metric
	var families, series, points int
	var empty []string
	for _, f := range labelled.Families() {
		if f.Source != source || strings.Contains(f.Name, "_scrape_collector_") { // These describe the program.
			continue
		}
		before := points
		for _, metric := range f.Metrics() {
			ours := s.pointsOf(s.url, f, metric, s.start, s.end)
			theirs := s.pointsOf(s.prometheus, f, metric, s.start.Add(-2*slot), s.end.Add(slot))
			var differences []string
			for key, own := range ours {
				series, points = series+1, points+len(own)
				if d := comparePoints(f.Type, own, theirs[key]); d != "" {
					differences = append(differences, key+" "+d)
				}
			}
			for key, p := range theirs {
				if ours[key] == nil && p[0].at < float64(s.start.Unix()) && p[len(p)-1].at > float64(s.end.Add(-slot).Unix()) {
					differences = append(differences, key+" is missing")
				}
			}
			if n := len(differences); n > 0 {
				slices.Sort(differences)
				s.Errorf("%s: %d series differ:\n%s", metric, n, strings.Join(differences[:min(n, shown)], "\n"))
			}
		}
		if families++; points == before {
			empty = append(empty, f.Name)
		}
	}
	s.Logf("%d families, %d series, %d samples; without series: %v", families, series, points, empty)
	if 2*len(empty) > families {
		s.Error("most families have no series")
	}
}

// comparePoints describes the first difference of a series. Each value of a counter must lie between those
// of the scrapes before and after it, unless Prometheus has the same sample. A gauge may change between two
// scrapes, so one of its values must lie in the range of all scrapes.
func comparePoints(kind labelled.Type, ours, theirs []promPoint) string {
	if len(theirs) == 0 {
		return "is not in Prometheus"
	}
	if kind == labelled.Gauge {
		low, high := bounds(theirs)
		slack := gaugeTolerance * max(math.Abs(low), math.Abs(high))
		if !slices.ContainsFunc(ours, func(p promPoint) bool { return p.value >= low-slack && p.value <= high+slack }) {
			return fmt.Sprintf("is %v, and from %g to %g in Prometheus", ours, low, high)
		}
		return ""
	}
	// A sample has the time at which its scrape began, unless cAdvisor gives it one.
	const scrapeTakes = 2 // seconds
	for _, p := range ours {
		// Both have the same measurement of cAdvisor. Its neighbours need not bound it: with cgroup v1, the
		// node's count of disk operations falls when a cgroup is removed.
		if slices.Contains(theirs, p) {
			continue
		}
		low, high := 0.0, math.Inf(1)
		for _, q := range theirs {
			if q.at <= p.at-scrapeTakes {
				low = q.value
			} else if q.at >= p.at+scrapeTakes {
				high = min(high, q.value)
			}
		}
		const rounding = 1e-9
		if p.value < low*(1-rounding) || p.value > high*(1+rounding) {
			return fmt.Sprintf("is %g at %.3f, and from %g to %g in Prometheus", p.value, p.at, low, high)
		}
	}
	return ""
}

// bounds returns the smallest and the largest value, other than NaN.
func bounds(points []promPoint) (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, p := range points {
		if !math.IsNaN(p.value) {
			low, high = min(low, p.value), max(high, p.value)
		}
	}
	return low, high
}
