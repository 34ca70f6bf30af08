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
)

// requests counts the responses of one run of a container.
type requests struct{ good, bad float64 }

func (p *Pod) serveRequests() {
	if p.container.ready {
		p.requests.good += requestsPerTick * (1 - p.Behaviour.ErrorShare)
		p.requests.bad += requestsPerTick * p.Behaviour.ErrorShare
	}
}

// Metrics returns the container's metrics in Prometheus' text format, and whether it serves any.
func (p *Pod) Metrics() (string, bool) {
	listens := p.hasPower() && p.container.started && !p.gone
	if !listens || p.Behaviour.NoMetrics {
		return "", false
	}
	var text strings.Builder
	text.WriteString("# TYPE http_requests_total counter\n")
	fmt.Fprintf(&text, "http_requests_total{code=\"200\"} %.0f\n", p.requests.good)
	fmt.Fprintf(&text, "http_requests_total{code=\"500\"} %.0f\n", p.requests.bad)
	for i := range p.Behaviour.ExtraSeries {
		fmt.Fprintf(&text, "sessions{user=\"%d\"} 1\n", i)
	}
	return text.String(), true
}
