package coverage

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Holes lists the periods that a result lacks of nodes that are not missing. Unlike a [Coverage], it can be narrowed
// to a part of the result's time. It names nodes even if the caller may not see them.
type Holes struct {
	// Lost has the periods of [Coverage.Lost].
	Lost []Absence
	// Unsampled has the gaps in the nodes' samples. Each ends a second after the start of its last slot.
	Unsampled []Absence
	// Unstored has the time in which the nodes of Unsampled lack a source that the query reads.
	Unstored []Absence
	// Uncollected and Unwatched are as in a [Coverage].
	Uncollected, Unwatched []Absence
}

// Holes returns the lost, uncollected and unwatched periods.
func (c *Coverage) Holes() Holes {
	named := cmp.Or(c.named, c)
	return Holes{Lost: Merge(named.Lost), Uncollected: Merge(named.Uncollected), Unwatched: Merge(named.Unwatched)}
}

// Union returns the holes of two results.
func (h Holes) Union(other Holes) Holes {
	return Holes{
		Lost:        Merge(slices.Concat(h.Lost, other.Lost)),
		Unsampled:   Merge(slices.Concat(h.Unsampled, other.Unsampled)),
		Unstored:    Merge(slices.Concat(h.Unstored, other.Unstored)),
		Uncollected: Merge(slices.Concat(h.Uncollected, other.Uncollected)),
		Unwatched:   Merge(slices.Concat(h.Unwatched, other.Unwatched)),
	}
}

// Within returns the holes of a period. Gaps stay whole, because a coverage reports their true bounds.
func (h Holes) Within(p period.Period) Holes {
	return Holes{
		Lost:        clipped(h.Lost, p),
		Unsampled:   overlapping(h.Unsampled, p),
		Unstored:    clipped(h.Unstored, p),
		Uncollected: clipped(h.Uncollected, p),
		Unwatched:   clipped(h.Unwatched, p),
	}
}

// Bytes estimates the memory of the holes. It omits the strings.
func (h Holes) Bytes() int64 {
	return int64(cap(h.Lost)+cap(h.Unsampled)+cap(h.Unstored)+cap(h.Uncollected)+cap(h.Unwatched)) * absenceBytes
}

func overlapping(all []Absence, p period.Period) (some []Absence) {
	for _, a := range all {
		if a.From < p.To && p.From < a.To {
			some = append(some, a)
		}
	}
	return some
}

func clipped(all []Absence, p period.Period) []Absence {
	some := overlapping(all, p)
	for i := range some {
		some[i].From = max(some[i].From, p.From)
		some[i].To = min(some[i].To, p.To)
	}
	return some
}
