package main

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

const (
	// maxMissed is how many scrapes of a target the update of an agent may cost.
	maxMissed = 2
	// jitter is how far a scrape may be off its schedule. Prometheus extrapolates a rate over that much more than the interval.
	jitter = monitorInterval / 10
	// lookBehind is the time before an update whose scrapes are in the windows of the compared queries.
	lookBehind = rateWindow + monitorInterval

	allUp = "up{" + scrapedJobs + "}"
)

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

// afterUpdate returns the leeway for a period in which agents were replaced. A window over that period must have a warning
// if a scrape is lost, and none if all scrapes were only late.
func (s *scraping) afterUpdate(start, end time.Time) leeway {
	all, warnings := s.samples(allUp, start.Add(-lookBehind), end)
	longest := monitorInterval
	for _, key := range slices.Sorted(maps.Keys(all)) {
		distances := distancesOf(all[key])
		s.Logf("the samples of %s have the distances %v", key, distances)
		for _, d := range distances {
			longest = max(longest, d)
		}
	}
	lost := int((longest+jitter)/monitorInterval) - 1
	s.Logf("a target lacks at most %d scrapes; warnings %q", lost, warnings)
	// Between the two limits of the distance, the warning depends on the interval that the agent has measured.
	switch {
	case lost > maxMissed:
		s.Errorf("want at most %d", maxMissed)
	case longest >= 2*monitorInterval && len(warnings) == 0:
		s.Error("a scrape is lost without a warning")
	case longest < 2*(monitorInterval-jitter) && len(warnings) > 0:
		s.Error("there is a warning, although no scrape is lost")
	}
	// rate replaces a scrape that is only late. After a lost one, it reads the late one at its own time, and warns.
	if lost > 0 {
		lost++
	}
	return leeway{skew: skew, missed: lost, mayWarn: true}
}

// distancesOf returns the times between the consecutive samples of a series.
func distancesOf(values map[float64]float64) (distances []time.Duration) {
	times := slices.Sorted(maps.Keys(values))
	for i := 1; i < len(times); i++ {
		distance := time.Duration((times[i] - times[i-1]) * float64(time.Second))
		distances = append(distances, distance.Round(time.Millisecond))
	}
	return distances
}

// awaitAllScrapes waits until the time before an update lacks no scrape of an earlier outage.
func (s *scraping) awaitAllScrapes() {
	s.eventually("no recent scrape is lost", func(ctx context.Context) error {
		return s.isComplete(ctx, lastStep().Add(-lookBehind), lastStep())
	})
}

// isComplete returns an error if the scrapes of a period have a warning.
func (s *scraping) isComplete(ctx context.Context, start, end time.Time) error {
	r, err := queryAt(ctx, s.url, fmt.Sprintf("%s[%.0fs]", allUp, end.Sub(start).Seconds()), end)
	if err == nil && len(r.Warnings) > 0 {
		err = fmt.Errorf("warnings %q", r.Warnings)
	}
	return err
}

// checkLossReported checks a period in which a node lost power. The node may have made scrapes that it had not copied yet, so
// a window over them has a warning. That concerns neither other targets nor the end of the period, when its targets are down.
func (s *scraping) checkLossReported(n *cluster.Node, start, end time.Time) {
	start = start.Add(-2 * labelled.ScrapeSlot)
	_, warnings := s.samples(allUp, start, end)
	s.Logf("the warnings about the loss are %q", warnings)
	if len(warnings) != 1 || !strings.Contains(warnings[0], "target") || !strings.Contains(warnings[0], " on node "+n.Name) {
		s.Errorf("want one about the targets on %s", n.Name)
	}
	if _, warnings := s.samples(`up{job="apiserver"}`, start, end); len(warnings) > 0 {
		s.Errorf("a target of another node has the warnings %q", warnings)
	}
	for query, want := range map[string]int{
		fmt.Sprintf(`count(up{job="checkout",node=%q} == 0)`, n.Name): 1,
		`count(shop_requests_in_flight)`:                              s.nodes,
	} {
		r, err := queryAt(s.Context(), s.url+"/strict", query, end)
		if err != nil || len(r.Warnings) > 0 || len(r.Data.Result) != 1 || r.Data.Result[0].Value.value != float64(want) {
			s.Errorf("%s: %+v, %v; want %d without a warning", query, r, err, want)
		}
	}
}

// A recording has the samples of a period in the past.
type recording struct {
	start, end time.Time
	samples    curves
	warnings   []string
}

const recordedSeries = `{__name__=~"up|shop_.+|coredns_dns_.+|apiserver_request_total",` + scrapedJobs + "}"

func (s *scraping) recordSamples(start, end time.Time) recording {
	samples, warnings := s.samples(recordedSeries, start, end)
	return recording{start, end, samples, warnings}
}

// awaitHistory waits until a new aggregator has found the copies with the recorded period, which must be complete.
func (r recording) awaitHistory(s *scraping) {
	s.eventually("the recorded period is complete", func(ctx context.Context) error {
		return s.isComplete(ctx, r.start, r.end)
	})
}

// check checks that Rollcall still returns exactly the recorded samples.
func (r recording) check(s *scraping) {
	now, warnings := s.samples(recordedSeries, r.start, r.end)
	if (len(warnings) > 0) != (len(r.warnings) > 0) {
		s.Errorf("the warnings are %q, and were %q", warnings, r.warnings)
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
