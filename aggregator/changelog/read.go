package changelog

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Current returns the current version of an object, and whether it exists.
func (r *Recorder) Current(kind state.Kind, namespace, object string) (state.Ref, *state.Object, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if e := r.lookup(kind, name{namespace, object}); e != nil && e.Ended() == 0 {
		return e.Ref, e.Last(), true
	}
	return state.Ref{}, nil, false
}

// Latest returns the last version of an object, also if it was deleted recently, or else nil.
func (r *Recorder) Latest(kind state.Kind, namespace, object string) *state.Object {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if e := r.lookup(kind, name{namespace, object}); e != nil {
		return e.Last()
	}
	return nil
}

// Recent returns the versions of an object that are in memory, oldest first. The last is that of [Recorder.Latest].
func (r *Recorder) Recent(kind state.Kind, namespace, object string) (versions []*state.Object) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	e := r.lookup(kind, name{namespace, object})
	if e == nil {
		return nil
	}
	for _, o := range e.States() {
		versions = append(versions, o)
	}
	return versions
}

// History returns the versions in memory of an object that exists, with their times.
func (r *Recorder) History(kind state.Kind, namespace, object string) (_ state.History, exists bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if e := r.lookup(kind, name{namespace, object}); e != nil && e.Ended() == 0 {
		return state.History{Ref: e.Ref, Versions: slices.Clip(e.Versions)}, true
	}
	return state.History{}, false
}

// EachCurrent calls visit with the current version of each object of a kind. visit must not call the recorder.
func (r *Recorder) EachCurrent(kind state.Kind, visit func(state.Ref, *state.Object)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, e := range r.peek(kind).objects {
		if e.Ended() == 0 {
			visit(e.Ref, e.Last())
		}
	}
}

// EachEndedPod calls visit with the history of each pod of a namespace that was deleted from its node at or after a time, in
// Unix seconds, and is still in memory. The pods of a dead node stay there. visit must not keep the history, or call the recorder.
func (r *Recorder) EachEndedPod(namespace string, since int64, visit func(*state.History)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	pods := &state.Filter{Kinds: []state.Kind{state.KindPod}, Namespace: namespace}
	for _, l := range r.nodes {
		for _, e := range l.candidates(pods) {
			if e.Ended() >= since {
				visit(&e.History)
			}
		}
	}
}

func (r *Recorder) lookup(kind state.Kind, n name) *entry {
	if w := r.kinds[kind]; w != nil {
		return w.objects[n]
	}
	return nil
}

// Nodes returns the sorted names of the nodes that have a log. A deleted node is listed until its
// history has expired.
func (r *Recorder) Nodes() []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.Clone(r.names)
}

// Count returns about how many objects of a kind are in memory, in the log of a node. For "", it counts the objects without a node, or all Nodes.
func (r *Recorder) Count(kind state.Kind, node string) int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	switch {
	case kind == state.KindNode:
		return len(r.nodes)
	case node == "":
		return len(r.peek(kind).log.entries)
	case r.nodes[node] == nil:
		return 0
	}
	return len(r.nodes[node].entries)
}

// NodeLog returns the part of a node's log that is in memory and that a filter selects. A nil filter
// selects everything.
func (r *Recorder) NodeLog(node string, f *state.Filter) state.Log {
	if f == nil {
		f = timeless(nil)
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.nodes[node]
	if l == nil {
		l = &log{floor: r.forgotten}
	}
	part := l.read(f, 0)
	part.Watched = l.watched(r.nodesWatched(f.Kinds), f.Period)
	return part
}

// Lifetime returns the time for which memory has the whole log of a node, and the time in which its Node has
// existed according to memory. That may include time in which it was not watched.
func (r *Recorder) Lifetime(node string) (watched, existed period.Set) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := cmp.Or(r.nodes[node], &log{floor: r.forgotten})
	var states []period.Period
	for _, e := range l.candidates(&state.Filter{Kinds: []state.Kind{state.KindNode}}) {
		for during := range e.States() {
			states = append(states, during)
		}
	}
	all := timeless(nil)
	return l.watched(r.nodesWatched(all.Kinds), all.Period), period.Of(states...)
}

// Tail returns the changes that a node's agent has not confirmed. The update is whole if the caller
// requests that, or if a partial one would not continue the agent's log. The filter's period is
// ignored, and a nil filter selects everything.
func (r *Recorder) Tail(node string, f *state.Filter, whole bool) state.Update {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.nodes[node]
	if l == nil {
		l = &log{floor: r.forgotten}
	}
	return r.tail(l, timeless(f), whole)
}

