package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A promResult is the response to a PromQL query.
type promResult struct {
	Data struct {
		Result []struct {
			Metric map[string]string
			Value  promPoint
			Values []promPoint
		}
	}
	Warnings []string
}

// A promPoint is a value at a time in Unix seconds.
type promPoint struct{ at, value float64 }

func (p *promPoint) UnmarshalJSON(text []byte) error {
	var pair [2]json.RawMessage
	err := json.Unmarshal(text, &pair)
	if err == nil {
		p.at, err = strconv.ParseFloat(string(pair[0]), 64)
	}
	if err == nil {
		p.value, err = strconv.ParseFloat(strings.Trim(string(pair[1]), `"`), 64) // It may be NaN.
	}
	return err
}

// getJSON decodes a response. Any status but 200 is an error.
func getJSON(ctx context.Context, client *http.Client, address, token string, response any) error {
	status, body, err := send(ctx, client, address, token)
	if err != nil {
		return err
	}
	if status != http.StatusOK {
		return fmt.Errorf("%s: %d: %.500s", address, status, body)
	}
	return json.Unmarshal([]byte(body), response)
}

// plainClient returns a client for ports without TLS.
func plainClient() *http.Client {
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
}

// queryAt sends an instant query to an aggregator or to Prometheus.
func queryAt(ctx context.Context, server, query string, at time.Time) (r promResult, err error) {
	err = getJSON(ctx, plainClient(), fmt.Sprintf("%s/api/v1/query?timeout=50s&time=%d&query=%s", server, at.Unix(), url.QueryEscape(query)), "", &r)
	return r, err
}

// instant returns the complete result of an instant query.
func (s *story) instant(server, query string, at time.Time) promResult {
	s.Helper()
	r, err := queryAt(s.Context(), server, query, at)
	if err != nil {
		s.Fatal(err)
	}
	if len(r.Warnings) > 0 {
		s.Errorf("%s: warnings %q", query, r.Warnings)
	}
	return r
}

// slots evaluates a query in each slot from the start of the story to end.
func (w *witness) slots(query string, end time.Time) (promResult, error) {
	return w.steps(query, end, slot)
}

// steps evaluates a query at each step from the start of the story to end.
func (w *witness) steps(query string, end time.Time, step time.Duration) (r promResult, err error) {
	err = getJSON(w.Context(), plainClient(), fmt.Sprintf("%s/api/v1/query_range?timeout=50s&start=%d&end=%d&step=%v&query=%s",
		w.url, w.start.Unix(), end.Unix(), step, url.QueryEscape(query)), "", &r)
	return r, err
}

// kubeNames returns the names of a server's metrics that begin with kube_, without those of recording rules
// and those that are scraped from the API server.
func (s *story) kubeNames(server string) []string {
	s.Helper()
	var r struct{ Data []string }
	if err := getJSON(s.Context(), plainClient(), server+"/api/v1/label/__name__/values", "", &r); err != nil {
		s.Fatal(err)
	}
	return slices.DeleteFunc(r.Data, func(name string) bool {
		isOther := strings.Contains(name, ":") || strings.HasPrefix(name, "kube_apiserver_")
		return isOther || !strings.HasPrefix(name, "kube_")
	})
}

// checkNames checks the list from which the reference derives the metrics that Rollcall lacks.
func (s *story) checkNames() {
	const file = "../../pkg/state/kubemetrics/testdata/kube-state-metrics.txt"
	listed := strings.Fields(s.readFile(file))
	_, exposition, err := send(s.Context(), plainClient(), "http://"+referenceAddress+"/metrics", "")
	if err != nil {
		s.Fatal(err)
	}
	declared := 0
	for line := range strings.Lines(exposition) {
		if rest, ok := strings.CutPrefix(line, "# TYPE "); ok {
			declared++
			if name, _, _ := strings.Cut(rest, " "); !slices.Contains(listed, name) {
				s.Errorf("kube-state-metrics has %s, which %s lacks", name, file)
			}
		}
	}
	offered := s.kubeNames("http://" + s.aggregator().Status.PodIP + ":8000")
	for _, name := range offered {
		if !slices.Contains(listed, name) {
			s.Errorf("Rollcall offers %s, which %s lacks", name, file)
		}
	}
	if declared == 0 || len(offered) == 0 {
		s.Error("no names")
	}
	s.Logf("%d names are listed, kube-state-metrics declares %d, and Rollcall offers %d", len(listed), declared, len(offered))
}

// awaitCoverage waits until the aggregator has found the history of all nodes.
func (w *witness) awaitCoverage() {
	const within = 90 * time.Second
	for began := time.Now(); ; time.Sleep(time.Second) {
		r, err := w.slots(`count(kube_pod_info) + count(kube_deployment_created) + count(container_memory_working_set_bytes)`, w.end)
		if err == nil && len(r.Warnings) == 0 {
			return
		}
		if time.Since(began) > within {
			w.Fatalf("not complete within %v: %v, %q", within, err, r.Warnings)
		}
	}
}

// A timeline holds the values of a series by time. It lacks the times at which the series is absent.
type timeline map[float64]float64

// at returns the value at a time as text, so that absence compares like a value.
func (l timeline) at(t float64) string {
	if v, ok := l[t]; ok {
		return strconv.FormatFloat(v, 'g', 15, 64)
	}
	return "absent"
}

// timelines returns the series of a result by their labels, without those of the target.
func timelines(r promResult) map[string]timeline {
	all := map[string]timeline{}
	for _, series := range r.Data.Result {
		var labels []string
		for _, name := range slices.Sorted(maps.Keys(series.Metric)) {
			if name != "__name__" && name != "job" && name != "instance" {
				labels = append(labels, fmt.Sprintf("%s=%q", name, series.Metric[name]))
			}
		}
		l := timeline{}
		for _, p := range series.Values {
			l[p.at] = p.value
		}
		all["{"+strings.Join(labels, ",")+"}"] = l
	}
	return all
}

