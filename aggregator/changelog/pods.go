package changelog

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// This file has the two indexes of the pods on nodes: by name, and by health. Most selectors of rules need only one of them.

// index updates the indexes after the versions of an entry have changed.
func (r *Recorder) index(e *entry) {
	if e.Kind != state.KindPod || e.log.node == "" {
		return
	}
	if !e.indexed {
		e.indexed = true
		e.namesake = r.pods[e.Name]
		r.pods[e.Name] = e
	}
	e.uneventful = !isEventful(&e.History)
	if !e.uneventful {
		r.noteKills(e)
	}
	isHealthy := len(e.Versions) == 1 && e.Versions[0].Object.IsHealthyPod()
	e.log.setUnhealthy(e, !isHealthy)
}

// unindex removes an entry from the indexes.
func (r *Recorder) unindex(e *entry) {
	if !e.indexed {
		return
	}
	e.indexed = false
	e.log.setUnhealthy(e, false)
	previous := r.pods[e.Name]
	switch {
	case previous != e:
		for previous.namesake != e {
			previous = previous.namesake
		}
		previous.namesake = e.namesake
	case e.namesake != nil:
		r.pods[e.Name] = e.namesake
	default:
		delete(r.pods, e.Name)
	}
}

// setUnhealthy adds an entry to [log.unhealthy], or removes it.
func (l *log) setUnhealthy(e *entry, unhealthy bool) {
	i, listed := search(l.unhealthy, e.Ref)
	switch {
	case unhealthy && !listed:
		l.unhealthy = slices.Insert(l.unhealthy, i, e)
	case listed && !unhealthy:
		l.unhealthy = compact(slices.Delete(l.unhealthy, i, i+1))
	}
}

// UnhealthyPods is like [Recorder.NodeLog] for a filter of pods, but omits the pods whose only version in memory
// is [state.Object.IsHealthyPod].
func (r *Recorder) UnhealthyPods(node string, f *state.Filter) (part state.Log) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := cmp.Or(r.nodes[node], &log{floor: r.forgotten})
	for _, e := range l.unhealthy {
		if h, ok := e.selected(f); ok {
			part.Histories = append(part.Histories, h)
		}
	}
	part.Watched = l.watched(r.nodesWatched(f.Kinds), f.Period)
	return part
}

// EventfulLog is like [Recorder.NodeLog], but omits the pods whose history in memory shows neither an event nor a restart. It keeps
// the pods for which keep returns true. keep may be nil, and must not call the recorder.
func (r *Recorder) EventfulLog(node string, f *state.Filter, keep func(*state.Ref) bool) (part state.Log) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := cmp.Or(r.nodes[node], &log{floor: r.forgotten})
	for _, e := range l.candidates(f) {
		isOmitted := e.uneventful && (keep == nil || !keep(&e.Ref))
		if isOmitted {
			continue
		}
		if h, ok := e.selected(f); ok {
			part.Histories = append(part.Histories, h)
		}
	}
	part.Events = l.readEvents(f, 0)
	part.Watched = l.watched(r.nodesWatched(f.Kinds), f.Period)
	return part
}

// HasHistories reports whether a filter selects the history of any object in a node's log.
func (r *Recorder) HasHistories(node string, f *state.Filter) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.nodes[node]
	return l != nil && slices.ContainsFunc(l.candidates(f), func(e *entry) bool {
		_, ok := e.selected(f)
		return ok
	})
}

// Watched returns the watched time of the result of [Recorder.NodeLog].
func (r *Recorder) Watched(node string, f *state.Filter) period.Set {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := cmp.Or(r.nodes[node], &log{floor: r.forgotten})
	return l.watched(r.nodesWatched(f.Kinds), f.Period)
}

// NodesOfPods returns the nodes in whose logs a filter may select something. It returns false unless the filter
// selects only pods, and lists their names.
func (r *Recorder) NodesOfPods(f *state.Filter) (nodes map[string]bool, ok bool) {
	names, isList := f.Where.Values(model.PodLabel)
	if f.Name != "" {
		names, isList = []string{f.Name}, true
	}
	if !isList || !slices.Equal(f.Kinds, []state.Kind{state.KindPod}) {
		return nil, false
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	nodes = map[string]bool{}
	for _, name := range names {
		for e := r.pods[name]; e != nil; e = e.namesake {
			nodes[e.log.node] = true
		}
	}
	return nodes, true
}
