package traffic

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
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// suffixLabel tells apart the terms of one result. The increase of the requests lacks it.
const suffixLabel = "suffix"

// A reporter is a pod that counts the requests of an owner; see [feed.ownerLabel].
type reporter struct{ owner, pod string }

// A tally has the counts of each reporter, by the job that has scraped them.
type tally map[reporter]map[string]*counts

// at returns the counts to which a series belongs.
func (t tally) at(f feed, series labels.Labels) *counts {
	key := reporter{series.Get(f.ownerLabel()), series.Get(model.PodLabel)}
	if t[key] == nil {
		t[key] = map[string]*counts{}
	}
	job := series.MatchLabels(true, f.scrapeLabels()...).String()
	if t[key][job] == nil {
		t[key][job] = new(counts)
	}
	return t[key][job]
}

// of returns the counts of some owners' reporters. A pod that two jobs scrape counts once, with the job that has more. If one
// job has replaced the other in this time, the ratios are right, but the numbers are too low.
func (t tally) of(isSelected func(owner string) bool) (all []*counts) {
	for key, jobs := range t {
		if !isSelected(key.owner) {
			continue
		}
		all = append(all, slices.MaxFunc(slices.Collect(maps.Values(jobs)), func(a, b *counts) int {
			return cmp.Compare(a.requests+a.timed, b.requests+b.timed)
		}))
	}
	return all
}

// tallies returns those of a workload, or of all if w is nil, in equal parts of a period.
func (r *reader) tallies(ctx context.Context, f feed, w *apiv1.Workload, p period.Period, parts int) []tally {
	step := lengthOf(p) / int64(parts)
	all := make([]tally, parts)
	for i := range all {
		all[i] = tally{}
	}
	classify := classifierOf(f.statuses)
	for _, series := range f.withBirths(r.query(ctx, f.increases(w, step), p, parts)) {
		hasStatus, hasFailed := classify(series.Metric)
		for _, point := range series.Floats {
			if isCount := point.F >= 0 && point.F < maxCount; !isCount {
				continue
			}
			c := all[parts-1-int((p.To-point.T/1000)/step)].at(f, series.Metric)
			switch series.Metric.Get(suffixLabel) {
			case "_bucket":
				bound, err := strconv.ParseFloat(series.Metric.Get(labels.BucketLabel), 64)
				if err == nil && bound > 0 {
					c.addBucket(f.seconds(bound), point.F)
				}
			case "_sum":
				c.seconds += f.seconds(point.F)
			case "_count":
				c.timed += point.F
			case bornSuffix:
				c.born += point.F
				fallthrough
			case "":
				c.requests += point.F
				c.hasStatus = c.hasStatus || hasStatus
				if hasFailed {
					c.failed += point.F
				}
			}
		}
	}
	return all
}

// increases returns the expression for a tally. Its aggregations share one request to each node.
func (f feed) increases(w *apiv1.Workload, seconds int64) string {
	s := f.selector(w, f.endpoints)
	increase := func(metric string, by ...string) string {
		return aggregation("sum", append(by, f.tallyLabels()...), over("increase", s, metric, seconds))
	}
	terms := append(f.edges(s, seconds), increase(f.requests(), f.statusLabels()...))
	if f.duration != "" {
		for _, suffix := range []string{"_bucket", "_sum", "_count"} {
			terms = append(terms, withSuffix(increase(f.duration+suffix, labels.BucketLabel), suffix))
		}
	}
	return strings.Join(terms, " or ")
}

func withSuffix(term, suffix string) string {
	return fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, term, suffixLabel, suffix)
}

func (f feed) tallyLabels() []string { return append(f.scrapeLabels(), f.ownerLabel(), model.PodLabel) }

// classifierOf returns a function that reads the statuses of a series.
func classifierOf(statuses []status) func(series labels.Labels) (hasStatus, hasFailed bool) {
	var known, failed []*labels.Matcher
	for _, s := range statuses {
		known = append(known, model.Matching(s.label, s.known))
		failed = append(failed, model.Matching(s.label, s.failed))
	}
	return func(series labels.Labels) (bool, bool) {
		matches := func(m *labels.Matcher) bool { return m.Matches(series.Get(m.Name)) }
		return slices.ContainsFunc(known, matches), slices.ContainsFunc(failed, matches)
	}
}
