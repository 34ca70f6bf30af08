package requests

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// How to get traffic, in one line each.
const (
	scrapingHint = "To see requests, errors and latency, turn on scraping with scrape.enabled=true."
	metricsHint  = "To see requests, errors and latency, serve a histogram such as http_request_duration_seconds with the label code"
)

func addNote(w *apiv1.Workload, format string, names ...any) {
	note := strings.TrimSpace(fmt.Sprintf(format, names...))
	if !slices.Contains(w.TrafficNotes, note) {
		w.TrafficNotes = append(w.TrafficNotes, note)
	}
}

// whyNoTraffic returns a sentence for a workload without readings.
func (r *reader) whyNoTraffic(ctx context.Context, w *apiv1.Workload, p Span) string {
	if r.hasSharedJob {
		return "Its requests cannot be told from those of other pods that send the same service name to the collector. " +
			"Turn on resource_to_telemetry_conversion in the collector's Prometheus exporter."
	}
	up := r.query(ctx, aggregation("max", nil, podsOf(w).Selector(targets.Up)), p, 1)
	followed := r.conventionsIn(ctx, w.Namespace, w, p)
	switch {
	case slices.ContainsFunc(followed, func(c convention) bool { return r.relays(ctx, c, w, p) }):
		return "The pods relay the requests of other applications. These count for the pods that the attribute k8s.pod.name names."
	case len(followed) > 0:
		return "The pods have reported no requests yet, apart from probes. Figures appear about two minutes after the first request."
	case len(up) == 0:
		return metricsHint + ", and add a PodMonitor."
	case up[0].Floats[0].F == 0:
		return "Requests, errors and latency are unknown, because the pods' targets are down."
	}
	return metricsHint + "."
}

// relays reports whether a workload's pods have a convention's series only from other senders.
func (r *reader) relays(ctx context.Context, c convention, w *apiv1.Workload, p Span) bool {
	if !c.mayBeRelayed {
		return false
	}
	present := func(ms ...*labels.Matcher) string {
		return aggregation("group", nil, over("present_over_time", podsOf(w).With(ms...), c.requests(), p.seconds()))
	}
	served := present(r.scrapesIn(ctx, w.Namespace, w, p).withoutRelayed()...)
	// A collector's monitor may have given the series the labels of their sender.
	pushed := present(model.Equal(senderNamespaceLabel, w.Namespace), model.Matching(senderPodLabel, podPattern(w)))
	return len(r.query(ctx, served+" or "+pushed, p, 1)) == 0
}

// noteChoice states where the figures were measured, and which requests they may lack.
func (r *reader) noteChoice(w *apiv1.Workload, c choice, readings []reading) {
	first := readings[0]
	switch {
	case !slices.ContainsFunc(readings, func(one reading) bool { return !one.feed.isOfCallers() }):
		addNote(w, "Requests are measured at %s, because the pods report none, or have only just begun.", first.feed.place())
	case c.errors.feed.isOfCallers() && !first.feed.isOfCallers() && first.hasStatus:
		addNote(w, "The errors were measured at %s, which has counted more than the pods, as when they crash or time out.", c.errors.feed.place())
	}
	if share := c.rate.born / c.rate.requests; share >= 0.1 && c.rate.born >= 20 {
		cause := "which began new series. If a label has paths with IDs, use their templates"
		if c.rate.feed.proxy != "" {
			cause = "which were the first with their status"
		}
		addNote(w, "The charts and the latency lack %.0f %% of the requests, %s.", 100*share, cause)
	}
	if r.mixedPath != "" {
		addNote(w, "The figures include the probes of %s, because that path also gets other requests.", r.mixedPath)
	}
	if c.errors.feed.isSlow {
		addNote(w, "Failing requests may raise no problem, because the pods are scraped too rarely.")
	}
	if invalid := r.describeObjects(w).InvalidThreshold; invalid != "" {
		addNote(w, "%s", invalid)
	}
	if others := c.unused(readings); len(others) > 0 {
		addNote(w, "Not included, so that no request counts twice: %s.", strings.Join(others, ", "))
	}
}

// noteUnserved states that the figures of a workload without a ready pod may lack the requests that reach none.
func (r *reader) noteUnserved(w *apiv1.Workload) {
	isDown := w.Readiness.Lacks() && w.Readiness.Ready == 0
	if !isDown {
		return
	}
	isBehindTraefik := attributedPattern(r.describeObjects(w).Backends, serving.ByTraefik) != "" && r.mayReport(w.Namespace, traefikServices)
	t := w.Traffic
	isCounted := t != nil && t.ErrorsSource != apiv1.Application && t.ErrorRatio != nil && *t.ErrorRatio >= defaultThreshold
	const note = "No pod is ready, and the figures lack the requests that fail for that reason."
	switch {
	case isCounted:
	case isBehindTraefik:
		addNote(w, note+" Traefik counts them only with the options addRoutersLabels and allowEmptyServices.")
	case t != nil:
		addNote(w, note)
	}
}

// unused returns the counters of the readings that have requests, and supply no figure.
func (c choice) unused(readings []reading) (names []string) {
	for _, other := range readings {
		isRepeated := func(used reading) bool {
			hasSameCount := used.feed.proxy == other.feed.proxy && math.Abs(used.requests-other.requests) <= used.requests/100
			return hasSameCount || used.feed.duration == other.feed.duration
		}
		isUnused := other.requests > 0 && !slices.ContainsFunc([]reading{c.rate, c.errors, c.latency}, isRepeated)
		if isUnused && !slices.Contains(names, other.feed.requests()) {
			names = append(names, other.feed.requests())
		}
	}
	return names
}
