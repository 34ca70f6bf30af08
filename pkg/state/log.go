package state

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A Log holds the changes of a set of objects. It has every object of the set that existed during
// Watched. Functions of this package never modify a log, but their results share its memory.
type Log struct {
	Watched period.Set `json:"watched,omitempty"`
	// Histories is sorted by [Ref.Compare], and Events by [Event.Compare].
	Histories []History `json:"histories,omitempty"`
	Events    []Event   `json:"events,omitempty"`
}

// Union is like [Merge] for logs that may lack objects, such as partial updates.
func Union(logs ...Log) (merged Log) {
	var all []History
	for _, l := range logs {
		merged.Watched = merged.Watched.Union(l.Watched)
		merged.Events = append(merged.Events, l.Events...)
		all = append(all, l.Histories...)
	}
	merged.Events = mergeEvents(merged.Events)
	slices.SortStableFunc(all, func(a, b History) int { return a.Compare(b.Ref) })
	for len(all) > 0 {
		h := History{Ref: all[0].Ref}
		for ; len(all) > 0 && all[0].Ref == h.Ref; all = all[1:] {
			h.Versions = append(h.Versions, all[0].Versions...)
		}
		h.Versions = mergeVersions(h.Versions)
		merged.Histories = append(merged.Histories, h)
	}
	return merged
}

// Find returns the history of an object, or nil.
func (l *Log) Find(ref Ref) *History {
	if i, ok := slices.BinarySearchFunc(l.Histories, ref, func(h History, ref Ref) int { return h.Compare(ref) }); ok {
		return &l.Histories[i]
	}
	return nil
}

// Validate checks the invariants of a log that comes from a file or from the network.
func (l *Log) Validate() error {
	if !slices.Equal(l.Watched, period.Of(l.Watched...)) {
		return errors.New("the watched periods are not sorted")
	}
	for i, h := range l.Histories {
		if len(h.Versions) == 0 || i > 0 && l.Histories[i-1].Compare(h.Ref) >= 0 {
			return fmt.Errorf("the history of %s %.253q is empty or out of order", h.Kind, h.Name)
		}
		for j, v := range h.Versions {
			if j > 0 && (v.At < h.Versions[j-1].At || v.Serial < h.Versions[j-1].Serial) || v.Object != nil && !v.Object.describes(h.Kind) {
				return fmt.Errorf("version %d of %s %.253q is incomplete or out of order", v.Serial, h.Kind, h.Name)
			}
		}
	}
	for i := range l.Events {
		e := &l.Events[i]
		if !validOccurrences(e.Occurrences, e.Last) || !validOccurrences(e.Omissions, e.Last) {
			return fmt.Errorf("the occurrences of the event %.253q are too many, out of order or outside its interval", e.UID)
		}
	}
	return nil
}

// describes reports whether o has the fields that readers of a kind rely on.
func (o *Object) describes(kind Kind) bool {
	switch kind {
	case KindPod:
		return o.Pod != nil && o.Pod.Spec != nil
	case KindNode:
		return o.Node != nil
	default:
		return o.Resource != nil
	}
}

// An Update brings a node's log up to date.
type Update struct {
	Log
	// Partial is set if Log has only the changes that the node's agent has not confirmed. Its watched
	// time then begins with the last second that the agent has confirmed.
	Partial bool `json:"partial,omitempty"`
}

// ErrGap means that a partial [Update] does not continue a log. The sender must send a whole one.
var ErrGap = errors.New("the log does not reach the start of the update")

// Apply returns the log with an update, or [ErrGap].
func (l *Log) Apply(u Update) (Log, error) {
	if !u.Partial {
		return Merge(*l, u.Log), nil
	}
	from := u.Watched.Bounds().From
	if !l.Watched.Contains(period.Set{{From: from, To: from + 1}}) {
		return Log{}, ErrGap
	}
	return Union(*l, u.Log), nil
}
