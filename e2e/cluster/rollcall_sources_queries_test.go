package main

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// Rollcall reads the kubelet once a minute, so its result is compared with the range of Prometheus'
// results in the last queryLag. It may lie outside by valueTolerance of its value, or by
// resultTolerance of the largest value in the result.
const (
	queryLag        = 75 * time.Second
	valueTolerance  = 0.1
	resultTolerance = 0.02
)

// compareOwnQueries compares queries in the forms that dashboards use. Rates of cAdvisor's series occur only where
// extrapolation has no effect. compareRates has the others.
//
// Three readings give the same rate as Prometheus' scrapes only under an even load. The rates of a kubelet's
// work therefore omit the node on which pods start in bursts.
func (s *sources) compareOwnQueries(bursty *cluster.Node) {
	even := fmt.Sprintf("instance!=%q", bursty.Name)
	queries := []string{
		`sum by (namespace, pod, container) (increase(container_cpu_cfs_throttled_periods_total{namespace="factory",container!=""}[3m]))
			/ sum by (namespace, pod, container) (increase(container_cpu_cfs_periods_total{namespace="factory",container!=""}[3m]))`,
		`sum by (namespace) (irate(container_network_transmit_packets_dropped_total{namespace!=""}[3m]))`,
		`sum by (pod) (container_memory_cache{namespace="factory",container!=""})`,
		`sum by (pod) (container_memory_working_set_bytes{namespace="factory",container="",image=""})`,
		`count by (instance) (node_cpu_seconds_total{mode="idle"})`,
		`sum by (instance, cpu) (rate(node_cpu_seconds_total[3m]))`,
		`sum by (mode) (rate(node_cpu_seconds_total{job="node-exporter"}[3m]))`,
		`node_load5 / on (instance) count by (instance) (node_cpu_seconds_total{mode="user"})`,
		`1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes`,
		`node_time_seconds - node_boot_time_seconds`,
		`sum by (instance) (rate(node_disk_written_bytes_total[3m]))`,
		`rate(node_context_switches_total[3m]) * on (instance) group_left (nodename) node_uname_info`,
		`sum by (instance) (rate(node_network_transmit_bytes_total{device="eth0"}[3m]))`,
		`max by (instance) (1 - node_filesystem_avail_bytes{mountpoint="/"} / node_filesystem_size_bytes{mountpoint="/"})`,
		`sum(kubelet_running_pods)`,
		`sum by (instance) (rate(kubelet_pleg_relist_duration_seconds_count[3m]))`,
		`histogram_quantile(0.5, sum by (instance, le) (rate(kubelet_pleg_relist_interval_seconds_bucket[3m])))`,
		`histogram_quantile(0.5, sum by (le) (rate(kubelet_pleg_relist_duration_seconds_bucket{` + even + `}[3m])))`,
		`histogram_quantile(0.9, sum by (operation_type, le) (kubelet_runtime_operations_duration_seconds_bucket{operation_type="list_containers"}))`,
		`sum by (instance) (rate(kubelet_runtime_operations_total{operation_type=~"list_.+",` + even + `}[3m]))`,
		`rate(process_cpu_seconds_total{job="kubelet",metrics_path="/metrics",` + even + `}[3m])`,
	}
	for _, query := range queries {
		if err := s.compareQuery(query); err != nil {
			s.Errorf("%s: %v", query, err)
		}
	}
	s.Logf("compared %d queries", len(queries))
}

// between sends a range query, whose result has the same form for a scalar and for a vector.
func (s *sources) between(server, query string, start, end time.Time) (r promResult, err error) {
	err = getJSON(s.Context(), plainClient(), fmt.Sprintf("%s/api/v1/query_range?timeout=50s&start=%d&end=%d&step=%v&query=%s",
		server, start.Unix(), end.Unix(), referenceInterval, url.QueryEscape(query)), "", &r)
	return r, err
}

// compareQuery returns the first difference between the results of a query in Rollcall and in Prometheus.
func (s *sources) compareQuery(query string) error {
	ours, err := s.between(s.url+"/strict", query, s.end, s.end)
	if err != nil {
		return err
	}
	reference, err := s.between(s.prometheus, query, s.end.Add(-queryLag), s.end.Add(slot))
	if err != nil {
		return fmt.Errorf("in Prometheus: %w", err)
	}
	theirs, largest := map[string][]promPoint{}, 0.0
	for _, series := range reference.Data.Result {
		key := seriesKey(series.Metric)
		theirs[key] = append(theirs[key], series.Values...)
		if low, high := bounds(series.Values); !math.IsInf(low, 0) && !math.IsInf(high, 0) {
			largest = max(largest, -low, high)
		}
	}
	missing := maps.Clone(theirs)
	for _, series := range ours.Data.Result {
		key, v := seriesKey(series.Metric), series.Values[0].value
		delete(missing, key)
		low, high := bounds(theirs[key])
		slack := max(valueTolerance*math.Abs(v), resultTolerance*largest)
		switch {
		case theirs[key] == nil:
			return fmt.Errorf("%s is not in Prometheus", key)
		case slices.ContainsFunc(theirs[key], func(p promPoint) bool { return p.value == v || math.IsNaN(p.value) && math.IsNaN(v) }):
		case !(v >= low-slack && v <= high+slack):
			return fmt.Errorf("%s is %g, and from %g to %g in Prometheus", key, v, low, high)
		}
	}
	// A series that Prometheus has only at some steps may be missing.
	const steps = int((queryLag+slot)/referenceInterval) + 1
	for _, key := range slices.Sorted(maps.Keys(missing)) {
		if len(missing[key]) >= steps {
			return fmt.Errorf("%s is missing; warnings %q", key, ours.Warnings)
		}
	}
	if len(ours.Data.Result) == 0 {
		return errors.New("both results are empty")
	}
	return nil
}
