package traffic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxFeeds limits those of one request, each of which takes three queries, or six if it is scraped slowly.
// New workloads add one for each step of [reader.presenceIn] at which some begin.
const maxFeeds = 32

// A reading is what a feed has counted of one workload.
type reading struct {
	feed   feed
	during period.Period
	*counts
}

func (r reading) perSecond() float64 { return r.requests / float64(lengthOf(r.during)) }

// detect returns the readings of each of some workloads in a namespace. The first is the one to use, because readings may count
// the same requests. A proxy in front of a workload counts only if its pods report nothing.
func (r *reader) detect(ctx context.Context, all []*apiv1.Workload, p period.Period) map[*apiv1.Workload][]reading {
	namespace := all[0].Namespace
	var only *apiv1.Workload
	if len(all) == 1 {
		only = all[0]
	}
	found := map[*apiv1.Workload][]reading{}
	read := func(f feed, workloads []*apiv1.Workload) {
		for w, one := range r.readFeed(ctx, f, only, workloads, p) {
			found[w] = append(found[w], one)
		}
	}
	followed := r.conventionsIn(ctx, namespace, only, p)
	hasTwins := len(followed) > 0 && r.hasTwinServices(ctx, namespace, only, p)
	for _, c := range followed {
		f := ownFeed(c, namespace)
		f.hasTwinServices = hasTwins
		read(f, all)
	}
	silent := slices.DeleteFunc(slices.Clone(all), func(w *apiv1.Workload) bool { return len(found[w]) > 0 })
	for _, c := range conventions {
		if len(silent) > 0 && len(c.backends) > 0 && r.store.MayHave(namespace, c.requests()) {
			for _, f := range backendFeeds(c, namespace, r.trusted) {
				read(f, silent)
			}
		}
	}
	for _, readings := range found {
		sortReadings(readings)
	}
	return found
}

// readFeed returns the readings of those workloads that have one. only is nil unless the request is for a single workload.
// A workload that is scraped too rarely for the period gets a longer one.
func (r *reader) readFeed(ctx context.Context, f feed, only *apiv1.Workload, all []*apiv1.Workload, p period.Period) map[*apiv1.Workload]reading {
	byPeriod := map[period.Period]tally{p: r.tallies(ctx, f, only, p, 1)[0]}
	present := r.presenceIn(ctx, f, only, p)
	if len(byPeriod[p])+len(present) == 0 {
		return nil
	}
	slowOwners := r.slowOwners(ctx, f, only, p, present)
	found := map[*apiv1.Workload]reading{}
	var slow []*apiv1.Workload
	for _, w := range all {
		if ctx.Err() != nil {
			r.err = cmp.Or(r.err, ctx.Err())
			return found
		}
		isOwn := model.Matching(f.ownerLabel(), f.ownerPattern(w)).Matches
		if slices.ContainsFunc(slowOwners, isOwn) {
			slow = append(slow, w)
			continue
		}
		during := present.trim(p, isOwn)
		if during.Empty() {
			continue
		}
		if byPeriod[during] == nil {
			r.withoutLacks(func() { byPeriod[during] = r.tallies(ctx, f, only, during, 1)[0] })
		}
		if own := byPeriod[during].of(isOwn); len(own) > 0 {
			found[w] = reading{f, during, sumOf(own)}
		}
	}
	if len(slow) > 0 {
		f.isSlow = true
		maps.Copy(found, r.readFeed(ctx, f, only, slow, period.Period{From: p.To - slowWindow, To: p.To}))
	}
	return found
}

// conventionsIn returns those that the pods of a workload follow, or those of the namespace if w is nil.
func (r *reader) conventionsIn(ctx context.Context, namespace string, w *apiv1.Workload, p period.Period) []convention {
	if r.err != nil {
		return nil
	}
	ms := model.Matchers{requestMetrics(), model.Equal(model.NamespaceLabel, namespace), model.Matching(model.PodLabel, podPattern(w))}
	names, lacks, err := r.store.Metrics(ctx, ms, p)
	r.err = err
	all := conventionsOf(names)
	if len(all) == 0 { // Otherwise the queries of the feeds report what they lack.
		r.note(lacks)
	}
	if len(all) > maxFeeds {
		r.note([]string{fmt.Sprintf("only %d of the pods' %d metrics of requests were read", maxFeeds, len(all))})
		return all[:maxFeeds]
	}
	return all
}

// hasTwinServices returns that field of the feeds of a workload, or of the namespace if w is nil.
func (r *reader) hasTwinServices(ctx context.Context, namespace string, w *apiv1.Workload, p period.Period) (found bool) {
	scraped := over("present_over_time", ownFeed(convention{}, namespace).selector(w, nil), targets.Up, lengthOf(p))
	text := fmt.Sprintf("count by (pod, job) (group by (pod, job, service) (%s)) > 1", scraped)
	r.withoutLacks(func() { found = len(r.query(ctx, text, p, 1)) > 0 })
	return found
}

// sortReadings moves the readings with errors and latency to the front, unless they miss most requests, as that of a port
// for administrators does.
func sortReadings(all []reading) {
	var busiest float64
	for _, r := range all {
		busiest = max(busiest, r.perSecond())
	}
	merit := func(r reading) (points int) {
		if r.perSecond() >= busiest/2 {
			points += 4
		}
		if r.hasStatus {
			points += 2
		}
		if r.timed > 0 {
			points++
		}
		return points
	}
	slices.SortStableFunc(all, func(a, b reading) int { return cmp.Compare(merit(b), merit(a)) })
}