func (r *Recorder) tail(l *log, f *state.Filter, whole bool) state.Update {
	watched, confirmed := r.nodesWatched(f.Kinds), l.delivery.confirmed
	rest := watched.Within(untilNow(period.Period{From: confirmed.until - 1, To: math.MaxInt64}))
	if !whole && len(rest) > 0 && rest[0].From == confirmed.until-1 {
		u := state.Update{Log: l.read(f, confirmed.change), Partial: true}
		u.Watched = rest
		return u
	}
	u := state.Update{Log: l.read(f, 0)}
	u.Watched = l.watched(watched, period.Period{To: math.MaxInt64})
	return u
}

// nodesWatched returns the time in which the objects of some kinds on the nodes were watched.
func (r *Recorder) nodesWatched(kinds []state.Kind) period.Set {
	pods, nodes := r.kinds[state.KindPod], r.kinds[state.KindNode]
	switch withNodes := slices.Contains(kinds, state.KindNode); {
	case !slices.Contains(kinds, state.KindPod) && (withNodes || pods.watched == nil):
		return nodes.watched
	case withNodes && nodes.since != 0:
		return pods.watched.Intersect(nodes.watched)
	default:
		return pods.watched
	}
}

// KindLog returns the part that a filter selects of the log of a kind's objects without a node. A nil
// filter selects everything. The gaps are those of [Recorder.Gaps], and the time whose history was dropped.
func (r *Recorder) KindLog(kind state.Kind, f *state.Filter) (state.Log, []Gap) {
	if f == nil {
		f = &state.Filter{Period: period.Period{To: math.MaxInt64}, Kinds: []state.Kind{kind}}
	}
	p := untilNow(f.Period)
	r.mu.RLock()
	defer r.mu.RUnlock()
	w := r.peek(kind)
	part := w.log.read(f, 0)
	part.Watched = w.log.watched(w.watched, p)
	dropped := w.watched.Union(w.log.restored).Within(period.Period{From: p.From, To: min(p.To, w.log.floor)})
	evicted := w.evictedEarlier.Within(p).Subtract(part.Watched).Subtract(dropped)
	gaps := appendGaps(w.gaps(p), evicted, r.whyEvicted(kind))
	return part, appendGaps(gaps, dropped, r.whyDropped(w))
}

// KindWatched returns the watched time of [Recorder.KindLog] without a filter. It copies no object.
func (r *Recorder) KindWatched(kind state.Kind) period.Set {
	r.mu.RLock()
	defer r.mu.RUnlock()
	w := r.peek(kind)
	return w.log.watched(w.watched, untilNow(period.Period{To: math.MaxInt64}))
}

func (r *Recorder) whyDropped(w *watch) string {
	switch {
	case w.log.tight:
		return r.whyEvicted(w.kind)
	case r.cfg.Off:
		return "the history of states is not recorded; turn on --record-states"
	default:
		return fmt.Sprintf("the changes of kind %s are older than the agents' retention", w.kind)
	}
}

// Gaps returns the parts of a period in which the watch of a kind failed or did not run. They apply to
// the logs of nodes too. If the kind is watched now, the time before it was first watched is not a gap.
func (r *Recorder) Gaps(kind state.Kind, p period.Period) []Gap {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.peek(kind).gaps(untilNow(p))
}

// Unrecorded returns the reason why a kind is not watched, or has not been listed yet. It returns nil
// for a watch that has started, even while it fails.
func (r *Recorder) Unrecorded(kind state.Kind) error {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.peek(kind).err()
}

// peek is like watchOf, but does not modify the recorder.
func (r *Recorder) peek(kind state.Kind) *watch {
	if w := r.kinds[kind]; w != nil {
		return w
	}
	return &watch{kind: kind, log: new(log)}
}

// timeless returns a filter for the logs of nodes that is like f, but selects all times.
func timeless(f *state.Filter) *state.Filter {
	all := state.Filter{Kinds: []state.Kind{state.KindNode, state.KindPod, state.KindEvent}}
	if f != nil {
		all = *f
	}
	all.Period = period.Period{To: math.MaxInt64}
	return &all
}

// untilNow returns the part of p up to and including the current second.
func untilNow(p period.Period) period.Period {
	p.To = min(p.To, time.Now().Unix()+1)
	return p
}
