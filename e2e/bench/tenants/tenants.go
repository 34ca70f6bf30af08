// Package tenants describes what users run in the cluster of the benchmark of alerts: applications, a DaemonSet,
// their monitors, alerting rules and SLOs. Only the DaemonSet grows with the cluster.
package tenants

import (
	"fmt"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	applications = 200
	// replicas is the number of an application's pods. Each is on another node.
	replicas = 10

	// MinNodes is the size of a cluster in which the applications take 20 pods of each node.
	MinNodes = 100
	// TrustedNamespace has the DaemonSet, and the rules about the whole cluster.
	TrustedNamespace = "platform"
	daemonSet        = "log-shipper"

	// SmallRule is about the first application, which runs on the first [SmallRuleNodes] nodes. It has no
	// threshold, so that an empty result is an error.
	SmallRule      = `sum(rate(http_requests_total{job="service-0", code=~"5.."}[5m])) / sum(rate(http_requests_total{job="service-0"}[5m]))`
	SmallRuleNodes = replicas
)

// An application is a scraped Deployment with a namespace of its own. Templates read its fields.
type application struct {
	Namespace, Job string
	// Backlog is a metric that no other application has.
	Backlog string
	// Service is empty if the application has a PodMonitor.
	Service string
}

func newApplication(i int) application {
	a := application{Namespace: fmt.Sprint("product-", i), Job: fmt.Sprint("service-", i), Backlog: fmt.Sprintf("service%d_backlog_items", i)}
	if i%4 != 3 {
		a.Service = a.Job
	}
	return a
}

// AutoscalerPath returns the request of the i-th autoscaler, below a version of custom.metrics.k8s.io. A third use a gauge, and
// the others a counter.
func AutoscalerPath(i int) string {
	a := newApplication(i % applications)
	metric := "http_requests"
	if i%3 == 0 {
		metric = a.Backlog
	}
	return fmt.Sprintf("/namespaces/%s/pods/*/%s?labelSelector=app", a.Namespace, metric)
}

// Deployments returns the applications and the DaemonSet. Only the latter runs on the nodes of the reserve.
func Deployments(nodes, reserve int) []virtual.Deployment {
	shipper := virtual.Deployment{
		Namespace: TrustedNamespace, Name: daemonSet, DaemonSet: true, Endpoint: &virtual.Endpoint{Job: daemonSet, Series: shipperSeries()},
	}
	for node := range nodes + reserve {
		shipper.Nodes = append(shipper.Nodes, node)
	}
	all := []virtual.Deployment{shipper}
	for i := range applications {
		a := newApplication(i)
		d := virtual.Deployment{
			Namespace: a.Namespace, Name: a.Job + "-7c6b8d9f5", Endpoint: &virtual.Endpoint{Job: a.Job, Service: a.Service, Series: a.series()},
		}
		for replica := range replicas {
			d.Nodes = append(d.Nodes, (i*replicas+replica)%nodes)
		}
		all = append(all, d)
	}
	return all
}

// series returns those of a pod that serves 200 requests a second, well within its SLO.
func (a application) series() []virtual.Exposed {
	return []virtual.Exposed{
		counter("http_requests_total", 195, "code", "200"),
		counter("http_requests_total", 2, "code", "400"),
		counter("http_requests_total", 2.9, "code", "404"),
		counter("http_requests_total", 0.1, "code", "500"),
		duration("_bucket", 120, "le", "0.025"),
		duration("_bucket", 190, "le", "0.1"),
		duration("_bucket", 199.5, "le", "0.5"),
		duration("_bucket", 199.9, "le", "2.5"),
		duration("_bucket", 200, "le", "+Inf"),
		duration("_sum", 8),
		duration("_count", 200),
		gauge(a.Backlog, 12),
		gauge("process_open_fds", 80),
		gauge("process_max_fds", 65536),
	}
}

func shipperSeries() []virtual.Exposed {
	return []virtual.Exposed{
		counter("shipper_records_total", 500, "result", "sent"),
		counter("shipper_records_total", 0.1, "result", "dropped"),
		counter("shipper_retries_total", 0.1),
		gauge("shipper_buffer_bytes", 4<<20),
		gauge("process_open_fds", 120),
		gauge("process_max_fds", 65536),
	}
}

func counter(name string, perSecond float64, pairs ...string) virtual.Exposed {
	return virtual.Exposed{Metric: targets.Metric{Name: name, Type: "counter"}, Labels: labels.FromStrings(pairs...), PerSecond: perSecond}
}

func gauge(name string, value float64) virtual.Exposed {
	return virtual.Exposed{Metric: targets.Metric{Name: name, Type: "gauge"}, Base: value}
}

// duration returns a series of the histogram of requests.
func duration(suffix string, perSecond float64, pairs ...string) virtual.Exposed {
	const family = "http_request_duration_seconds"
	series := counter(family+suffix, perSecond, pairs...)
	series.Metric.Family = family
	series.Metric.Type = "histogram"
	return series
}
