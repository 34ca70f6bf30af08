package requests

import (
	"context"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A rise has what each endpoint has added to a symptom since a rollout.
type rise map[string]float64

// culprit returns the endpoint that accounts for more than half of the rise, or "".
func (byEndpoint rise) culprit() string {
	var all breakdown
	for _, added := range byEndpoint {
		all.total += max(0, added)
	}
	return all.majority(byEndpoint)
}

// culpritOf returns a sentence that names the endpoints at which a rollout has raised errors or latency. It is empty unless one
// endpoint accounts for most of a symptom.
func (r *reader) culpritOf(ctx context.Context, before, after *cohort, symptoms []string) string {
	if after.feed.proxy != "" || len(after.feed.endpoints) == 0 { // A proxy's endpoints name only its routes.
		return ""
	}
	var failing, slow string
	if slices.Contains(symptoms, errorsSymptom) {
		failing = r.addedErrors(ctx, before, after).culprit()
	}
	if slices.Contains(symptoms, latencySymptom) {
		slow = r.addedTime(ctx, before, after).culprit()
	}
	switch {
	case failing != "" && failing == slow:
		return "Most of the new errors and the added time are at " + failing + "."
	case failing != "" && slow != "":
		return "Most of the new errors are at " + failing + ", and most of the added time is at " + slow + "."
	case failing != "":
		return "Most of the new errors are at " + failing + "."
	case slow != "":
		return "Most of the added time is at " + slow + "."
	}
	return ""
}

// ownFeed returns the cohort's feed without the pods of other revisions, as far as their names show that.
func (c *cohort) ownFeed() feed {
	f := c.feed
	if f.namesRevisions(c.workload) {
		f.scope = f.scope.With(model.Matching(f.ownerLabel, literal(c.workload.Name+"-"+c.revision.Name+"-")+".+"))
	}
	return f
}

// addedErrors returns the change of each endpoint's errors, as a share of all requests.
func (r *reader) addedErrors(ctx context.Context, before, after *cohort) rise {
	added := rise{}
	for c, sign := range map[*cohort]float64{before: -1, after: 1} {
		for endpoint, failed := range r.failuresOf(ctx, c.ownFeed(), c.workload, c.sampled, c.feed.endpoints).endpoints {
			added[endpoint] += sign * failed / c.counts.requests
		}
	}
	return added
}

// addedTime returns the time by which each endpoint's requests have exceeded their earlier mean. All the time of a new endpoint counts.
func (r *reader) addedTime(ctx context.Context, before, after *cohort) rise {
	earlier := r.durationsOf(ctx, before)
	added := rise{}
	for endpoint, now := range r.durationsOf(ctx, after) {
		added[endpoint] = now.seconds
		if was := earlier[endpoint]; was != nil && was.timed > 0 {
			added[endpoint] -= now.timed * was.seconds / was.timed
		}
	}
	return added
}

// durationsOf returns the number and the total time of a cohort's requests to each endpoint.
func (r *reader) durationsOf(ctx context.Context, c *cohort) map[string]*counts {
	f := c.ownFeed()
	s := f.selector(c.workload, f.endpoints).With(f.withoutStreams(httpLabels(f.statuses))...)
	var terms []string
	for _, suffix := range []string{"_sum", "_count"} {
		sum := aggregation("sum", f.endpoints, over("increase", s, f.duration+suffix, c.sampled.seconds()))
		terms = append(terms, withSuffix(sum, suffix))
	}
	all := map[string]*counts{}
	for _, series := range r.queryFeed(ctx, f, strings.Join(terms, " or "), c.sampled, 1) {
		value := series.Floats[0].F
		if isCount := value >= 0 && value < maxCount; !isCount {
			continue
		}
		endpoint := endpointOf(series.Metric, f.endpoints)
		if all[endpoint] == nil {
			all[endpoint] = new(counts)
		}
		if series.Metric.Get(suffixLabel) == "_sum" {
			all[endpoint].seconds += f.seconds(value)
		} else {
			all[endpoint].timed += value
		}
	}
	return all
}
