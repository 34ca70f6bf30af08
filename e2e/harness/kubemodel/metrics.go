package kubemodel

import (
	"fmt"
	"strings"
)

const (
	// MetricsPort is the container port with the name metrics.
	MetricsPort = 9090
	// UsualSamples is the number of samples that a container serves, unless it has extra series.
	UsualSamples = 2
	// requestsPerTick is the load of each ready pod.
	requestsPerTick = 10
	// longLabel is in bytes.
	longLabel = 1 << 16
)

// requests counts the responses of a workload, or of one run of a container.
type requests struct{ good, bad float64 }

func (r *requests) add(errorShare float64) {
	r.good += requestsPerTick * (1 - errorShare)
	r.bad += requestsPerTick * errorShare
}

// write writes both counters. series ends with the name of the status' label.
func (r *requests) write(text *strings.Builder, series string) {
	fmt.Fprintf(text, "%s=\"200\"} %.0f\n", series, r.good)
	fmt.Fprintf(text, "%s=\"500\"} %.0f\n", series, r.bad)
}

func (p *Pod) serveRequests() {
	if p.container.ready {
		p.requests.add(p.Behaviour.ErrorShare)
		p.Workload.requests.add(p.Behaviour.ErrorShare)
	}
}

// Metrics returns the container's metrics in Prometheus' text format, and whether it serves any.
func (p *Pod) Metrics() (string, bool) {
	listens := p.hasPower() && p.container.started && !p.gone
	if !listens || p.Behaviour.NoMetrics {
		return "", false
	}
	var text strings.Builder
	switch w := p.Workload; {
	case w.ProxyOf != nil:
		w.ProxyOf.requests.write(&text, fmt.Sprintf("nginx_ingress_controller_requests{namespace=%q,service=%q,status", w.ProxyOf.Namespace, w.ProxyOf.Name))
	case w.CollectorOf != nil:
		const series = "http_server_request_duration_seconds_count{job=\"%[1]s/%[3]s\",k8s_namespace_name=%[1]q,k8s_pod_name=%[2]q,http_response_status_code"
		for _, sender := range w.CollectorOf.LivePods() {
			if sender.IsServing() {
				sender.requests.write(&text, fmt.Sprintf(series, w.CollectorOf.Namespace, sender.Name, w.CollectorOf.Name))
			}
		}
	default:
		text.WriteString("# TYPE http_requests_total counter\n")
		p.requests.write(&text, "http_requests_total{code")
	}
	for i := range p.Behaviour.ExtraSeries {
		fmt.Fprintf(&text, "sessions{user=\"%d\"} 1\n", i)
	}
	if p.Behaviour.LongLabel {
		fmt.Fprintf(&text, "queries{text=%q} 1\n", strings.Repeat("x", longLabel))
	}
	return text.String(), true
}
