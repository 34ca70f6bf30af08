package requests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxFeeds limits the pods' own metrics in one request. Each takes one query. It takes more only for new or slowly scraped
// workloads, unusual probes, and streams.
const maxFeeds = 32

// A reading is what a feed has counted of one workload.
type reading struct {
	feed   feed
	during Span
	*counts
}

func (r reading) perSecond() float64 { return r.requests / float64(r.during.seconds()) }

func (r reading) failuresPerSecond() float64 { return r.failed / float64(r.during.seconds()) }

// detect returns the readings of each of some workloads in a namespace: from their pods, from collectors, and from proxies.
func (r *reader) detect(ctx context.Context, all []*apiv1.Workload, p Span) map[*apiv1.Workload][]reading {
	var only *apiv1.Workload
	if len(all) == 1 {
		only = all[0]
	}
	found := map[*apiv1.Workload][]reading{}
	for _, f := range slices.Concat(r.ownFeeds(ctx, all[0].Namespace, only, p), r.relayedFeeds(ctx, only, all, p), r.callerFeeds(all)) {
		f.streams = r.streamsOf(ctx, f, only, p.To)
		for _, group := range r.groupByProbes(ctx, f, only, all, p) {
			f.probed = group.probed
			for w, one := range r.readFeed(ctx, f, only, group.workloads, p) {
				found[w] = append(found[w], one)
			}
		}
	}
	return found
}

// ownFeeds returns the feeds that the pods of a workload serve, or all that the request reads if w is nil.
func (r *reader) ownFeeds(ctx context.Context, namespace string, w *apiv1.Workload, p Span) (all []feed) {
	followed := r.conventionsIn(ctx, namespace, w, p)
	if len(followed) == 0 {
		return nil
	}
	scraped := r.scrapesIn(ctx, namespace, w, p)
	for _, c := range followed {
		f := r.ownFeed(c, namespace)
		f.scrapes = scraped
		if c.mayBeRelayed {
			f.scope = f.scope.With(scraped.withoutRelayed()...)
		}
		all = append(all, f)
	}
	return all
}

// readFeed returns the readings of those workloads that have one. only is nil unless the request is for a single workload.
// A workload that is scraped too rarely for the span gets a longer one.
func (r *reader) readFeed(ctx context.Context, f feed, only *apiv1.Workload, all []*apiv1.Workload, p Span) map[*apiv1.Workload]reading {
	whole := r.tallies(ctx, f, only, p, 1)[0]
	bySpan := map[Span]tally{p: whole}
	var present presence
	found := map[*apiv1.Workload]reading{}
	var slow []*apiv1.Workload
	for _, w := range all {
		if ctx.Err() != nil {
			r.err = cmp.Or(r.err, ctx.Err())
			return found
		}
		if len(whole) == 0 || f.ownerPattern(w) == "" {
			continue
		}
		isOwn := model.Matching(f.ownerLabel, f.ownerPattern(w)).Matches
		during := p
		switch whole.ageOf(isOwn, f.scrapes) {
		case absent:
			continue
		case rarelyScraped:
			if p.seconds() < slowWindow {
				slow = append(slow, w)
				continue
			}
		case young:
			if present == nil {
				present = r.presenceIn(ctx, f, only, p)
			}
			during = present.trim(p, isOwn)
		case established:
		}
		if during.Empty() {
			continue
		}
		if bySpan[during] == nil {
			r.withoutLacks(func() { bySpan[during] = r.tallies(ctx, f, only, during, 1)[0] })
		}
		if own := bySpan[during].of(isOwn); len(own) > 0 {
			found[w] = reading{f, during, sumOf(own)}
		}
	}
	if len(slow) > 0 {
		f.isSlow = true
		maps.Copy(found, r.readFeed(ctx, f, only, slow, Span{From: p.To - slowWindow, To: p.To}))
	}
	return found
}

// conventionsIn returns the conventions that the pods of a workload follow, or all that the request reads if w is nil.
func (r *reader) conventionsIn(ctx context.Context, namespace string, w *apiv1.Workload, p Span) []convention {
	if r.err != nil {
		return nil
	}
	ms := r.ownFeed(convention{}, namespace).selector(w, nil).With(requestMetrics())
	names, lacks, err := r.Store.Metrics(ctx, ms, p)
	r.err = err
	all := slices.DeleteFunc(conventionsOf(names), func(c convention) bool { return c.isOutbound })
	if len(all) == 0 { // Otherwise the queries of the feeds report what they lack.
		r.lacks.add(lacks...)
	}
	if len(all) > maxFeeds {
		r.lacks.add(fmt.Sprintf("only %d of the pods' %d metrics of requests were read", maxFeeds, len(all)))
		return all[:maxFeeds]
	}
	return all
}
