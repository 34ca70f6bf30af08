package requests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// suffixLabel tells apart the terms of one result. The increase of the requests lacks it.
const suffixLabel = "suffix"

// A reporter is a pod that counts the requests of an owner; see ownerLabel in [feed].
type reporter struct{ owner, pod string }

// A tally has the entries of each reporter, by the target that has delivered them.
type tally map[reporter]map[string]*entry

// An entry has what one target has delivered of a reporter.
type entry struct {
	counts
	job string
	// wasPresent is set if it had series at the start of the span, and isPresent if it has a sample within the span.
	// isCounted is set if it has enough samples for counts.
	wasPresent, isPresent, isCounted bool
}

// at returns the entry to which a series belongs.
func (t tally) at(f feed, series labels.Labels) *entry {
	key := reporter{series.Get(f.ownerLabel), series.Get(model.PodLabel)}
	if t[key] == nil {
		t[key] = map[string]*entry{}
	}
	target := series.MatchLabels(true, f.scrapeLabels()...).String()
	if t[key][target] == nil {
		t[key][target] = &entry{job: series.Get(targets.JobLabel)}
	}
	return t[key][target]
}

// of returns the counts of some owners' reporters. A pod that two jobs scrape counts once, with the job that has more. If one
// job has replaced the other in this time, the ratios are right, but the numbers are too low.
func (t tally) of(isSelected func(owner string) bool) (all []*counts) {
	for key, entries := range t {
		if !isSelected(key.owner) {
			continue
		}
		counted := slices.DeleteFunc(slices.Collect(maps.Values(entries)), func(e *entry) bool { return !e.isCounted })
		if len(counted) == 0 {
			continue
		}
		busiest := slices.MaxFunc(counted, func(a, b *entry) int { return cmp.Compare(a.requests+a.timed, b.requests+b.timed) })
		all = append(all, &busiest.counts)
	}
	return all
}

func (t tally) isCounted(key reporter) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(t[key])), func(e *entry) bool { return e.isCounted })
}

// isMostlyCounted reports whether at least half of some owners' entries with samples have enough of them for counts.
func (t tally) isMostlyCounted(isSelected func(owner string) bool) bool {
	var present, counted int
	for key, entries := range t {
		if !isSelected(key.owner) {
			continue
		}
		for _, e := range entries {
			if e.isCounted {
				counted++
			} else if e.isPresent {
				present++
			}
		}
	}
	return counted > 0 && counted >= present
}

// An age classifies the series of a workload in the span of a tally.
type age int

const (
	absent age = iota
	// young series have all begun within the span.
	young
	// rarelyScraped series have too few samples for the span.
	rarelyScraped
	established
)

// ageOf classifies the series of some owners.
func (t tally) ageOf(isSelected func(owner string) bool, scraped scrapes) age {
	var isPresent, wasPresent, isCounted, hasSlowPod bool
	for key, entries := range t {
		if !isSelected(key.owner) {
			continue
		}
		isSlow := true
		for _, e := range entries {
			isPresent = isPresent || e.isPresent || e.isCounted
			wasPresent = wasPresent || e.wasPresent
			isCounted = isCounted || e.isCounted
			isSlow = isSlow && scraped.slow[podJob{key.pod, e.job}]
		}
		hasSlowPod = hasSlowPod || isSlow
	}
	switch {
	case hasSlowPod:
		return rarelyScraped
	case !isPresent:
		return absent
	case !wasPresent:
		return young
	case !isCounted && len(scraped.jobs) == 0: // The targets of proxies are not known.
		return rarelyScraped
	}
	return established
}

// tallies returns a tally for each equal part of a span. It counts one workload, or all workloads if w is nil.
func (r *reader) tallies(ctx context.Context, f feed, w *apiv1.Workload, p Span, parts int) []tally {
	step := p.seconds() / int64(parts)
	all := make([]tally, parts)
	for i := range all {
		all[i] = tally{}
	}
	classify := f.classifier()
	for _, series := range f.withBirths(r.queryFeed(ctx, f, f.increases(w, step), p, parts)) {
		hasStatus, hasFailed := classify(series.Metric)
		for _, point := range series.Floats {
			if isCount := point.F >= 0 && point.F < maxCount; !isCount {
				continue
			}
			e := all[parts-1-int((p.To-point.T/1000)/step)].at(f, series.Metric)
			e.record(f, series.Metric, point.F, hasStatus, hasFailed)
		}
	}
	return all
}

// record adds the value of one term of [feed.increases].
func (e *entry) record(f feed, series labels.Labels, value float64, hasStatus, hasFailed bool) {
	switch series.Get(suffixLabel) {
	case earlierSuffix:
		e.wasPresent = true
		return
	case highestSuffix:
		e.isPresent = true
		return
	case "_bucket":
		bound, err := strconv.ParseFloat(series.Get(labels.BucketLabel), 64)
		if err == nil && bound > 0 {
			e.addBucket(f.seconds(bound), value)
		}
	case "_sum":
		e.seconds += f.seconds(value)
	case "_count":
		e.timed += value
	case bornSuffix:
		e.born += value
		fallthrough
	case "":
		e.requests += value
		e.hasStatus = e.hasStatus || hasStatus
		if hasFailed {
			e.failed += value
		}
	}
	e.isCounted = true
}

// increases returns the expression for a tally. Its aggregations share one request to each node.
func (f feed) increases(w *apiv1.Workload, seconds int64) string {
	s := f.selector(w, f.endpoints)
	increase := func(s model.Matchers, metric string, by ...string) string {
		return aggregation("sum", append(by, f.tallyLabels()...), over("increase", s, metric, seconds))
	}
	terms := append(f.edges(s, seconds), increase(s, f.requests(), f.statusLabels()...))
	if f.duration != "" {
		timed := s.With(f.withoutStreams(httpLabels(f.statuses))...)
		for _, suffix := range []string{"_bucket", "_sum", "_count"} {
			terms = append(terms, withSuffix(increase(timed, f.duration+suffix, labels.BucketLabel), suffix))
		}
	}
	return strings.Join(terms, " or ")
}

func withSuffix(term, suffix string) string {
	return fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, term, suffixLabel, suffix)
}

func (f feed) tallyLabels() []string { return append(f.scrapeLabels(), f.ownerLabel, model.PodLabel) }

// classifier returns a function that reads the statuses of a series.
func (c convention) classifier() func(series labels.Labels) (hasStatus, hasFailed bool) {
	var known, failed []model.Matchers
	for _, s := range c.statuses {
		known = append(known, model.Matchers{model.Matching(s.label, s.known)})
		failed = append(failed, c.failure(s))
	}
	return func(series labels.Labels) (bool, bool) {
		matches := func(ms model.Matchers) bool { return ms.MatchSeries(series) }
		return slices.ContainsFunc(known, matches), slices.ContainsFunc(failed, matches)
	}
}
