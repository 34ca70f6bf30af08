package traffic

import (
	"context"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// sampleOf returns the counts of a cohort in parts of a period. It has more parts if there are enough requests for them.
func (r *reader) sampleOf(ctx context.Context, c *cohort, p period.Period) sample {
	const maxParts = 12
	partLength := int64(minLength)
	if c.feed.isSlow {
		partLength = slowWindow
	}
	parts := min(maxParts, int(lengthOf(p)/partLength), int(min(c.counts.requests, maxCount)/minRequests))
	parts = max(3, parts/3*3)
	s := sample{seconds: lengthOf(p), isPartial: len(r.lacks) > 0}
	for _, t := range r.tallies(ctx, c.feed, c.workload, p, parts) {
		s.parts = append(s.parts, sumOf(t.of(c.has)))
	}
	return s
}

// compare judges the rollout from one revision to another.
func (r *reader) compare(ctx context.Context, before, after *cohort) judgement {
	switch {
	case before.serving.Empty() || after.serving.Empty():
		return judgement{outcome: inseparable}
	case lengthOf(after.sampled) < minJudged:
		return judgement{outcome: tooEarly}
	case before.sampled.Empty():
		return judgement{outcome: tooBrief}
	case min(before.counts.requests, after.counts.requests) < minRequests:
		return judgement{outcome: tooFew}
	case len(raisedIn(before.counts, after.counts)) == 0:
		return judgement{outcome: notWorse}
	case lengthOf(before.sampled) < minBaseline:
		return judgement{outcome: tooBrief}
	}
	first := period.Period{From: after.serving.From, To: min(after.serving.To, after.serving.From+sampleLength)}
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
