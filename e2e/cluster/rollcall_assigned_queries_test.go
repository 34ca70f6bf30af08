package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// compareOutsideSeries compares names and labels before and after the moves. It omits the API server, of which Rollcall
// keeps only some metrics.
func (o *takeover) compareOutsideSeries() {
	const all = "{" + assignedJobs + `,job!="apiserver"}`
	for _, at := range []time.Time{o.start, o.end} {
		ours, warnings := o.evaluate(o.url, all, at, at, monitorInterval)
		theirs, _ := o.evaluate(o.prometheus, all, at.Add(-skew), at.Add(skew), monitorInterval)
		missing, surplus := differingSeries(ours, theirs)
		if len(missing)+len(surplus)+len(warnings) > 0 {
			o.Errorf("at %s, missing %q\nnot in Prometheus %q\nwarnings %q", at.Format(time.TimeOnly), missing, surplus, warnings)
		}
		o.Logf("compared %d series", len(ours))
	}
}

// A scrapeGap lasts from the last stored scrape before the node's death to the first one after it.
type scrapeGap struct{ last, next time.Time }

// gaps returns the gap of each target of a job. No other scrape may be missing.
func (o *takeover) gaps(job string) (all []scrapeGap) {
	up, _ := o.samples(fmt.Sprintf("up{job=%q}", job), o.start.Add(-monitorInterval), o.end)
	for key, values := range up {
		o.Logf("the samples of %s have the distances %v", key, distancesOf(values))
		times := slices.Sorted(maps.Keys(values))
		for i := 1; i < len(times); i++ {
			g := scrapeGap{time.UnixMilli(int64(times[i-1] * 1000)), time.UnixMilli(int64(times[i] * 1000))}
			switch {
			case g.last.Before(o.died) && g.next.After(o.died):
				o.Logf("its gap is from %v before the death to %v after it", o.died.Sub(g.last).Round(time.Second), g.next.Sub(o.died).Round(time.Second))
				all = append(all, g)
			case g.next.Sub(g.last) > 2*monitorInterval-jitter:
				o.Errorf("%s lacks a scrape after %s", key, g.last.Format(time.TimeOnly))
			}
		}
	}
	if len(all) != len(up) {
		o.Errorf("%d of %d targets of %s have samples on both sides of the death", len(all), len(up), job)
	}
	return all
}

// A comparedJob has the queries of one job.
type comparedJob struct {
	name string
	// counter, if not empty, selects one series that grows at a constant rate.
	counter string
	panels  []panel
}

func comparedJobs() []comparedJob {
	outside := func(name string) comparedJob {
		counter := fmt.Sprintf("outside_requests_total{job=%q}", name)
		return comparedJob{name, counter, []panel{
			{counter, exact, growing},
			{fmt.Sprintf("sum(outside_requests_in_flight{job=%q})", name), exact, level},
		}}
	}
	return []comparedJob{
		{"apiserver", `apiserver_request_total{resource="podtemplates",verb="LIST",scope="namespace",code="200"}`, []panel{
			{`process_start_time_seconds{job="apiserver"}`, exact, level},
			{`sum by (verb, code) (apiserver_request_total{job="apiserver"})`, exact, growing},
		}},
		outside("database"),
		outside("machine"),
		{"site", "", []panel{
			{`probe_success`, exact, level},
			{`probe_http_status_code`, exact, level},
			{`sum(up{job="site"})`, exact, level},
		}},
	}
}

// compareJob checks that a job is never down, and that each step has either Prometheus' result or a warning.
func (o *takeover) compareJob(job comparedJob) {
	if job.name == "apiserver" {
		o.skipIfAPIServerStarved()
	}
	down, _ := o.evaluate(o.url, fmt.Sprintf("up{job=%q} == 0", job.name), o.start, o.end, queryStep)
	if len(down) > 0 {
		o.Errorf("targets are down: %v", down)
	}
	gaps := o.gaps(job.name)
	for _, p := range job.panels {
		o.comparePanel(p, gaps)
	}
	if job.counter != "" {
		o.compareRates(job.counter)
	}
}

