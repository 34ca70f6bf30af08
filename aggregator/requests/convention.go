package requests

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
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
	// includesStreams is set if no label separates streams from other calls.
	includesStreams bool
	// mayBeRelayed is set if applications usually push the metrics to a collector, which is then scraped.
	mayBeRelayed bool
	// backends are the labels in which a proxy may name the workload behind it, in the way of naming.
	backends []backend
	naming   serving.Naming
	// isOutbound is set if the series count the requests that their pod has sent.
	isOutbound bool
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

// A backend has the labels with which a proxy names the receiver of requests. namespaceLabel is optional.
type backend struct{ namespaceLabel, label string }

// serviceBackends has the label service, which a ServiceMonitor renames.
var serviceBackends = []backend{{"", "exported_service"}, {"", "service"}}

// requests returns the name of the metric that counts them.
func (c convention) requests() string { return cmp.Or(c.counter, c.duration+"_count") }

func (c convention) statusLabels() (names []string) {
	for _, s := range c.statuses {
		names = append(names, s.label)
	}
	return names
}

// failure returns the matchers for the requests that have failed according to one status.
func (c convention) failure(s status) model.Matchers {
	failed := model.Matchers{model.Matching(s.label, s.failed)}
	if s.codes != errorTypes {
		return failed
	}
	// ASP.NET Core also sets the type for an exception that a handler has turned into a client's error.
	for _, label := range httpLabels(c.statuses) {
		failed = failed.With(model.Not(model.Matching(label, "4..")))
	}
	return failed
}

// httpLabels returns the labels of the statuses that are HTTP codes.
func httpLabels(statuses []status) (names []string) {
	for _, s := range statuses {
		if s.codes == httpCodes {
			names = append(names, s.label)
		}
	}
	return names
}

// withoutProbes returns the matchers that omit the usual probes by some labels.
func (c convention) withoutProbes(endpoints []string) (ms model.Matchers) {
	if c.probes == "" {
		return nil
	}
	for _, label := range endpoints {
		ms = append(ms, model.Not(model.Matching(label, c.probes)))
	}
	return ms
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
	dotted.mayBeRelayed = true
	escaped := dotted
	escaped.duration = escape(dotted.duration)
	escaped.statuses = nil
	escaped.endpoints = nil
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
