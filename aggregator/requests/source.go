package requests

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// currentLength is the time that the figures of a whole workload cover, in seconds.
const currentLength = 5 * 60

// A Source implements [apiv1.WorkloadSource]. It is safe for concurrent use.
type Source struct {
	// Workloads reports everything but the traffic, and authorizes the request.
	Workloads apiv1.WorkloadSource
	Revisions Revisions
	Inputs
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
	r := &reader{Inputs: s.Inputs}
	end := min(q.To, time.Now().Unix())
	p := Span{From: min(q.From, end-currentLength), To: end}
	var outages []outage
	if isSingle {
		outages = []outage{s.describe(ctx, r, &result.Workloads[0], p)}
		r.noteUnserved(&result.Workloads[0])
	} else {
		outages = r.summarize(ctx, result.Workloads, p.last(currentLength))
	}
	var clauses []string
	for _, one := range outages {
		if one.warning() != "" {
			clauses = append(clauses, one.warning())
		}
	}
	result.TrafficWarnings = warningsOf(clauses, r.lacks)
	if r.err != nil {
		result.TrafficFailed = true
		result.TrafficWarnings = append(result.TrafficWarnings, "the metrics of requests could not be read: "+r.err.Error())
	}
	return result, nil
}

// maxNamedWorkloads limits the workloads that a query names. For more, it reads their whole namespace.
const maxNamedWorkloads = 100

// summarize sets the traffic of each workload, and returns their outages in the same order.
func (r *reader) summarize(ctx context.Context, workloads []apiv1.Workload, p Span) []outage {
	var all []*apiv1.Workload
	for i := range workloads {
		all = append(all, &workloads[i])
	}
	if len(all) <= maxNamedWorkloads {
		r.anyPod = patternOfAll(all)
	}
	current := r.detectCurrent(ctx, all, p)
	ordered := make([]outage, len(all))
	for i, w := range all {
		w.Traffic = current[w].traffic()
		ordered[i] = current[w].outage
	}
	return ordered
}

// describe sets the traffic of a workload and of its revisions, its charts and its verdict. It returns the workload's outage.
func (s *Source) describe(ctx context.Context, r *reader, w *apiv1.Workload, p Span) outage {
	current := p.last(currentLength)
	detected := r.detectCurrent(ctx, []*apiv1.Workload{w}, current)[w]
	readings := detected.readings
	down := detected.outage
	w.Traffic = detected.traffic()
	if len(readings) == 0 && (current != p || down.extent == allSilent) {
		r.withoutLacks(func() { readings = r.detect(ctx, []*apiv1.Workload{w}, p)[w] })
	}
	if r.err != nil {
		return down
	}
	if len(readings) == 0 {
		r.noteUnattributed(ctx, w, nil, current)
		isExplained := len(r.lacks) > 0 || len(w.TrafficNotes) > 0 || down.clause != ""
		if !isExplained {
			w.TrafficNotes = []string{r.whyNoTraffic(ctx, w, current)}
		}
		return down
	}
	chosen := choose(readings)
	s.addVerdict(ctx, r, chosen, w, p)
	for i := range w.Revisions {
		down.hideLowErrors(w.Revisions[i].Traffic)
	}
	r.withoutLacks(func() { // Each chart has its own warnings.
		chosen.errors = r.mostFailingIn(ctx, chosen.errors, readings, w, p)
		r.addVisibleCharts(ctx, chosen, readings, w, p)
		r.noteUnattributed(ctx, w, readings, current)
	})
	if r.err != nil { // The metrics are not to blame, and the queries may count requests twice.
		w.TrafficNotes = nil
		w.TrafficCharts = nil
	}
	r.noteChoice(w, chosen, readings)
	return down
}

// mostFailingIn returns the reading for the chart of errors. That is the chosen reading, unless the callers have had
// more errors earlier in the period.
func (r *reader) mostFailingIn(ctx context.Context, chosen reading, all []reading, w *apiv1.Workload, p Span) reading {
	callers := slices.DeleteFunc(slices.Clone(all), func(one reading) bool { return !one.feed.isOfCallers() })
	if len(callers) == 0 || chosen.feed.isOfCallers() || chosen.during.seconds() >= p.seconds() {
		return chosen
	}
	throughout := func(of reading) reading {
		requests := of.perSecond() * float64(p.seconds())
		return reading{of.feed, p, &counts{requests: requests, failed: r.failuresOf(ctx, of.feed, w, p, nil).total}}
	}
	most := throughout(chosen)
	for _, caller := range callers {
		other := throughout(caller)
		isNotable := other.failed >= minFailures
		if isNotable && other.failsMoreThan(most) {
			most = other
			chosen = caller
		}
	}
	return chosen
}

// addVerdict sets the traffic of the revisions, and the verdict. It also reads the hour before the period, so that these do not
// depend on its start.
func (s *Source) addVerdict(ctx context.Context, r *reader, chosen choice, w *apiv1.Workload, p Span) {
	extended := *w
	extended.Revisions = slices.Clone(w.Revisions)
	earlier, _ := r.revisionsIn(ctx, s.Revisions, w, Span{From: p.From - warmUp - sampleLength, To: p.From})
	for _, e := range earlier {
		i := slices.IndexFunc(w.Revisions, func(r apiv1.Revision) bool { return r.Name == e.Name })
		if i < 0 {
			extended.Revisions = append(extended.Revisions, apiv1.Revision{Name: e.Name, First: e.First, Last: e.Last})
		} else if e.First > 0 {
			extended.Revisions[i].First = e.First
		}
	}
	c := r.compareRevisions(ctx, chosen.judged(), &extended, maxRevisions)
	for i := range w.Revisions {
		w.Revisions[i].Traffic = c.revisions[i].Traffic
	}
	if r.err == nil {
		w.Regressed = c.outcome == worse
		w.Verdict = strings.TrimSpace(c.text + " " + w.Verdict)
	}
}
