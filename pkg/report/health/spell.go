package health

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxBreak is the longest interruption of a [Spell], in seconds. A crashing container without a readiness probe is ready
// after each restart, and an autoscaler may get its metric now and then.
const maxBreak = 60

// A Spell is a time in which a fault has lasted, apart from short breaks. Its times are in Unix seconds.
type Spell struct {
	Since, Until int64
	// Seconds is the length without the breaks.
	Seconds int64
	// Ongoing is set if the current version of the object has the fault. Until is then the present.
	Ongoing bool

	// first and last are the positions of the oldest and the newest version with the fault.
	first, last int
}

// lastSpell returns the most recent spell in a history, and whether it has one.
func lastSpell(h *state.History, now int64, hasFault func(*state.Object) bool) (s Spell, found bool) {
	for i, v := range slices.Backward(h.Versions) {
		isCurrent := i == len(h.Versions)-1
		until := max(now, v.At)
		if !isCurrent {
			until = h.Versions[i+1].At
		}
		if found && s.Since-until > maxBreak {
			break
		}
		if v.Object == nil || !hasFault(v.Object) {
			continue
		}
		if !found {
			s = Spell{Until: until, Ongoing: isCurrent, last: i}
			found = true
		}
		s.Since = v.At
		s.Seconds += until - v.At
		s.first = i
	}
	return s, found
}

// MayContinue reports whether the spell is ongoing, or in a break.
func (s *Spell) MayContinue(now int64) bool { return now-s.Until < maxBreak }

// Backdate moves the start of a spell to a time that the objects show, if the history does not have its start. 0 is no time.
func (s *Spell) Backdate(since int64) {
	isEarlier := since > 0 && since < s.Since
	if s.first == 0 && isEarlier {
		s.Seconds += s.Since - since
		s.Since = since
	}
}
