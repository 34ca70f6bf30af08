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
	// Moved is set if a removed target was assigned to another node.
	Moved bool `json:"moved,omitempty"`
	// Until is the end of the time after a move in which the node has lacked its agent, in Unix seconds.
	Until int64 `json:"until,omitempty"`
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

// firstRemoval returns the first removal after one time and before another. It ignores moves.
func (all targetChanges) firstRemoval(after, before int64) (at int64, found bool) {
	for _, c := range all {
		if t := c.At * 1000; c.Removed && !c.Moved && after < t && t < before {
			return t, true
		}
	}
	return 0, false
}

// takeover returns when another node has first scraped a target after its sample at the time last. It considers the moves
// before the time until.
func (all targetChanges) takeover(last, until int64) (at int64, found bool) {
	for i, c := range all {
		moved := c.At * 1000
		// An agent that is cut off keeps scraping. The addition that follows a much earlier move may have no record.
		if !c.Moved || moved < last-targets.ConfirmEvery.Milliseconds() || moved >= until {
			continue
		}
		interval := max(c.Interval, targets.MinInterval).Milliseconds()
		delivered := max(last, moved+targets.DeliveredWithin.Milliseconds())
		at = last + ((delivered-last)/interval+1)*interval
		isBack := func(later TargetChange) bool { return !later.Removed && later.At*1000 < at }
		if !slices.ContainsFunc(all[i+1:], isBack) {
			return at, true
		}
	}
	return 0, false
}

// isElsewhere reports whether another node had the target at a time at which this one's agent could not learn that.
func (all targetChanges) isElsewhere(t int64) bool {
	delivery := targets.DeliveredWithin.Milliseconds()
	return slices.ContainsFunc(all, func(c TargetChange) bool { return c.Moved && c.At*1000+delivery < t && t < c.Until*1000+delivery })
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
