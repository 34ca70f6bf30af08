package history

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// nearPause is the time before and after a pause of an agent whose changes are logged, in seconds. It covers the time
// to notice a crash, and the two scrapes that show a usual interval.
const nearPause = 90

// A turnover holds the recent changes of a node's targets. Only those near a pause of its agent are logged: the stored
// series show the others.
type turnover struct {
	changes []change
	// lastPause is the last second in which the node had no agent or a target moved away, or 0.
	lastPause int64
}

type change struct {
	eval.TargetChange
	namespace string // of the pod
}

// note adds the differences between two versions of the node's targets.
func (t *turnover) note(before, after map[targetKey]*entry, now int64, hasMoved func(*entry) bool) {
	add := func(of, notIn map[targets.Instance]*entry, removed bool) {
		for instance, e := range of {
			if notIn[instance] == nil && len(t.changes) < eval.MaxTargetChanges {
				c := eval.TargetChange{Instance: instance, At: now, Removed: removed, Interval: e.Interval, Moved: removed && hasMoved(e)}
				t.changes = append(t.changes, change{c, e.namespace})
				if c.Moved { // The node may be gone already, although gossip has not noticed.
					t.lastPause = now
				}
			}
		}
	}
	old, current := byInstance(before), byInstance(after)
	add(old, current, true)
	add(current, old, false)
}

// byInstance returns the target with the shortest interval of each instance. It omits refused targets, which have no series.
func byInstance(all map[targetKey]*entry) map[targets.Instance]*entry {
	found := make(map[targets.Instance]*entry, len(all))
	for _, e := range all {
		if e.Refused {
			continue
		}
		instance := targets.InstanceOf(e.Labels)
		if other := found[instance]; other == nil || e.Interval < other.Interval {
			found[instance] = e
		}
	}
	return found
}

// expire removes the changes that are too old to be near a later pause.
func (t *turnover) expire(now int64) {
	t.changes = slices.DeleteFunc(t.changes, func(c change) bool { return c.At < now-nearPause })
}

// takeNearPause removes and returns the changes, if the agent pauses or has just paused.
func (t *turnover) takeNearPause(now int64) []change {
	if now-t.lastPause > nearPause {
		return nil
	}
	taken := t.changes
	t.changes = nil
	return taken
}
