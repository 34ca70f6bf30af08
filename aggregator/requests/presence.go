package requests

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// presenceStep is the precision of a [presence] in seconds: the usual interval of scrapes.
const presenceStep = 30

// A presence has the part of a span from the first to the last series of each owner; see ownerLabel in [feed].
type presence map[string]Span

// presenceIn returns that of a workload, or of all if w is nil.
func (r *reader) presenceIn(ctx context.Context, f feed, w *apiv1.Workload, p Span) presence {
	parts := max(1, min(p.seconds(), sampleLength)/presenceStep)
	firstStep := p.To - (parts-1)*(p.seconds()/parts)
	text := aggregation("group", []string{f.ownerLabel}, f.selector(w, f.endpoints).Selector(f.requests()))
	found := presence{}
	r.withoutLacks(func() {
		for _, series := range r.queryFeed(ctx, f, text, p, int(parts)) {
			seen := Span{From: series.Floats[0].T / 1000, To: series.Floats[len(series.Floats)-1].T / 1000}
			if seen.From == firstStep {
				seen.From = p.From
			}
			found[series.Metric.Get(f.ownerLabel)] = seen
		}
	})
	return found
}

// trim returns the span without the time before the first series of some owners, as just after their creation.
// It is empty if less than minLength remains, because some pods then have too few scrapes to count.
func (s presence) trim(p Span, isSelected func(owner string) bool) Span {
	var starts []int64
	for owner, seen := range s {
		if isSelected(owner) {
			starts = append(starts, seen.From)
		}
	}
	if len(starts) == 0 {
		return p
	}
	p.From = slices.Min(starts)
	if p.seconds() < minLength {
		return Span{}
	}
	return p
}
