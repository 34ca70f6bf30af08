package simulated

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	promvalue "github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/promql"
)

// The allowances of the judge of scraped series. Within them, a result may be called complete or not.
const (
	// scrapeGrace is how late a scrape may be in a complete result, unless half an interval is shorter. It is Prometheus'
	// default timeout, for which its own results lack a scrape too.
	scrapeGrace = 10 * time.Second
	// firstScrapeWithin is how many intervals the first scrape of a new target may take, as in Prometheus.
	firstScrapeWithin = 1
	// unsavedFor is the time before a crash whose scrapes may be in no copy. For as long after it, no copy shows
	// whether the agent was still scraping.
	unsavedFor = 15 * time.Second
	// watchDelay is how long Rollcall may take to act on a change at the API server. Aggregators poll once a second, and
	// their records have whole seconds. Until Kubernetes has reported a dead node, its scrapes are missing like any others.
	watchDelay = 3 * time.Second
	// catchUpTime is how long a new agent may take to begin its overdue scrapes. Until then, a target without any series
	// may still count as missing.
	catchUpTime = 3 * time.Second
	// rounding allows for the periods of the coverage, which have whole seconds.
	rounding = time.Second
)

// notYet is the time of an event that has not happened. All times of the truth are since the fleet began.
const notYet = 1000 * time.Hour

// A scrapedJob is an application with a namespace and a monitor of its own. Each pod serves a gauge and a counter.
type scrapedJob struct {
	namespace, name string
	interval        time.Duration
	gauge, counter  string
	// reportsOn, if not empty, is the namespace that a trusted job with honorLabels gives its series.
	reportsOn string
	// edits counts the edits of its monitor. Each changes a label of its targets.
	edits int
}

func (j *scrapedJob) label() string { return j.namespace + "/" + j.name }

func (j *scrapedJob) metrics() []string { return []string{j.gauge, j.counter, "up"} }

// A trueTarget records what happened to a target, and which scrapes it served.
type trueTarget struct {
	*scrapedJob
	app           *application
	pod, node     string
	born, deleted time.Duration
	// died is when its node went down, and reported when Kubernetes reported that or deleted the Node.
	died, reported time.Duration
	// age is that of its pod when it was born, and edits counts the edits of its monitor until then.
	age   time.Duration
	edits int
	// heir is the target that an edit of the monitor has put in its place, or nil.
	heir *trueTarget
	// replacedBy is when the newest pod of its job must have been scraped, as of its deletion. Its series may last until then.
	replacedBy time.Duration
	// unwatched is set if no aggregator ran at its birth. Its agent may then report the first scrape of its schedule as missed.
	unwatched bool

	mu       sync.Mutex
	requests []servedScrape
	// oversized is set while its response exceeds the agents' limit.
	oversized bool
}

// A servedScrape is a request that a target has served.
type servedScrape struct {
	at time.Duration
	// value is that of the gauge and of the counter. It grows, so each scrape changes a result.
	value float64
	// discarded is set if the response exceeded the agent's limit, and unsaved if the agent crashed within [unsavedFor].
	discarded, unsaved bool
}

// serve records a scrape, and returns its response.
func (t *trueTarget) serve(age time.Duration) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := servedScrape{at: t.born - t.age + age, value: 100 + age.Seconds() + age.Seconds()*age.Seconds()/1000, discarded: t.oversized}
	t.requests = append(t.requests, s)
	var own string
	if t.reportsOn != "" {
		own = fmt.Sprintf("{namespace=%q}", t.reportsOn)
	}
	var text strings.Builder
	for _, metric := range []string{t.gauge, t.counter} {
		fmt.Fprintf(&text, "%s%s %v\n", metric, own, s.value)
		for i := 0; t.oversized && i < namespaceSeries; i++ {
			fmt.Fprintf(&text, "%s{user=\"%d\"} 1\n", metric, i)
		}
	}
	return text.String()
}

func (t *trueTarget) setOversized(oversized bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.oversized = oversized
}

// noteCrash records that the target's agent has stopped without a warning.
func (t *trueTarget) noteCrash(now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, s := range t.requests {
		if s.at >= now-unsavedFor {
			t.requests[i].unsaved = true
		}
	}
}

// labels returns the labels of a series, as far as queries use them.
func (t *trueTarget) labels(metric string) labels.Labels {
	namespace := t.namespace
	if t.reportsOn != "" && metric != "up" {
		namespace = t.reportsOn
	}
	return labels.FromStrings("__name__", metric, "namespace", namespace, "job", t.label(), "pod", t.pod, "container", "app", "edits", fmt.Sprint(t.edits))
}

