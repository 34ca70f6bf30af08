package traffic

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// portLabel is also the name of a target's port, if a monitor has selected it.
const portLabel = "endpoint"

// A convention describes how a library or a proxy reports the requests that it serves.
type convention struct {
	// proxy names the program, unless the metrics are the application's own.
	proxy string
	// counter is empty if the count of duration stands for it. duration is a histogram or a summary, which may be absent.
	counter, duration string
	inMilliseconds    bool
	// mayHavePrefix allows names such as shop_http_requests_total.
	mayHavePrefix bool
	// where selects each inbound request once.
	where model.Matchers
	// A request has failed if any of its statuses shows that.
	statuses []status
	// endpoints are the labels that may name one. The first that the series have is shown.
	endpoints []string
	// probes is a pattern for the values of endpoints that are left out.
	probes string
	// backends are the ways in which a proxy names the workload behind it.
	backends []backend
	// bucketsHint explains how to get buckets, if there are none by default.
	bucketsHint string
}

// A status is a label with the outcome of a request.
type status struct {
	label string
	codes
}

// codes has patterns for the values of a status. If no value is known, the label means something else.
type codes struct{ known, failed string }

// A backend is a label that matches a pattern, in which NAMESPACE and NAME stand for those of a workload. Most proxies name
// a Service, which is assumed to have the name of its workload. namespaceLabel is optional.
type backend struct{ namespaceLabel, label, pattern string }

// serviceBackends returns those of the label service, which a ServiceMonitor renames.
func serviceBackends(pattern string) []backend {
	return []backend{{"", "exported_service", pattern}, {"", "service", pattern}}
}

// requests returns the name of the metric that counts them.
func (c convention) requests() string { return cmp.Or(c.counter, c.duration+"_count") }

func (c convention) statusLabels() (names []string) {
	for _, s := range c.statuses {
		names = append(names, s.label)
	}
	return names
}

// seconds converts a value of the duration.
func (c convention) seconds(v float64) float64 {
	if c.inMilliseconds {
		return v / 1000
	}
	return v
}

// openTelemetry returns a convention in each spelling of the exporters: with underscores or dots, and with or without the unit.
func openTelemetry(dotted convention) (all []convention) {
	escape := strings.NewReplacer(".", "_").Replace
	escaped := convention{duration: escape(dotted.duration), inMilliseconds: dotted.inMilliseconds, probes: dotted.probes}
	for _, s := range dotted.statuses {
		escaped.statuses = append(escaped.statuses, status{escape(s.label), s.codes})
	}
	for _, label := range dotted.endpoints {
		escaped.endpoints = append(escaped.endpoints, escape(label))
	}
	unit := "_seconds"
	if dotted.inMilliseconds {
		unit = "_milliseconds"
	}
	for _, c := range []convention{escaped, dotted} {
		withUnit := c
		withUnit.duration += unit
		all = append(all, withUnit, c)
	}
	return all
}

var (
	validPrefix = regexp.MustCompile(`^\w{1,64}_$`)
	// foreignPrefix matches those of outgoing requests, and of proxies whose series must not simply be summed.
	foreignPrefix = regexp.MustCompile(`client|outgoing|outbound|upstream|egress|external|^(kong|caddy)_`)
)

// conventionsOf returns those whose requests are counted by some metrics, in the order of the table.
func conventionsOf(metrics []string) (all []convention) {
	for _, c := range conventions {
		requests := c.requests()
		if slices.Contains(metrics, requests) {
			all = append(all, c)
		}
		if !c.mayHavePrefix {
			continue
		}
		for _, metric := range metrics {
			prefix, ok := strings.CutSuffix(metric, requests)
			if ok && validPrefix.MatchString(prefix) && !foreignPrefix.MatchString(prefix) {
				prefixed := c
				prefixed.counter = metric
				prefixed.duration = prefix + c.duration
				all = append(all, prefixed)
			}
		}
	}
	return all
}

// requestMetrics matches at least the names that [conventionsOf] accepts.
var requestMetrics = sync.OnceValue(func() *labels.Matcher {
	var patterns []string
	for _, c := range conventions {
		pattern := regexp.QuoteMeta(c.requests())
		if c.mayHavePrefix {
			pattern = ".*" + pattern
		}
		patterns = append(patterns, pattern)
	}
	return model.Matching(model.NameLabel, strings.Join(patterns, "|"))
})
