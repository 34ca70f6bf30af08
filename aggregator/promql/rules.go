package promql

import (
	"context"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A rule defines a series that Prometheus would record, or that is computed from other series.
type rule struct {
	expr string
	// constant holds labels that the series has in Prometheus, but that the selectors of expr lack.
	constant map[string]string
}

var (
	exported = map[string]string{"job": "node-exporter"}
	cadvisor = kubeletLabels(model.Containers, exposition.Cadvisor)
	kubelets = map[string]string{"job": "kubelet", "metrics_path": "/metrics", "container_state": "running"}
)

// recorded defines the series that well-known dashboards expect from recording rules, and others
// that need no samples of their own. No join with kube_pod_info is needed, because a pod's samples
// already have the label node.
var recorded = map[string]rule{
	"node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate":  containerRate("irate"),
	"node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m": containerRate("rate"),
	"node_namespace_pod_container:container_memory_working_set_bytes":           containerGauge("container_memory_working_set_bytes"),
	"node_namespace_pod_container:container_memory_rss":                         containerGauge("container_memory_rss"),
	"node_namespace_pod_container:container_memory_cache":                       {expr: `container_memory_cache{image!=""}`},
	"node_namespace_pod_container:container_memory_swap":                        containerGauge("container_memory_swap"),

	// Pods that have ended have no series, so all pods are active.
	"cluster:namespace:pod_cpu:active:kube_pod_container_resource_requests":    {expr: `kube_pod_container_resource_requests{resource="cpu"}`},
	"cluster:namespace:pod_cpu:active:kube_pod_container_resource_limits":      {expr: `kube_pod_container_resource_limits{resource="cpu"}`},
	"cluster:namespace:pod_memory:active:kube_pod_container_resource_requests": {expr: `kube_pod_container_resource_requests{resource="memory"}`},
	"cluster:namespace:pod_memory:active:kube_pod_container_resource_limits":   {expr: `kube_pod_container_resource_limits{resource="memory"}`},
	"namespace_cpu:kube_pod_container_resource_requests:sum":                   {expr: `sum by (cluster, namespace) (kube_pod_container_resource_requests{resource="cpu"})`},
	"namespace_cpu:kube_pod_container_resource_limits:sum":                     {expr: `sum by (cluster, namespace) (kube_pod_container_resource_limits{resource="cpu"})`},
	"namespace_memory:kube_pod_container_resource_requests:sum":                {expr: `sum by (cluster, namespace) (kube_pod_container_resource_requests{resource="memory"})`},
	"namespace_memory:kube_pod_container_resource_limits:sum":                  {expr: `sum by (cluster, namespace) (kube_pod_container_resource_limits{resource="memory"})`},
	"node_namespace_pod:kube_pod_info:":                                        {expr: `group by (cluster, node, namespace, pod) (kube_pod_info{node!=""})`},

	"kubelet_running_pods":       {`count by (node, instance) (container_memory_working_set_bytes{pod!="", container=""})`, kubelets},
	"kubelet_running_containers": {`count by (node, instance) (container_memory_working_set_bytes{container!=""})`, kubelets},
	"kubelet_node_name":          {`group by (node, instance) (up)`, kubelets},

	// Cached is the usage outside the working set, and MemFree is the unused memory, so that
	// MemTotal - MemFree - Buffers - Cached is the working set.
	"container_memory_cache":         {expr: `container_memory_usage_bytes - container_memory_rss`},
	"node_memory_MemAvailable_bytes": {`node_memory_MemTotal_bytes - on (node) group_left () node_memory_working_set_bytes`, exported},
	"node_memory_MemFree_bytes":      {`node_memory_MemTotal_bytes - on (node) group_left () container_memory_usage_bytes{id="/"}`, exported},
	"node_memory_Cached_bytes":       {`node_memory_MemTotal_bytes * 0 + on (node) group_left () (container_memory_usage_bytes{id="/"} - container_memory_working_set_bytes{id="/"})`, exported},
	"node_memory_Buffers_bytes":      {`node_memory_MemTotal_bytes * 0`, exported},

	"container_spec_memory_limit_bytes": {`kube_pod_container_resource_limits{resource="memory"}`, cadvisor},
	"container_spec_cpu_quota":          {`kube_pod_container_resource_limits{resource="cpu"} * 100000`, cadvisor},
	"container_spec_cpu_period":         {`kube_pod_container_resource_limits{resource="cpu"} * 0 + 100000`, cadvisor},

	":node_memory_MemAvailable_bytes:sum":                      {expr: `sum by (cluster) (node_memory_MemAvailable_bytes)`},
	"instance:node_num_cpu:sum":                                {`sum by (node, instance) (machine_cpu_cores)`, exported},
	"node:node_num_cpu:sum":                                    {expr: `sum by (cluster, node) (machine_cpu_cores)`},
	"instance:node_cpu_utilisation:rate5m":                     {`sum by (node, instance) (rate(node_cpu_usage_seconds_total[5m])) / on (node, instance) machine_cpu_cores`, exported},
	"node:node_cpu_utilization:ratio_rate5m":                   {expr: `sum by (node) (rate(node_cpu_usage_seconds_total[5m])) / on (node) machine_cpu_cores`},
	"cluster:node_cpu:ratio_rate5m":                            {expr: `avg by (cluster) (node:node_cpu_utilization:ratio_rate5m)`},
	"instance:node_memory_utilisation:ratio":                   {`1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes`, exported},
	"instance:node_network_receive_bytes_excluding_lo:rate5m":  {`sum without (device) (rate(node_network_receive_bytes_total[5m]))`, exported},
	"instance:node_network_transmit_bytes_excluding_lo:rate5m": {`sum without (device) (rate(node_network_transmit_bytes_total[5m]))`, exported},
	"instance:node_network_receive_bytes_physical:rate5m":      {`sum without (device) (rate(node_network_receive_bytes_total[5m]))`, exported},
	"instance:node_network_transmit_bytes_physical:rate5m":     {`sum without (device) (rate(node_network_transmit_bytes_total[5m]))`, exported},
}

// containerRate returns the rule for a rate of CPU time. A rate outlasts its series by its window,
// so the rule keeps it only while the series exists. kube-prometheus joins with kube_pod_info for
// that, which Rollcall lacks for pods that have ended.
func containerRate(function string) rule {
	const x = `container_cpu_usage_seconds_total{job="kubelet", image!=""}`
	return rule{expr: `sum by (cluster, namespace, pod, container, node) (` + function + `(` + x + `[5m]) and ` + x + `)`}
}

// containerGauge returns the rule that copies the containers' series of a metric, with all their
// labels. As a sum, it can be merged with an enclosing one.
func containerGauge(name string) rule {
	return rule{expr: `sum by (cluster, namespace, pod, container, node, instance, job, metrics_path, image) (` + name + `{job="kubelet", image!=""})`}
}

// recordedName returns the metric name of a selector. It resolves a pattern that matches only one
// recorded name, because Lens selects kubelet_running_pods together with its former name.
func recordedName(ctx context.Context, v *parser.VectorSelector) string {
	if v.Name != "" || len(selections(ctx, v.LabelMatchers)) > 0 || len(objectFamilies(ctx, v.LabelMatchers)) > 0 {
		return v.Name
	}
	found := ""
	for name := range recorded {
		if ctx.Err() == nil && matches(v.LabelMatchers, nameLabel, name) {
			if found != "" {
				return "" // Several rules do not form one expression.
			}
			found = name
		}
	}
	return found
}

// expand returns the definition of a recorded series, with the selector's matchers applied. Any
// other selector is returned unchanged.
func (e *Evaluator) expand(ctx context.Context, v *parser.VectorSelector) parser.Expr {
	r, ok := recorded[recordedName(ctx, v)]
	if !ok {
		return v
	}
	var passed []*labels.Matcher
	for _, m := range v.LabelMatchers {
		switch value, constant := r.constant[m.Name]; {
		case m.Name == nameLabel:
		case !constant:
			passed = append(passed, m)
		case !m.Matches(value):
			return v // It selects no series.
		}
	}
	expr, err := e.parser.ParseExpr(r.expr)
	if err != nil {
		return v // A test parses all rules.
	}
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		if s, ok := n.(*parser.VectorSelector); ok {
			s.LabelMatchers = append(s.LabelMatchers, passed...)
			s.OriginalOffset, s.OriginalOffsetExpr, s.Timestamp, s.StartOrEnd = v.OriginalOffset, v.OriginalOffsetExpr, v.Timestamp, v.StartOrEnd
		}
		return nil
	})
	if _, ok := expr.(*parser.BinaryExpr); ok {
		return &parser.ParenExpr{Expr: expr}
	}
	return expr
}

// expandRange turns a range selector of a recorded series into a subquery.
func (e *Evaluator) expandRange(ctx context.Context, m *parser.MatrixSelector) parser.Expr {
	v, ok := m.VectorSelector.(*parser.VectorSelector)
	if !ok || m.RangeExpr != nil {
		return m
	}
	expr := e.expand(ctx, v)
	if expr == m.VectorSelector {
		return m
	}
	return &parser.SubqueryExpr{Expr: expr, Range: m.Range}
}