// served returns all scrapes, and saved those that no crash can have lost.
func (t *trueTarget) served() []servedScrape {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.requests)
}

func (t *trueTarget) saved() []servedScrape {
	return slices.DeleteFunc(t.served(), func(s servedScrape) bool { return s.unsaved })
}

// withoutLastUnsaved returns the served scrapes without the last one that a crash may have taken.
func (t *trueTarget) withoutLastUnsaved() []servedScrape {
	all := t.served()
	for i, s := range slices.Backward(all) {
		if s.unsaved {
			return slices.Delete(all, i, i+1)
		}
	}
	return all
}

// aligned returns some scrapes as a rate reads them: a late one is interpolated at its scheduled time, and an extra one is
// omitted.
func (t *trueTarget) aligned(scrapes []servedScrape) (all []servedScrape) {
	for i, s := range scrapes {
		beginsSchedule := i+1 < len(scrapes) && t.isScheduled(scrapes[i+1].at-s.at)
		if i == 0 || beginsSchedule {
			all = append(all, s)
			continue
		}
		previous := all[len(all)-1]
		switch distance := s.at - previous.at; {
		case s.discarded, previous.discarded, t.isScheduled(distance), distance > 2*t.interval:
			all = append(all, s)
		case distance > t.interval:
			s.at = previous.at + t.interval
			s.value = previous.value + (s.value-previous.value)*float64(t.interval)/float64(distance)
			all = append(all, s)
		}
	}
	return all
}

// isScheduled reports whether a distance is about a multiple of the interval.
func (t *trueTarget) isScheduled(distance time.Duration) bool {
	return (distance - distance.Round(t.interval)).Abs() < time.Second
}

// An ending is when a target's node went down, and when its series ended with its pod.
type ending struct{ down, removed time.Duration }

// earliestEnding returns the earliest ending that a result may have at the time now.
func (t *trueTarget) earliestEnding(now time.Duration) ending {
	e := ending{down: notYet, removed: t.deleted - rounding}
	if t.heir != nil {
		e.removed = t.heir.firstScrapeOr(t.heir.earliestEnding(now).removed)
	}
	if t.reported <= now {
		e.down = t.died - unsavedFor
	}
	if t.reported <= now && t.deleted < t.died+unsavedFor { // Nothing may have shown yet that the node was down.
		e.removed = min(e.removed, e.down)
	}
	return e
}

// latestEnding returns the latest ending that a result may have at the time now. Prometheus notices both events at its
// next scrape, which may be late.
func (t *trueTarget) latestEnding(now time.Duration) ending {
	e := ending{down: notYet, removed: max(t.scheduledAfter(t.deleted+watchDelay)+scrapeGrace, t.replacedBy)}
	if t.heir != nil {
		e.removed = t.heir.firstScrapeOr(t.heir.latestEnding(now).removed)
	}
	if t.reported+watchDelay <= now {
		e.down = max(t.scheduledAfter(t.died), t.died+unsavedFor)
	}
	return e
}

func (t *trueTarget) firstScrapeOr(otherwise time.Duration) time.Duration {
	if served := t.served(); len(served) > 0 {
		return served[0].at
	}
	return otherwise
}

// scheduledAfter returns the first time after at that is a whole number of intervals after the last scrape.
func (t *trueTarget) scheduledAfter(at time.Duration) time.Duration {
	served := t.served()
	if len(served) == 0 {
		return at + t.interval
	}
	last := served[len(served)-1].at
	return last + (max(at-last, 0)/t.interval+1)*t.interval
}

// series returns what a Prometheus stores of a metric, given its scrapes. epoch is in Unix seconds.
func (t *trueTarget) series(metric string, scrapes []servedScrape, e ending, epoch int64, now time.Duration) promql.Series {
	s := promql.Series{Metric: t.labels(metric)}
	add := func(at time.Duration, v float64) {
		s.Floats = append(s.Floats, promql.FPoint{T: epoch*1000 + at.Milliseconds(), F: v})
	}
	end := min(e.down, e.removed)
	for _, scrape := range scrapes {
		if metric == "up" {
			scrape.value = 1
		}
		if !scrape.discarded && scrape.at < end {
			add(scrape.at, scrape.value)
		}
	}
	if metric == "up" {
		for at := e.down; at < min(e.removed, now+t.interval); at += t.interval {
			add(at, 0)
		}
		end = e.removed
	}
	add(end, math.Float64frombits(promvalue.StaleNaN))
	return s
}

