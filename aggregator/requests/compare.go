package requests

import (
	"context"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// sampleOf returns the counts of a cohort in parts of a span. It has more parts if there are enough requests for them.
func (r *reader) sampleOf(ctx context.Context, c *cohort, p Span) sample {
	const maxParts = 12
	partLength := int64(minLength)
	if c.feed.isSlow {
		partLength = slowWindow
	}
	parts := min(maxParts, int(p.seconds()/partLength), int(min(c.counts.requests, maxCount)/minRequests))
	parts = max(3, parts/3*3)
	s := sample{seconds: p.seconds(), isPartial: len(r.lacks) > 0}
	for _, t := range r.tallies(ctx, c.feed, c.workload, p, parts) {
		s.parts = append(s.parts, sumOf(t.of(c.has)))
	}
	return s
}

// A comparison is the judgement of a workload's last rollout by one feed.
type comparison struct {
	judgement
	// revisions is a copy of the workload's revisions, with their traffic.
	revisions []apiv1.Revision
	// text is empty if there is no previous revision.
	text string
}

// compareRevisions reads the last revisions of a workload, up to some number. It returns the comparison by the first feed, unless
// only another feed shows that the rollout has made things worse.
func (r *reader) compareRevisions(ctx context.Context, feeds []feed, w *apiv1.Workload, limit int) (first comparison) {
	for i, f := range feeds {
		copied := *w
		copied.Revisions = slices.Clone(w.Revisions)
		c := comparison{judgement: judgement{outcome: tooFew}, revisions: copied.Revisions}
		if cohorts := r.readRevisions(ctx, f, &copied, limit); len(cohorts) > 1 {
			c.judgement = r.compare(ctx, cohorts[1], cohorts[0])
			c.text = c.verdict(cohorts[1].revision.Traffic, cohorts[0].revision.Traffic)
			if c.outcome == worse {
				r.withoutLacks(func() {
					c.text = strings.TrimSpace(c.text + " " + r.culpritOf(ctx, cohorts[1], cohorts[0], c.symptoms))
				})
			}
		}
		if c.outcome == worse {
			if f.isOfCallers() {
				c.text += " That was measured at " + f.place() + "."
			}
			return c
		}
		if i == 0 {
			first = c
		}
	}
	return first
}

// compare judges the rollout from one revision to another.
func (r *reader) compare(ctx context.Context, before, after *cohort) judgement {
	switch {
	case before.serving.Empty() || after.serving.Empty():
		return judgement{outcome: inseparable}
	case after.sampled.seconds() < minJudged:
		return judgement{outcome: tooEarly}
	case before.sampled.Empty():
		return judgement{outcome: tooBrief}
	case min(before.counts.requests, after.counts.requests) < minRequests:
		return judgement{outcome: tooFew}
	case len(raisedIn(before.counts, after.counts)) == 0:
		return judgement{outcome: notWorse}
	case before.sampled.seconds() < minBaseline:
		return judgement{outcome: tooBrief}
	}
	first := Span{From: after.serving.From, To: min(after.serving.To, after.serving.From+sampleLength)}
	var usual, late sample
	r.withoutLacks(func() { // The figures have the warnings of these times.
		usual = r.sampleOf(ctx, before, before.sampled)
		late = r.sampleOf(ctx, after, after.sampled)
	})
	if first == after.sampled {
		return judge(usual, late, late)
	}
	return judge(usual, r.sampleOf(ctx, after, first), late)
}
