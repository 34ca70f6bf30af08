package custommetrics

import (
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// API servers request the listing many times a minute, to check that the API is available. It has up to maxListed names, and is
// kept for listingLifetime.
const maxListed, listingLifetime = 2000, time.Minute

// A listing caches the names of all namespaces' metrics. It is safe for concurrent use.
type listing struct {
	evaluator *promql.Evaluator
	// isPrivate is [Config.HidesNames].
	isPrivate bool

	mu    sync.Mutex
	made  time.Time
	names []string
	// capitalized has the metrics with capitals, by their name in lower case.
	capitalized map[string][]string
}

// update needs l.mu.
func (l *listing) update() {
	if time.Since(l.made) < listingLifetime {
		return
	}
	l.made = time.Now()
	metrics := metricsIn(l.evaluator.Recordings(), l.evaluator.Scraped(), func(string) bool { return true })
	names := namesOf(metrics)
	if l.isPrivate {
		names = namesOf(containerMetrics())
	}
	l.names = names[:min(len(names), maxListed)]
	l.capitalized = map[string][]string{}
	for _, metric := range metrics {
		if lower := strings.ToLower(metric); lower != metric {
			l.capitalized[lower] = append(l.capitalized[lower], metric)
		}
	}
}

// listed returns the names for discovery.
func (l *listing) listed() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.update()
	return l.names
}

// withCapitals returns the metrics that differ from a name in lower case only by their capitals.
func (l *listing) withCapitals(lower string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.update()
	return l.capitalized[lower]
}

// ListAllMetrics returns the metrics for discovery. It sends no request, and the result is never empty, which clients would
// take for a failure. A metric works whether or not it is listed.
func (p *Provider) ListAllMetrics() (all []provider.CustomMetricInfo) {
	for _, name := range p.listing.listed() {
		all = append(all,
			provider.CustomMetricInfo{GroupResource: podResource, Namespaced: true, Metric: name},
			provider.CustomMetricInfo{GroupResource: namespaceResource, Metric: name},
		)
	}
	return all
}

// ListAllExternalMetrics is like [Provider.ListAllMetrics].
func (p *Provider) ListAllExternalMetrics() (all []provider.ExternalMetricInfo) {
	for _, name := range p.listing.listed() {
		all = append(all, provider.ExternalMetricInfo{Metric: name})
	}
	return all
}
