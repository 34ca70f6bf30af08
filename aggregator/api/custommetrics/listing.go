package custommetrics

import (
	"sync"
	"time"

	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"
)

// API servers request the listing many times a minute, to check that the API is available. It has up to maxListed names, and is
// kept for listingLifetime.
const maxListed, listingLifetime = 2000, time.Minute

// A listing caches the metrics for discovery.
type listing struct {
	mu      sync.Mutex
	metrics []provider.CustomMetricInfo
	made    time.Time
}

// ListAllMetrics returns the metrics for discovery. It sends no request, and the result is never empty, which clients would
// take for a failure. A metric works whether or not it is listed.
func (p *Provider) ListAllMetrics() []provider.CustomMetricInfo {
	l := &p.listing
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.made) < listingLifetime {
		return l.metrics
	}
	names := namesIn(p.cfg.Evaluator.Recordings(), p.cfg.Evaluator.Scraped(), func(string) bool { return true })
	l.made = time.Now()
	l.metrics = nil
	for _, name := range names[:min(len(names), maxListed)] {
		l.metrics = append(l.metrics,
			provider.CustomMetricInfo{GroupResource: podResource, Namespaced: true, Metric: name},
			provider.CustomMetricInfo{GroupResource: namespaceResource, Metric: name},
		)
	}
	return l.metrics
}
