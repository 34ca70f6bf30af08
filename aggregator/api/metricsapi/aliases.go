package metricsapi

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"
)

// aliases map Rollcall's metrics to the names of metrics-server, for existing dashboards and
// alerts.
var aliases = []struct{ of, name, help string }{
	{"rollcall_snapshot_flight_seconds", "metrics_server_manager_tick_duration_seconds",
		"Alias of rollcall_snapshot_flight_seconds: duration of queries to all agents."},
	{"rollcall_resource_age_seconds", "metrics_server_api_metric_freshness_seconds",
		"Alias of rollcall_resource_age_seconds: age of values when they were served."},
	{"rollcall_fanout_answers_total", "metrics_server_kubelet_request_total",
		"Alias of rollcall_fanout_answers_total: responses of agents, not of kubelets, by whether they were complete."},
	{"rollcall_snapshot_nodes", "metrics_server_storage_points",
		"Alias of rollcall_snapshot_nodes and rollcall_snapshot_pods: nodes and pods with values of the last slot."},
}

// WithAliases returns the metrics of g, and copies of some under the names that metrics-server
// uses. The per-node metrics of metrics-server have no alias.
func WithAliases(g prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := g.Gather()
		known := map[string]*dto.MetricFamily{}
		for _, f := range families {
			known[f.GetName()] = f
		}
		for _, a := range aliases {
			of, ok := known[a.of]
			if !ok {
				continue
			}
			alias := &dto.MetricFamily{Name: proto.String(a.name), Help: proto.String(a.help), Type: of.Type, Metric: of.GetMetric()}
			switch a.of {
			case "rollcall_fanout_answers_total":
				alias.Metric = bySuccess(of.GetMetric())
			case "rollcall_snapshot_nodes":
				alias.Metric = append(typed(of, "node"), typed(known["rollcall_snapshot_pods"], "pod")...)
			}
			families = append(families, alias)
		}
		return families, err
	})
}

// bySuccess converts counters by outcome into counters by the label success.
func bySuccess(by []*dto.Metric) []*dto.Metric {
	sums := map[bool]float64{}
	for _, m := range by {
		ok := slices.ContainsFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetName() == "outcome" && l.GetValue() == "ok" })
		sums[ok] += m.GetCounter().GetValue()
	}
	var all []*dto.Metric
	for _, success := range []bool{false, true} {
		all = append(all, &dto.Metric{
			Label:   []*dto.LabelPair{{Name: proto.String("success"), Value: proto.String(strconv.FormatBool(success))}},
			Counter: &dto.Counter{Value: proto.Float64(sums[success])},
		})
	}
	return all
}

// typed returns the gauges of f with metrics-server's label type.
func typed(f *dto.MetricFamily, value string) []*dto.Metric {
	var all []*dto.Metric
	for _, m := range f.GetMetric() {
		all = append(all, &dto.Metric{
			Label: []*dto.LabelPair{{Name: proto.String("type"), Value: proto.String(value)}}, Gauge: m.GetGauge(),
		})
	}
	return all
}
