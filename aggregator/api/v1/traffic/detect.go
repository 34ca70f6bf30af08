package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxFeeds limits those of one request, each of which takes a query.
const maxFeeds = 32

// A reading is what a feed has counted of one workload.
type reading struct {
	feed feed
	*counts
}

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
		t := r.tallies(ctx, f, only, p, 1)[0]
		for _, w := range workloads {
			if len(t) == 0 || ctx.Err() != nil {
				r.err = cmp.Or(r.err, ctx.Err())
				return
			}
			if own := t.of(matching(f.ownerLabel(), f.ownerPattern(w)).Matches); len(own) > 0 {
				found[w] = append(found[w], reading{f, sumOf(own)})
			}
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

// conventionsIn returns those that the pods of a workload follow, or those of the namespace if w is nil.
func (r *reader) conventionsIn(ctx context.Context, namespace string, w *apiv1.Workload, p period.Period) []convention {
	if r.err != nil {
		return nil
	}
	ms := model.Matchers{requestMetrics(), model.Equal(model.NamespaceLabel, namespace), matching(model.PodLabel, podPattern(w))}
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
	scraped := ownFeed(convention{}, namespace).selector(w, nil).over("present_over_time", targets.Up, lengthOf(p))
	text := fmt.Sprintf("count by (pod, job) (group by (pod, job, service) (%s)) > 1", scraped)
	r.withoutLacks(func() { found = len(r.query(ctx, text, p, 1)) > 0 })
	return found
}

// sortReadings moves the readings with errors and latency to the front, unless they miss most requests, as that of a port
// for administrators does.
func sortReadings(all []reading) {
	var busiest float64
	for _, r := range all {
		busiest = max(busiest, r.requests)
	}
	merit := func(r reading) (points int) {
		if r.requests >= busiest/2 {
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
