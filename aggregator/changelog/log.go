package changelog

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A log holds the objects of one node, or those of one kind that have no node.
type log struct {
	node    string   // empty for the log of a kind
	entries []*entry // sorted by Ref
	events  []event  // sorted by [state.Event.Compare]
	// unhealthy has the entries of a node's pods that are not healthy or have several versions, sorted by Ref.
	unhealthy []*entry
	// floor is the time from which nothing was dropped. If tight is set, the last drop was for lack
	// of room.
	floor int64
	tight bool
	// evictedUntil is the floor after the last drop for lack of room.
	evictedUntil int64
	// bytes is the size of the history: all but the current versions. No part of it ended before
	// oldest, which is 0 without history.
	bytes    int
	oldest   int64
	delivery delivery
	// ownBudget is set for the log of alerts, whose bytes do not count towards those of the recorder.
	ownBudget bool
	// restored is the time that earlier aggregators have watched, and that the log has from the cluster log.
	restored  period.Set
	restoring bool // objects are being added for a further period
	// archived describes the log's last piece in the cluster log, and is zero if there is none. If its field
	// complete is 0, the next piece must be whole.
	archived receipt
}

// An entry is the history of an object in one log.
type entry struct {
	state.History
	log    *log
	change uint64 // the number of its last change; see [delivery]
	list   uint32 // the last list during or after which the object was seen; see [watch]
	// uneventful is set for a node's pod that has no incident in memory; see [isEventful].
	uneventful bool
	// indexed is set if the entry is in [Recorder.pods]. namesake is then the next pod with its name, or nil.
	indexed  bool
	namesake *entry
}

// selected returns the part of the history that a filter selects, and whether there is any.
func (e *entry) selected(f *state.Filter) (state.History, bool) {
	if !slices.Contains(f.Kinds, e.Kind) || !f.Matches(e.Ref) {
		return state.History{}, false
	}
	return e.Within(f.Period)
}

type event struct {
	state.Event
	change uint64
}

// A name identifies the successive objects of a kind that have the same name.
type name struct{ namespace, name string }

func nameOf(ref state.Ref) name { return name{ref.Namespace, ref.Name} }

func (l *log) search(ref state.Ref) (int, bool) { return search(l.entries, ref) }

// search returns the place of an object among sorted entries, and whether it is there.
func search(entries []*entry, ref state.Ref) (int, bool) {
	return slices.BinarySearchFunc(entries, ref, func(e *entry, ref state.Ref) int { return e.Compare(ref) })
}

// entry returns the entry of an object. If it is new, the caller must add a version.
func (l *log) entry(ref state.Ref) *entry {
	i, found := l.search(ref)
	if !found {
		l.entries = slices.Insert(l.entries, i, &entry{History: state.History{Ref: ref}, log: l})
	}
	return l.entries[i]
}

// watched returns the part of p for which the log is complete, given the time in which its kinds were watched.
func (l *log) watched(kinds period.Set, p period.Period) period.Set {
	if len(l.restored) > 0 {
		kinds = kinds.Union(l.restored)
	}
	p.From = max(p.From, l.floor)
	return kinds.Within(untilNow(p))
}

// changed notes a change with a time, and returns its number.
func (l *log) changed(at int64) uint64 {
	l.archived.complete = min(l.archived.complete, at)
	return l.delivery.changed(at)
}

// expires notes that a part of the history ended at a time.
func (l *log) expires(at int64) {
	if l.oldest == 0 || at < l.oldest {
		l.oldest = at
	}
}

// candidates returns a range of the entries that includes those that a filter selects.
func (l *log) candidates(f *state.Filter) []*entry {
	if len(f.Kinds) != 1 {
		return l.entries
	}
	first := state.Ref{Kind: f.Kinds[0], Namespace: f.Namespace}
	after := state.Ref{Kind: first.Kind + "\x00"}
	if f.Namespace != "" {
		after = state.Ref{Kind: first.Kind, Namespace: f.Namespace + "\x00"}
	}
	from, _ := l.search(first)
	to, _ := l.search(after)
	return l.entries[from:to]
}

// read returns the histories and events that a filter selects, and that changed after the change
// with the number after.
func (l *log) read(f *state.Filter, after uint64) (part state.Log) {
	entries := l.candidates(f)
	for i, e := range entries {
		if e.change <= after {
			continue
		}
		if h, ok := e.selected(f); ok {
			if part.Histories == nil && after == 0 && f.Name == "" && f.Where == nil {
				part.Histories = make([]state.History, 0, len(entries)-i)
			}
			part.Histories = append(part.Histories, h)
		}
	}
	part.Events = l.readEvents(f, after)
	return part
}

// readEvents returns the events of [log.read].
func (l *log) readEvents(f *state.Filter, after uint64) (events []state.Event) {
	if !slices.Contains(f.Kinds, state.KindEvent) {
		return nil
	}
	for i := range l.events {
		if e := &l.events[i]; e.change > after && e.First < f.To && e.Last >= f.From && f.Matches(e.Object) {
			events = append(events, e.Event)
		}
	}
	return events
}