// A comparison counts the points of all series by their outcome.
type comparison struct {
	// scrapes holds the times of Prometheus' successful scrapes.
	scrapes []float64
	// first and last are the slots that are compared.
	first, last float64

	series, points int
	// late counts the points that are equal within a slot, but not within two scrapes.
	late int
	// brief lists the points that no scrape saw because their state was too short.
	brief []string
}

// seen reports whether a scrape near a time saw a value.
func (c *comparison) seen(theirs timeline, value string, t float64, within time.Duration) bool {
	return slices.ContainsFunc(c.scrapes, func(s float64) bool { return math.Abs(s-t) <= within.Seconds() && theirs.at(s) == value })
}

// periodAt returns the period [from, to) around t in which a series has the same value.
func (c *comparison) periodAt(ours timeline, t float64) (from, to float64) {
	value := ours.at(t)
	from, to = t, t
	for from > c.first && ours.at(from-1) == value {
		from--
	}
	for to <= c.last+slot.Seconds() && ours.at(to) == value {
		to++
	}
	return from, to
}

// canMiss reports whether a state was so short that Prometheus could have missed it. Rollcall rounds
// times down, so the first second does not count. One scrape may still fall within the state, because
// kube-state-metrics may lag.
func (c *comparison) canMiss(from, to float64) bool {
	first, _ := slices.BinarySearch(c.scrapes, from+1)
	end, _ := slices.BinarySearch(c.scrapes, to)
	return end-first <= 1
}

// add compares one series, which either side may lack, and describes its first difference. ours has a
// step of one second, because slots do not show how long a state lasts: a crashing container may be
// in the same state for a moment in one slot, and again in the next.
func (c *comparison) add(name string, ours, theirs timeline) (difference string) {
	// maxMissed limits the consecutive slots whose state no scrape saw. A longer run is unlikely to be a coincidence.
	const maxMissed = 2
	c.series++
	missed := 0
	for t := c.first; t <= c.last; t += slot.Seconds() {
		value := ours.at(t)
		if _, ok := ours[t]; ok {
			c.points++
		}
		if c.seen(theirs, value, t, slot) {
			missed = 0
			if !c.seen(theirs, value, t, 2*scrapeInterval) {
				c.late++
			}
			continue
		}
		missed++
		from, to := c.periodAt(ours, t)
		switch {
		case missed <= maxMissed && c.canMiss(from, to):
			c.brief = append(c.brief, fmt.Sprintf("%s is %s from %.0f to %.0f", name, value, from, to))
		case difference == "":
			next, _ := slices.BinarySearch(c.scrapes, t)
			scraped := theirs.at(c.scrapes[min(next, len(c.scrapes)-1)])
			difference = fmt.Sprintf("%s is %s at %.0f (%.0f s after the start; from %.0f to %.0f), but %s in the next scrape",
				name, value, t, t-c.first, from, to, scraped)
		}
	}
	return difference
}

// compareSeries compares each kube_* series in each slot. A scrape at most one slot away must have
// seen Rollcall's value, or the absence of the series, unless the state was too short to be scraped.
func (w *witness) compareSeries() {
	const (
		// shown limits the differences that are printed for one metric.
		shown = 4
		// briefShare limits the share of points whose state no scrape saw. Each run of the CronJob
		// adds some, because its pod goes through several states in the first second of a slot.
		briefShare = 0.01
	)
	now := time.Now()
	end := now.Truncate(slot)
	window := fmt.Sprintf("[%.0fs]", (now.Sub(w.start) + slot).Seconds())
	c := comparison{first: float64(w.start.Unix()), last: float64(end.Add(-slot).Unix())}
	for _, p := range w.instant(w.prometheus, "up"+window, now).Data.Result[0].Values {
		if p.value == 1 {
			c.scrapes = append(c.scrapes, p.at)
		}
	}

	var empty []string
	warned := map[string]bool{}
	names := w.kubeNames(w.url)
	for _, name := range names {
		r, err := w.steps(name, end, time.Second)
		if err != nil {
			w.Error(err)
			continue
		}
		for _, warning := range r.Warnings {
			if !warned[warning] {
				warned[warning] = true
				w.Errorf("%s: warning: %s", name, warning)
			}
		}
		ours, theirs := timelines(r), timelines(w.instant(w.prometheus, name+window, now))
		if len(ours) != len(r.Data.Result) {
			w.Errorf("%s has series that differ only in the labels of the target", name)
		}
		either := maps.Clone(ours)
		maps.Copy(either, theirs)
		if len(either) == 0 {
			empty = append(empty, name)
		}
		var differences []string
		for _, labels := range slices.Sorted(maps.Keys(either)) {
			if d := c.add(name+labels, ours[labels], theirs[labels]); d != "" {
				differences = append(differences, d)
			}
		}
		if n := len(differences); n > 0 {
			w.Errorf("%d of %d series of %s differ:\n%s", n, len(either), name, strings.Join(differences[:min(n, shown)], "\n"))
		}
	}
	w.Logf("%d metrics, %d series, %d points; %d differ by more than %v, and no scrape saw %d; neither side has %v",
		len(names), c.series, c.points, c.late, 2*scrapeInterval, len(c.brief), empty)
	if len(c.brief) > 0 {
		w.Logf("no scrape saw:\n%s", strings.Join(c.brief[:min(len(c.brief), 10*shown)], "\n"))
	}
	if c.points == 0 || float64(len(c.brief)) > briefShare*float64(c.points) {
		w.Errorf("no scrape saw %d of %d points", len(c.brief), c.points)
	}
}