// A trueLapse is a time in which a central Prometheus would have scraped a target, and Rollcall has stored nothing.
type trueLapse struct {
	// due is the time of the first scrape that is missing. From overdue on, a result lacks it.
	due, overdue, until time.Duration
	// bridged is set if the same series have samples at previous and at until.
	bridged  bool
	previous time.Duration
}

// lapses returns the lapses between some scrapes. The first was due at firstDue, and none from end on.
func (t *trueTarget) lapses(scrapes []servedScrape, firstDue, end time.Duration) (all []trueLapse) {
	grace := min(scrapeGrace, t.interval/2)
	l := trueLapse{due: firstDue, overdue: firstDue + scrapeGrace}
	for _, s := range scrapes {
		if s.discarded { // Its other series are in no scrape.
			l = trueLapse{due: min(l.due, s.at), overdue: min(l.overdue, s.at)}
			continue
		}
		l.until = s.at
		if l.due < l.until {
			all = append(all, l)
		}
		l = trueLapse{due: s.at + t.interval, overdue: s.at + t.interval + grace, bridged: true, previous: s.at}
	}
	l.until = end
	l.bridged = false
	if l.due < l.until {
		all = append(all, l)
	}
	return all
}

// certainLapses returns the lapses that Rollcall must report at the time now, given the scrapes that were served.
func (t *trueTarget) certainLapses(served []servedScrape, now time.Duration) []trueLapse {
	end := t.deleted
	if t.reported <= now {
		end = min(end, t.died-unsavedFor)
	}
	return t.lapses(served, t.born+watchDelay+firstScrapeWithin*t.interval+scrapeGrace, end)
}

// possibleLapses returns the lapses that Rollcall may report at the time now.
func (t *trueTarget) possibleLapses(now time.Duration) []trueLapse {
	end := t.deleted + watchDelay
	if t.reported+watchDelay <= now && end > t.died {
		end = t.died + unsavedFor
	}
	firstDue := t.born + firstScrapeWithin*t.interval
	if t.unwatched {
		firstDue = t.born + watchDelay
	}
	saved := t.saved()
	all := t.lapsesFromBirth(saved, firstDue, end)
	if t.hasOnlyAnEarlyScrape(saved, min(end, now)) {
		all = append(all, t.lapsesFromBirth(saved[1:], firstDue, end)...)
	}
	return all
}

// hasOnlyAnEarlyScrape reports whether the first scrape came before aggregators could rely on it, and the second is missing at
// some time. The target then counts as never scraped; see ShortPauseSeconds in package targets.
func (t *trueTarget) hasOnlyAnEarlyScrape(scrapes []servedScrape, at time.Duration) bool {
	if len(scrapes) == 0 || scrapes[0].at > t.born+watchDelay+rounding {
		return false
	}
	if len(scrapes) > 1 {
		at = scrapes[1].at
	}
	return at > scrapes[0].at+t.interval+rounding
}

// lapsesFromBirth is like [trueTarget.lapses], with the allowances for a target that has no series yet.
func (t *trueTarget) lapsesFromBirth(scrapes []servedScrape, firstDue, end time.Duration) []trueLapse {
	all := t.lapses(scrapes, firstDue, end)
	if len(all) == 0 || all[0].due != firstDue {
		return all
	}
	first := &all[0]
	// An agent that receives a target after its first scrape was overdue marks that scrape as skipped, which gets no
	// grace. Prometheus has had the series since then.
	if wasSkipped := len(scrapes) > 0 && first.until > first.overdue; wasSkipped {
		first.overdue = first.due
	}
	first.until += catchUpTime
	return all
}

// String describes the target's life for a failed test. It omits the scrapes that were on time.
func (t *trueTarget) String() string {
	text := fmt.Sprintf("%s on %s: born %v", t.pod, t.node, t.born.Seconds())
	served := t.served()
	for i, s := range served {
		regular := i > 0 && i+1 < len(served) && served[i+1].at-s.at == t.interval && s.at-served[i-1].at == t.interval
		switch {
		case s.discarded:
			text += fmt.Sprint(", discarded ", s.at.Seconds())
		case s.unsaved:
			text += fmt.Sprint(", unsaved ", s.at.Seconds())
		case !regular:
			text += fmt.Sprint(", scraped ", s.at.Seconds())
		}
	}
	for i, at := range []time.Duration{t.died, t.reported, t.deleted} {
		if at != notYet {
			text += fmt.Sprint(", ", []string{"died ", "reported ", "deleted "}[i], at.Seconds())
		}
	}
	return text
}
