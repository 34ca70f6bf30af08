package requests

import (
	"context"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// These are in seconds.
const (
	// warmUp is the time after a rollout that does not count.
	warmUp = 5 * 60
	// sampleLength is the longest time that a revision's figures cover. Theirs are then close in time, and cheap to read.
	sampleLength = 60 * 60
	// minLength is the shortest time that holds two scrapes of most targets.
	minLength = 2 * 60
	// minBaseline is the time of the previous revision that a judgement needs.
	minBaseline = 3 * minLength
	// kubeletLag is the age that the newest sample of a container may have.
	kubeletLag = 30
	// maxOverlap is the time after which old pods no longer delay a judgement. They are then stuck, or the new ones are a canary.
	maxOverlap = 30 * 60
)

// maxRevisions limits those that get figures. Each takes three queries.
const maxRevisions = 5

// A cohort is the part of a feed that describes one revision.
type cohort struct {
	feed     feed
	workload *apiv1.Workload
	revision *apiv1.Revision
	// serving is the time that counts. It is empty if the revision's requests cannot be told from those of others.
	serving Span
	// sampled is the end of serving, as far as it has series. counts are those of that time.
	sampled Span
	counts  *counts
}

// newCohort prefers the last time in which a revision ran alone. It then had all the load, and its pods' names do not matter.
func newCohort(f feed, w *apiv1.Workload, of *apiv1.Revision, isNewest bool) *cohort {
	c := &cohort{feed: f, workload: w, revision: of, counts: new(counts)}
	alone := period.Of(lifeOf(of).period())
	for i := range w.Revisions {
		if other := &w.Revisions[i]; other != of && other.Name != "" {
			alone = alone.Subtract(period.Of(c.disturbedBy(other).period()))
		}
	}
	for _, p := range alone {
		s := spanOf(p)
		if s.seconds() >= minLength && (!isNewest || s.To == of.Last) {
			c.serving = s
		}
	}
	if c.serving.Empty() && f.namesRevisions(w) {
		c.serving = lifeOf(of)
		if isNewest {
			c.serving.From = lastStart(w, of)
		}
	}
	if !isNewest { // Its warm-up can only make the next revision look better.
		c.serving.From += min(warmUp, max(0, c.serving.seconds()-minBaseline))
	} else if c.serving.seconds() >= warmUp+minLength {
		c.serving.From += warmUp
	}
	return c
}

// disturbedBy returns the time in which the cohort does not count as alone because of another revision.
func (c *cohort) disturbedBy(other *apiv1.Revision) Span {
	life := lifeOf(other)
	isRemnant := other.Pods > 0 && 4*other.Pods <= c.revision.Pods
	isOlder := other.First < c.revision.First
	if isOlder && (isRemnant || c.feed.namesRevisions(c.workload)) {
		life.To = min(life.To, c.revision.First+maxOverlap)
	}
	return life
}

// lastStart returns a time since which the newest revision has had pods. After a rollback, its life has a gap before that.
func lastStart(w *apiv1.Workload, of *apiv1.Revision) int64 {
	start := of.First
	for _, other := range w.Revisions {
		switch {
		case other.Name == "" || other.First <= of.First:
		case other.Pods > 0:
			start = max(start, of.Last-minLength)
		default:
			start = max(start, min(other.Last, of.Last-1))
		}
	}
	return start
}

func lifeOf(r *apiv1.Revision) Span { return Span{From: r.First, To: r.Last} }

func (c *cohort) has(owner string) bool {
	return !c.feed.namesRevisions(c.workload) || strings.HasPrefix(owner, c.workload.Name+"-"+c.revision.Name+"-")
}

// readCohort sets the traffic of a revision, if it has any series.
func (r *reader) readCohort(ctx context.Context, c *cohort) {
	p := c.serving.last(sampleLength)
	if p.Empty() {
		return
	}
	// A short period counts if its series are older, as after a rollback.
	searched := Span{From: min(p.From, p.To-minLength-presenceStep), To: p.To}
	present := r.presenceIn(ctx, c.feed, c.workload, searched).trim(searched, c.has)
	if present.Empty() {
		return
	}
	c.sampled = present.last(p.seconds())
	t := r.tallies(ctx, c.feed, c.workload, c.sampled, 1)[0]
	own := t.of(c.has)
	if len(own) == 0 {
		return
	}
	c.counts = sumOf(own)
	c.revision.Traffic = c.counts.traffic(c.feed, c.sampled)
	if c.feed.isOfPods() { // A proxy in front of them may see only some requests.
		r.withoutLacks(func() { c.revision.Traffic.CPUPerRequest = known(r.cpuPerRequest(ctx, c, t)) })
	}
}

// cpuPerRequest returns the seconds of the cohort's pods that have both usage and requests, or NaN.
func (r *reader) cpuPerRequest(ctx context.Context, c *cohort, t tally) float64 {
	var seconds float64
	measured := map[string]bool{}
	s := podsOf(c.workload).With(model.Present(model.ContainerLabel))
	text := aggregation("sum", []string{model.PodLabel}, over("increase", s, "container_cpu_usage_seconds_total", c.sampled.seconds()))
	// The kubelet's newest measurement is too old for increase to extrapolate it.
	lag := min(kubeletLag, c.sampled.From-c.revision.First)
	for _, series := range r.query(ctx, text, Span{From: c.sampled.From - lag, To: c.sampled.To - lag}, 1) {
		pod := series.Metric.Get(model.PodLabel)
		if c.has(pod) && t.isCounted(reporter{pod, pod}) {
			measured[pod] = true
			seconds += series.Floats[0].F
		}
	}
	return seconds / sumOf(t.of(func(pod string) bool { return measured[pod] })).requests
}

// readRevisions reads the last revisions, up to some number, and returns the newest first.
func (r *reader) readRevisions(ctx context.Context, f feed, w *apiv1.Workload, limit int) (all []*cohort) {
	revisions := lastRevisions(w, limit)
	if len(revisions) > 1 {
		f.streams = r.streamsSince(ctx, f, w, revisions[0].First)
	}
	for i, revision := range revisions {
		c := newCohort(f, w, revision, i == 0)
		r.readCohort(ctx, c)
		all = append(all, c)
	}
	return all
}

func lastRevisions(w *apiv1.Workload, limit int) (all []*apiv1.Revision) {
	i := slices.IndexFunc(w.Revisions, func(r apiv1.Revision) bool { return r.Current })
	for i >= 0 && len(all) < limit {
		all = append(all, &w.Revisions[i])
		previous := w.Revisions[i].Previous
		i = slices.IndexFunc(w.Revisions, func(r apiv1.Revision) bool { return r.Name != "" && r.Name == previous })
	}
	// Beside a canary, the old revision becomes the current one whenever it gets a new pod. After a rollback, most pods
	// of the other have ended.
	if len(all) > 1 && all[1].Pods > all[1].Ended && all[1].First > all[0].First {
		all[0], all[1] = all[1], all[0]
	}
	return all
}
