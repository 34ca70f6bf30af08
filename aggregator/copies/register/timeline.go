package register

import (
	"cmp"
	"iter"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// maxEras limits a timeline. The oldest eras are forgotten.
const maxEras = 32

// An era is the time from which a fact about a node had a value, in Unix seconds.
type era struct {
	from  int64
	value string
}

// A timeline lists the eras of one fact, sorted by time. It is immutable. Unlike a set of periods, it needs
// no update while the fact stays the same.
type timeline []era

// union returns the eras of both timelines. Of successive eras with one value, the first remains.
func (t timeline) union(other timeline) timeline {
	all := slices.Concat(t, other)
	slices.SortFunc(all, func(a, b era) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(b.value, a.value)) })
	all = slices.CompactFunc(all, func(a, b era) bool { return a.from == b.from })
	all = slices.CompactFunc(all, func(a, b era) bool { return a.value == b.value })
	return all[max(0, len(all)-maxEras):]
}

// last returns the current era. It is zero if there is none.
func (t timeline) last() era {
	if len(t) == 0 {
		return era{}
	}
	return t[len(t)-1]
}

// with returns a timeline whose current value is that of e.
func (t timeline) with(e era) timeline {
	last := t.last()
	if last.value == e.value {
		return t
	}
	e.from = max(e.from, last.from+1)
	return t.union(timeline{e})
}

// since returns the eras that end after a time.
func (t timeline) since(horizon int64) timeline {
	for len(t) > 1 && t[1].from <= horizon {
		t = t[1:]
	}
	return t
}

// equalSince reports whether two timelines have the same values from a time on.
func (t timeline) equalSince(other timeline, horizon int64) bool {
	return slices.EqualFunc(t.since(horizon), other.since(horizon), func(a, b era) bool {
		return a.value == b.value && max(a.from, horizon) == max(b.from, horizon)
	})
}

// all yields the period and the value of each era. The last period ends at [Forever].
func (t timeline) all() iter.Seq2[period.Period, string] {
	return func(yield func(period.Period, string) bool) {
		for i, e := range t {
			p := period.Period{From: e.from, To: Forever}
			if i+1 < len(t) {
				p.To = t[i+1].from
			}
			if !yield(p, e.value) {
				return
			}
		}
	}
}

// where returns the time of the eras whose values match.
func (t timeline) where(match func(value string) bool) period.Set {
	var matching []period.Period
	for during, value := range t.all() {
		if match(value) {
			matching = append(matching, during)
		}
	}
	return period.Of(matching...)
}
