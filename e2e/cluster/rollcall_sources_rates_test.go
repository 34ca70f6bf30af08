package main

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
)

// rateTolerance is the share by which two rates of the same samples may differ. Nodes round a rate to
// nine digits.
const rateTolerance = 1e-6

// compareRates compares rates of cAdvisor's counters.
//
// cAdvisor measures at irregular times, and agents keep one measurement a minute. Over a fixed window, rate()
// therefore extrapolates differently on the two sides. Each window here begins and ends with a measurement
// that both sides have, so the results must be equal.
func (s *sources) compareRates() {
	const (
		throttled = `{namespace="factory",container="throttled",image!=""}`
		writer    = `{job="kubelet",metrics_path="/metrics/cadvisor",namespace="factory",container="write",device=~"/dev/.+"}`
	)
	agent := fmt.Sprintf(`{namespace=%q,pod=%q}`, rollcall, s.agent(s.c.Nodes[0]).Name)
	for _, c := range []struct {
		// series has the times of the measurements. All series of a cgroup share them.
		series, query string
	}{
		{
			"container_cpu_cfs_throttled_seconds_total" + throttled,
			"sum by (pod) (rate(container_cpu_cfs_throttled_seconds_total" + throttled + "[WINDOW]))",
		},
		{
			"container_fs_writes_bytes_total" + writer,
			"sum by (pod) (increase(container_fs_writes_bytes_total" + writer + "[WINDOW]))",
		},
		{
			"container_fs_writes_total" + writer,
			"sum(rate(container_fs_reads_total" + writer + "[WINDOW]) + rate(container_fs_writes_total" + writer + "[WINDOW]))",
		},
		{
			"container_network_receive_packets_total" + agent,
			"sum by (pod) (rate(container_network_receive_packets_total" + agent + "[WINDOW]))",
		},
	} {
		times := s.sharedTimes(c.series)
		if len(times) < 2 {
			s.Errorf("%s: both sides have measurements at %v, want at least two", c.series, times)
			continue
		}
		first, last := times[0], times[len(times)-1]
		// A window excludes its start.
		query := strings.ReplaceAll(c.query, "WINDOW", fmt.Sprintf("%dms", last-first+1))
		ours := s.onlyValue(s.url+"/strict", query, last)
		theirs := s.onlyValue(s.prometheus, query, last)
		s.Logf("%s is %g, and %g in Prometheus", query, ours, theirs)
		if equal := math.Abs(ours-theirs) <= rateTolerance*theirs; !equal || theirs == 0 {
			s.Error("want the same value, above 0")
		}
	}
}

// sharedTimes returns the times at which both sides have a sample of a selector, in Unix milliseconds.
func (s *sources) sharedTimes(selector string) []int64 {
	s.Helper()
	theirs := s.sampleTimes(s.prometheus, selector)
	return slices.DeleteFunc(s.sampleTimes(s.url, selector), func(t int64) bool { return !slices.Contains(theirs, t) })
}

// sampleTimes returns the times of the samples of a selector's first series, in Unix milliseconds.
func (s *sources) sampleTimes(server, selector string) (times []int64) {
	s.Helper()
	r, err := queryAt(s.Context(), server, fmt.Sprintf("%s[%v]", selector, sourcesWindow), s.end)
	if err != nil || len(r.Data.Result) == 0 {
		s.Fatalf("%s at %s: %+v, %v", selector, server, r, err)
	}
	for _, p := range r.Data.Result[0].Values {
		times = append(times, int64(math.Round(1000*p.at)))
	}
	return times
}

// onlyValue returns the only value of a query at a time in Unix milliseconds.
func (s *sources) onlyValue(server, query string, at int64) float64 {
	s.Helper()
	var r promResult
	address := fmt.Sprintf("%s/api/v1/query?timeout=50s&time=%.3f&query=%s", server, float64(at)/1000, url.QueryEscape(query))
	if err := getJSON(s.Context(), plainClient(), address, "", &r); err != nil || len(r.Data.Result) != 1 {
		s.Fatalf("%s at %s: %+v, %v", query, server, r, err)
	}
	return r.Data.Result[0].Value.value
}
