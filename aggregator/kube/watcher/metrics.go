package watcher

import (
	"cmp"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Metrics holds the metrics that all watchers of a process share, and the list of those watchers.
type Metrics struct {
	requests *prometheus.CounterVec
	contact  *prometheus.GaugeVec

	mu       sync.Mutex
	watchers []*Watcher
}

// NewMetrics registers the metrics with reg. Call it once per registry. [New] adds the
// series of a resource.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_apiserver_requests_total",
			Help: "List and watch requests to the API server, by result. Each page of a list is one request.",
		}, []string{"resource", "verb", "result"}),
		contact: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_apiserver_contact_timestamp_seconds",
			Help: "Unix time of the API server's last response or event for a resource, normally at most a minute ago; 0 if there was none.",
		}, []string{"resource"}),
	}
	reg.MustRegister(m.requests, m.contact)
	return m
}

// Failing returns the resources that cannot be listed or watched, each with the time since which that is so. It omits
// the resources that the API server does not serve, and the optional ones that have never been permitted.
func (m *Metrics) Failing() map[string]time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	failing := map[string]time.Time{}
	for _, w := range m.watchers {
		_, failed := w.State()
		failed = cmp.Or(failed, w.unchecked.Load())
		if failed == nil || apierrors.IsNotFound(failed.Err) {
			continue
		}
		if since, known := failing[w.resource]; !known || failed.Since.Before(since) {
			failing[w.resource] = failed.Since
		}
	}
	return failing
}

// add adds a watcher, and creates the series of its resource with zero values.
func (m *Metrics) add(w *Watcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers = append(m.watchers, w)
	resource := w.resource
	for _, verb := range []string{verbList, verbWatch} {
		for _, result := range []string{"ok", "failed"} {
			m.requests.WithLabelValues(resource, verb, result)
		}
	}
	m.contact.WithLabelValues(resource)
}
