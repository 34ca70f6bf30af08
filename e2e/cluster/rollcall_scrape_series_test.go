package main

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// maxMissed is how many scrapes of a target the update of an agent may cost.
const maxMissed = 2

// compareSeries compares the names and labels of all scraped series at a time.
func (s *scraping) compareSeries(at time.Time) {
	const all = "{" + scrapedJobs + "}"
	ours, warnings := s.evaluate(s.url, all, at, at, monitorInterval)
	theirs, _ := s.evaluate(s.prometheus, all, at.Add(-skew), at.Add(skew), monitorInterval)
	missing, surplus := differingSeries(ours, theirs)
	if len(missing)+len(surplus)+len(warnings) > 0 {
		s.Errorf("%d series are missing: %.500s\n%d are not in Prometheus: %.500s\nwarnings %q",
			len(missing), fmt.Sprint(missing), len(surplus), fmt.Sprint(surplus), warnings)
	}
	unlisted, _ := s.evaluate(s.url, "count by (__name__) ("+all+")", at, at, monitorInterval)
	metrics := len(unlisted)
	for _, name := range s.metricNames(s.url, at) {
		delete(unlisted, fmt.Sprint(map[string]string{"__name__": name}))
	}
	if metrics == 0 || len(unlisted) > 0 {
		s.Errorf("of %d metrics, these are not among the values of __name__: %v", metrics, unlisted)
	}
	s.Logf("compared %d series of %d metrics", len(ours), metrics)
}

// differingSeries returns the series that only Prometheus has, at all steps within the skew, and those that only Rollcall has.
func differingSeries(ours, theirs curves) (missing, surplus []string) {
	const steps = int(2*skew/monitorInterval) + 1
	for key, values := range theirs {
		if ours[key] == nil && len(values) == steps {
			missing = append(missing, key)
		}
	}
	for key := range ours {
		if theirs[key] == nil {
			surplus = append(surplus, key)
		}
	}
	return missing, surplus
}

// metricNames returns the names of the scraped metrics in the window before a time, as Grafana's metric browser does.
func (s *scraping) metricNames(server string, at time.Time) []string {
	s.Helper()
	var r struct{ Data, Warnings []string }
	address := fmt.Sprintf("%s/api/v1/label/__name__/values?start=%d&end=%d&match[]=%s",
		server, at.Add(-rateWindow).Unix(), at.Unix(), url.QueryEscape("{"+scrapedJobs+"}"))
	err := getJSON(s.Context(), plainClient(), address, "", &r)
	if err != nil || len(r.Data) == 0 || len(r.Warnings) > 0 {
		s.Errorf("%s: %d names, warnings %q, %v", address, len(r.Data), r.Warnings, err)
	}
	return r.Data
}

// samples returns Rollcall's raw samples of a selector in a period.
func (s *scraping) samples(selector string, start, end time.Time) (curves, []string) {
	s.Helper()
	r, err := queryAt(s.Context(), s.url, fmt.Sprintf("%s[%.0fs]", selector, end.Sub(start).Seconds()), end)
	if err != nil || len(r.Data.Result) == 0 {
		s.Errorf("%s: %d series, %v", selector, len(r.Data.Result), err)
	}
	return curvesOf(r), r.Warnings
}

// afterOutage returns the leeway for a period in which agents were down. It counts the scrapes that the windows lack.
func (s *scraping) afterOutage(start, end time.Time) leeway {
	all, warnings := s.samples("up{"+scrapedJobs+"}", start.Add(-rateWindow-monitorInterval), end)
	missed := 0
	for _, values := range all {
		times := slices.Sorted(maps.Keys(values))
		scheduled := 1 + int(math.Round((times[len(times)-1]-times[0])/monitorInterval.Seconds()))
		missed = max(missed, scheduled-len(times))
	}
	s.Logf("a target lacks at most %d scrapes", missed)
	if missed > maxMissed || missed > 0 && len(warnings) == 0 {
		s.Errorf("want at most %d, with a warning; got %q and %v", maxMissed, warnings, all)
	}
	return leeway{skew: skew, missed: missed, mayWarn: true}
}

// awaitAllScrapes waits until the period in which afterOutage counts lacks no scrape of an earlier outage.
func (s *scraping) awaitAllScrapes() {
	const period = rateWindow + monitorInterval
	s.awaitSeries(fmt.Sprintf("min(count_over_time(up{%s}[%v])) >= %d", scrapedJobs, period, period/monitorInterval))
}

// checkLossReported checks that a period in which a node lost power has a warning about the node's last scrapes.
func (s *scraping) checkLossReported(n *cluster.Node, start, end time.Time) {
	_, warnings := s.samples("up{"+scrapedJobs+"}", start.Add(-queryStep), end)
	all := strings.Join(warnings, "\n")
	if !strings.Contains(all, n.Name) || !strings.Contains(all, "its last scrapes") {
		s.Errorf("got the warnings %q, want one about the last scrapes of %s", warnings, n.Name)
	}
}

// A recording has the samples of a period in the past.
type recording struct {
	start, end time.Time
	samples    curves
	warned     bool
}

const recordedSeries = `{__name__=~"up|shop_.+|coredns_dns_.+|apiserver_request_total",` + scrapedJobs + "}"

func (s *scraping) recordSamples(start, end time.Time) recording {
	samples, warnings := s.samples(recordedSeries, start, end)
	return recording{start, end, samples, len(warnings) > 0}
}

// awaitHistory waits until a new aggregator has found the copies with the recorded period, which must be complete.
func (r recording) awaitHistory(s *scraping) {
	s.eventually("the recorded period is complete", func(ctx context.Context) error {
		result, err := queryAt(ctx, s.url, fmt.Sprintf("up{%s}[%.0fs]", scrapedJobs, r.end.Sub(r.start).Seconds()), r.end)
		if err == nil && len(result.Warnings) > 0 {
			err = fmt.Errorf("warnings %q", result.Warnings)
		}
		return err
	})
}

// check checks that Rollcall still returns exactly the recorded samples.
func (r recording) check(s *scraping) {
	now, warnings := s.samples(recordedSeries, r.start, r.end)
	if warned := len(warnings) > 0; warned != r.warned {
		s.Errorf("got the warnings %q, want any: %v", warnings, r.warned)
	}
	for key, want := range r.samples {
		if !maps.Equal(now[key], want) {
			s.Fatalf("%s has %v, and had %v", key, now[key], want)
		}
	}
	if len(now) != len(r.samples) {
		s.Errorf("there were %d series", len(r.samples))
	}
}
