package sum

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// periodBytes is the memory of a period.
const periodBytes = 16

// A presence holds the slots in which the columns of a series have values. Slots are regular, so it takes far less
// memory than their points.
type presence map[rhythm]period.Set

// A rhythm selects those slots of a column whose remainder by every is phase. Both are in seconds. Each of its
// periods begins with such a slot.
type rhythm struct {
	column       int
	every, phase int64
}

// add adds the slots of some spans, and returns by how many bytes p has grown.
func (p presence) add(spans []span, columns int) (grown int) {
	added := map[rhythm][]period.Period{}
	for column := range columns {
		f := rhythmFinder{column: column, found: added}
		for _, s := range spans {
			if s.has>>column&1 != 0 {
				f.addSpan(s)
			}
		}
		f.flush()
	}
	for r, periods := range added {
		before := len(p[r])
		if before == 0 {
			grown += entryBytes
		}
		p[r] = p[r].Union(period.Of(periods...))
		grown += max(0, len(p[r])-before) * periodBytes
	}
	return grown
}

// slotsOf appends the slots of a column to dst, which must be empty, in order.
func (p presence) slotsOf(dst []int64, column int) []int64 {
	for r, periods := range p {
		if r.column != column {
			continue
		}
		for _, in := range periods {
			for slot := in.From; slot < in.To; slot += r.every {
				dst = append(dst, slot)
			}
		}
	}
	slices.Sort(dst)
	return slices.Compact(dst)
}

// minRegularSlots is the number of slots that make a rhythm. Fewer count as single slots, so that gaps make no rhythms.
const minRegularSlots = 3

// A rhythmFinder divides the ascending slots of a column into sequences with one distance.
type rhythmFinder struct {
	column int
	found  map[rhythm][]period.Period
	// The current sequence has count slots, which begin at first and are every seconds apart.
	first, every, count int64
}

func (f *rhythmFinder) addSpan(s span) {
	for i := range int64(s.slots) {
		f.addSlot(s.first + i*s.gap)
		if f.count > 1 && f.every == s.gap {
			f.count += int64(s.slots) - 1 - i
			return
		}
	}
}

func (f *rhythmFinder) addSlot(slot int64) {
	continues := f.count < 2 || slot == f.first+f.count*f.every
	switch {
	case continues:
	case f.count >= minRegularSlots:
		f.flush()
	default:
		f.dropFirst()
	}
	switch f.count {
	case 0:
		f.first = slot
	case 1:
		f.every = slot - f.first
	}
	f.count++
}

// dropFirst records the first slot of the current sequence as a single one.
func (f *rhythmFinder) dropFirst() {
	f.record(1, 1)
	f.first += f.every
	f.count--
}

// flush records the current sequence, and empties it.
func (f *rhythmFinder) flush() {
	if f.count >= minRegularSlots {
		f.record(f.every, f.count)
		f.count = 0
	}
	for f.count > 0 {
		f.dropFirst()
	}
}

// record records some slots from the first of the current sequence on.
func (f *rhythmFinder) record(every, count int64) {
	r := rhythm{f.column, every, f.first % every}
	f.found[r] = append(f.found[r], period.Period{From: f.first, To: f.first + count*every})
}