// skipIfAPIServerStarved skips a subtest if a scrape of the API server has reached the default timeout of 10 s. On a busy
// machine, that can happen for only one of the two servers.
func (o *takeover) skipIfAPIServerStarved() {
	for _, server := range []string{o.url, o.prometheus} {
		slow, _ := o.evaluate(server, `scrape_duration_seconds{job="apiserver"} >= 10`, o.start, o.end.Add(skew), queryStep)
		if len(slow) > 0 {
			o.Skipf("a scrape by %s has timed out: %v", server, slow)
		}
	}
}

// comparePanel allows a warning only within a gap, and requires one once a scrape is overdue.
func (o *takeover) comparePanel(p panel, gaps []scrapeGap) {
	theirs, _ := o.evaluate(o.prometheus, p.query, o.start.Add(-skew), o.end.Add(skew), queryStep)
	if len(theirs) == 0 {
		o.Errorf("%s has no series in Prometheus", p.query)
	}
	var compared, warned int
	for at := o.start; !at.After(o.end); at = at.Add(queryStep) {
		lacksScrapeFor := func(d time.Duration) bool {
			return slices.ContainsFunc(gaps, func(g scrapeGap) bool { return at.Sub(g.last) > d && at.Before(g.next) })
		}
		ours, warnings := o.evaluate(o.url, p.query, at, at, queryStep)
		if len(warnings) > 0 {
			warned++
			if !lacksScrapeFor(0) {
				o.Errorf("%s lacks no scrape at %s, but has the warnings %q", p.query, at.Format(time.TimeOnly), warnings)
			}
			continue
		}
		if lacksScrapeFor(overdue) {
			o.Errorf("%s lacks a scrape at %s, but has no warning", p.query, at.Format(time.TimeOnly))
		}
		compared++
		either := maps.Clone(theirs)
		maps.Copy(either, ours)
		for key := range either {
			if err := p.compare(ours[key], theirs[key], at, at, leeway{}); err != nil {
				o.Errorf("%s: %s %v", p.query, key, err)
			}
		}
	}
	o.Logf("%s: compared %d steps; %d others have a warning", p.query, compared, warned)
}

// compareRates checks rates whose window contains both moves. They must be close to those of Prometheus, which has other
// samples, and equal to the slope of Rollcall's own samples.
func (o *takeover) compareRates(counter string) {
	window := o.end.Sub(o.start)
	samples, _ := o.samples(counter, o.start, o.end)
	slope := totalSlope(samples)
	for form, want := range map[string]float64{
		"rate(%s[%v])":          slope,
		"sum(rate(%s[%v]))":     slope,
		"sum(increase(%s[%v]))": slope * window.Seconds(),
	} {
		query := fmt.Sprintf(form, counter, window)
		ours := o.valueAtEnd(o.url, query)
		theirs := o.valueAtEnd(o.prometheus, query)
		o.Logf("%s is %g, and %g in Prometheus", query, ours, theirs)
		// Times in Unix seconds are rounded to 0.2 µs, which is more than exact allows.
		const rounding = 1e-7
		agrees := math.Abs(ours/want-1) <= rounding && math.Abs(ours/theirs-1) <= timing
		if !agrees {
			o.Errorf("want %g, from the samples %v", want, samples)
		}
	}
}

// valueAtEnd returns the only value of a query, or NaN. The result must be complete.
func (o *takeover) valueAtEnd(server, query string) float64 {
	r, err := queryAt(o.Context(), server, query, o.end)
	if err != nil || len(r.Data.Result) != 1 {
		o.Errorf("%s at %s: %+v, %v", query, server, r, err)
		return math.NaN()
	}
	if len(r.Warnings) > 0 {
		o.Errorf("%s at %s has the warnings %q", query, server, r.Warnings)
	}
	return r.Data.Result[0].Value.value
}

// totalSlope adds up the growth per second of all series, from the first sample of each to its last.
func totalSlope(all curves) (total float64) {
	for _, values := range all {
		times := slices.Sorted(maps.Keys(values))
		first, last := times[0], times[len(times)-1]
		total += (values[last] - values[first]) / (last - first)
	}
	return total
}
