package traffic

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// currentLength is the time that the figures of a whole workload cover, in seconds.
const currentLength = 5 * 60

// How to get traffic, in one line each.
const (
	scrapingHint = "To see requests, errors and latency, turn on scraping with scrape.enabled=true."
	metricsHint  = "To see requests, errors and latency, serve a histogram such as http_request_duration_seconds with the label code"
)

// A Source implements [apiv1.Workloads]. It is safe for concurrent use.
type Source struct {
	// Workloads reports everything but the traffic, and authorizes the request.
	Workloads apiv1.Workloads
	Revisions Revisions
	// Store is nil if scraping is off.
	Store Store
	// Trusted lists the namespaces whose proxies may report on others.
	Trusted []string
}

// Select adds the traffic to the workloads of a namespace. A failure to read it is only a warning.
func (s *Source) Select(ctx context.Context, q apiv1.WorkloadRequest) (*apiv1.WorkloadResult, error) {
	deadline := time.Now().Add(q.Timeout)
	result, err := s.Workloads.Select(ctx, q)
	wantsTraffic := q.Namespace != "" && !q.NoTraffic
	if err != nil || !wantsTraffic || len(result.Workloads) == 0 {
		return result, err
	}
	isSingle := q.Workload.Name != ""
	if s.Store == nil {
		if isSingle {
			result.Workloads[0].TrafficNotes = []string{scrapingHint}
		}
		return result, nil
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	r := &reader{store: s.Store, trusted: s.Trusted}
	end := min(q.To, time.Now().Unix())
	p := period.Period{From: min(q.From, end-currentLength), To: end}
	if isSingle {
		s.describe(ctx, r, &result.Workloads[0], p)
	} else {
		r.summarize(ctx, result.Workloads, lastOf(p, currentLength))
	}
	result.TrafficWarnings = r.lacks
	if r.err != nil {
		result.TrafficFailed = true
		result.TrafficWarnings = append(result.TrafficWarnings, "the metrics of requests could not be read: "+r.err.Error())
	}
	return result, nil
}

// summarize sets the traffic of each workload.
func (r *reader) summarize(ctx context.Context, workloads []apiv1.Workload, p period.Period) {
	var all []*apiv1.Workload
	for i := range workloads {
		all = append(all, &workloads[i])
	}
	for w, readings := range r.detect(ctx, all, p) {
		w.Traffic = readings[0].traffic(readings[0].feed, readings[0].during)
	}
}

// describe sets the traffic of a workload and of its revisions, its charts and its verdict.
func (s *Source) describe(ctx context.Context, r *reader, w *apiv1.Workload, p period.Period) {
	current := lastOf(p, currentLength)
	readings := r.detect(ctx, []*apiv1.Workload{w}, current)[w]
	if len(readings) > 0 {
		w.Traffic = readings[0].traffic(readings[0].feed, readings[0].during)
	} else if current != p {
		r.withoutLacks(func() { readings = r.detect(ctx, []*apiv1.Workload{w}, p)[w] })
	}
	if r.err != nil {
		return
	}
	if len(readings) == 0 {
		if len(r.lacks) == 0 {
			w.TrafficNotes = []string{r.whyNoTraffic(ctx, w, current)}
		}
		return
	}
	s.compareRevisions(ctx, r, readings[0].feed, w, p)
	// Each chart has its own warnings.
	r.withoutLacks(func() { r.addCharts(ctx, readings[0], w, p) })
	if r.err != nil { // The metrics are not to blame, and the queries may count requests twice.
		w.TrafficNotes = nil
		w.TrafficCharts = nil
	}
	noteFeeds(w, readings)
}

// compareRevisions sets their traffic and the verdict. It also reads the hour before the period, so that these do not depend on
// its start.
func (s *Source) compareRevisions(ctx context.Context, r *reader, f feed, w *apiv1.Workload, p period.Period) {
	extended := *w
	extended.Revisions = slices.Clone(w.Revisions)
	earlier, _ := r.revisionsIn(ctx, s.Revisions, w, period.Period{From: p.From - warmUp - sampleLength, To: p.From})
	for _, e := range earlier {
		i := slices.IndexFunc(w.Revisions, func(r apiv1.Revision) bool { return r.Name == e.Name })
		if i < 0 {
			extended.Revisions = append(extended.Revisions, apiv1.Revision{Name: e.Name, First: e.First, Last: e.Last})
		} else if e.First > 0 {
			extended.Revisions[i].First = e.First
		}
	}
	cohorts := r.readRevisions(ctx, f, &extended, maxRevisions)
	for i := range w.Revisions {
		w.Revisions[i].Traffic = extended.Revisions[i].Traffic
	}
	if len(cohorts) < 2 {
		return
	}
	j := r.compare(ctx, cohorts[1], cohorts[0])
	if r.err == nil {
		w.Regressed = j.outcome == worse
		w.Verdict = strings.TrimSpace(j.verdict(cohorts[1].revision.Traffic, cohorts[0].revision.Traffic) + " " + w.Verdict)
	}
}

// whyNoTraffic returns a sentence for a workload without readings.
func (r *reader) whyNoTraffic(ctx context.Context, w *apiv1.Workload, p period.Period) string {
	up := r.query(ctx, aggregation("max", nil, ownFeed(convention{}, w.Namespace).selector(w, nil).Selector(targets.Up)), p, 1)
	switch {
	case len(r.conventionsIn(ctx, w.Namespace, w, p)) > 0:
		return "The pods have reported no requests yet, apart from probes. Figures appear about two minutes after the first request."
	case len(up) == 0:
		return metricsHint + ", and add a PodMonitor."
	case up[0].Floats[0].F == 0:
		return "Requests, errors and latency are unknown, because the pods' targets are down."
	}
	return metricsHint + "."
}

// noteFeeds states which requests the first reading may lack.
func noteFeeds(w *apiv1.Workload, readings []reading) {
	used := readings[0].feed
	if !used.isOfPods() {
		addNote(w, "These are the requests that %s has sent to its backend %s, because the pods report none, or have only just begun.", used.proxy, w.Name)
	}
	if share := readings[0].born / readings[0].requests; share >= 0.1 && readings[0].born >= 20 {
		addNote(w, "The charts and the latency lack %.0f %% of the requests, which began new series. If a label has paths with IDs, use their templates.", 100*share)
	}
	var others []string
	for _, other := range readings[1:] {
		if other.requests > 0 && other.feed.duration != used.duration && !slices.Contains(others, other.feed.requests()) {
			others = append(others, other.feed.requests())
		}
	}
	if len(others) > 0 {
		addNote(w, "Not included, so that no request counts twice: %s.", strings.Join(others, ", "))
	}
}
