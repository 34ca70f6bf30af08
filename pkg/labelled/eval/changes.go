package eval

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// MaxTargetChanges limits the changes of an [Outage], to about 100 kB. Without its change, a target counts as missing
// for the whole gap.
const MaxTargetChanges = 1024

// A TargetChange is the addition of the first target with an instance to a node, or the removal of the last.
type TargetChange struct {
	Instance targets.Instance `json:"instance,string"`
	// At is in Unix seconds.
	At       int64         `json:"at"`
	Removed  bool          `json:"removed,omitempty"`
	Interval time.Duration `json:"interval"`
}

// targetChanges are those of one instance, in order. The times of its methods are in Unix milliseconds.
type targetChanges []TargetChange

func changesByInstance(all []TargetChange) map[targets.Instance]targetChanges {
	found := map[targets.Instance]targetChanges{}
	for _, c := range all {
		found[c.Instance] = append(found[c.Instance], c)
	}
	return found
}

// firstRemoval returns the first removal after one time and before another.
func (all targetChanges) firstRemoval(after, before int64) (at int64, found bool) {
	for _, c := range all {
		if t := c.At * 1000; c.Removed && after < t && t < before {
			return t, true
		}
	}
	return 0, false
}

// lastAddition returns the last addition up to a time.
func (all targetChanges) lastAddition(through int64) (at int64, found bool) {
	for _, c := range slices.Backward(all) {
		if t := c.At * 1000; !c.Removed && t <= through {
			return t, true
		}
	}
	return 0, false
}
