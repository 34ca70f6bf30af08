package sum

import (
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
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

// add adds the slots of some lines, and returns by how many bytes p has grown.
func (p presence) add(lines []chunk.Line, columns int) (grown int) {
	added := map[rhythm][]period.Period{}
	slots := make([]int64, 0, len(lines))
	for column := range columns {
		slots = slots[:0]
		for _, l := range lines {
			if l.Has&(1<<column) != 0 {
				slots = append(slots, l.Slot)
			}
		}
		for rest := slots; len(rest) > 0; {
			n, every := regularRun(rest)
			r := rhythm{column, every, rest[0] % every}
			added[r] = append(added[r], period.Period{From: rest[0], To: rest[n-1] + every})
			rest = rest[n:]
		}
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

// regularRun returns how many of the first slots have the same distance, and that distance. Fewer than three count as a
// single slot, so that gaps make no rhythms.
func regularRun(slots []int64) (n int, every int64) {
	n = min(2, len(slots))
	for n < len(slots) && slots[n]-slots[n-1] == slots[1]-slots[0] {
		n++
	}
	if n < 3 {
		return 1, 1
	}
	return n, slots[1] - slots[0]
}

// addZeros gives a series a value in each of the slots.
func (p presence) addZeros(to *columnar.Series) {
	var table chunk.Table
	var zeros columnar.Series
	for r, periods := range p {
		table.Lines = table.Lines[:0]
		for _, in := range periods {
			for slot := in.From; slot < in.To; slot += r.every {
				table.Lines = append(table.Lines, chunk.Line{Slot: slot, Has: 1 << r.column})
			}
		}
		table.Values = append(table.Values[:0], make([]uint64, len(table.Lines)*len(to.Metrics()))...)
		zeros.Reset("", to.Metrics())
		zeros.AddTable(&table)
		to.Sum(&zeros)
	}
}
