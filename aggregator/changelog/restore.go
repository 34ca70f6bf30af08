package changelog

import (
	"cmp"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// From a file of the cluster log, a recorder takes only the time that its own logs lack. Files can therefore be
// restored in any order, and again.

// restore merges a file into the logs, and reports whether it has added any time.
func (r *Recorder) restore(a *archived) (added bool) {
	_, hasNodes := a.Watches[state.KindNode]
	lacksNodes := !hasNodes && r.Unrecorded(state.KindNode) == nil
	for name, pieces := range a.logs {
		if name.Node != "" && lacksNodes {
			continue
		}
		l := state.Union(pieces...)
		for _, p := range r.unknown(name, l.Watched) {
			r.restorePeriod(name, &l, p, a.Watches[name.Kind].Failures)
			added = true
		}
	}
	return added
}

// unknown returns the part of some time that a log lacks, and that precedes its running watch.
func (r *Recorder) unknown(name logName, offered period.Set) period.Set {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l, watched := r.logNamed(name)
	if watched.Bounds().To != math.MaxInt64 {
		return nil
	}
	l = cmp.Or(l, &log{floor: r.forgotten})
	return offered.Within(period.Period{From: l.floor, To: watched[len(watched)-1].From}).Subtract(watched).Subtract(l.restored)
}

// restorePeriod adds a period of another aggregator's log. Queries run between the objects of a large log, so
// the watched time comes last.
func (r *Recorder) restorePeriod(name logName, other *state.Log, p period.Period, failures []Gap) {
	f := timeless(nil)
	f.Period = p
	if name.Node == "" {
		f.Kinds = []state.Kind{name.Kind}
	}
	part := other.Select(f)

	r.mu.Lock()
	if name.Node != "" {
		r.nodeLog(name.Node)
	}
	l, watched := r.logNamed(name)
	l.restoring = true
	later := watched.Union(l.restored).Within(period.Period{From: p.To, To: math.MaxInt64})
	resumed := cmp.Or(later.Bounds().From, p.To)
	for _, e := range l.entries {
		if past := withoutInferredEnd(e.Versions, p); len(past) < len(e.Versions) && past[len(past)-1].At < p.From && part.Find(e.Ref) == nil {
			r.rewrite(e, withEnd(past, p.From))
		}
	}
	r.mu.Unlock()

	for _, h := range part.Histories {
		r.restoreHistory(l, h, p, resumed)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range part.Events {
		if r.peek(state.KindEvent).since != 0 && e.Object.Within(r.cfg.Namespaces) {
			r.insert(l, e)
		}
	}
	if name.Node == "" {
		r.kinds[name.Kind].restoreFailures(failures, p)
	}
	l.restored, l.restoring = l.restored.Union(period.Set{p}), false
	l.delivery.reset()
	r.enforceBudget()
}

// restoreHistory merges the versions of an object in a period. If the object is not known to outlast the time
// resumed, at which the log continues, it ends there.
func (r *Recorder) restoreHistory(l *log, h state.History, p period.Period, resumed int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.peek(h.Kind).since == 0 || !h.Ref.Within(r.cfg.Namespaces) {
		return
	}
	e := l.entry(h.Ref)
	own := state.History{Ref: h.Ref, Versions: withoutInferredEnd(e.Versions, p)}
	versions := state.Union(state.Log{Histories: []state.History{own, h}}).Histories[0].Versions
	last := &versions[len(versions)-1]
	switch {
	case len(e.Versions) > 0 && e.Ended() == 0: // The own watch decides what exists now.
		current := e.Versions[len(e.Versions)-1]
		if last.Object == nil || last.Serial > current.Serial { // Resource versions fall when etcd is restored.
			current.Serial = max(current.Serial, last.Serial) + 1
			current.At = max(current.At, last.At)
			versions = append(versions, current)
		} else {
			last.Object = current.Object // It shares memory with other objects.
		}
	case last.Object == nil:
	case len(own.Versions) > 0 && own.Versions[len(own.Versions)-1].At >= p.To: // It was seen later.
		versions = withEnd(versions, e.Ended())
	default:
		versions = withEnd(versions, resumed)
	}
	r.rewrite(e, versions)
}

// withoutInferredEnd returns versions without an end that no aggregator saw, if that follows a period.
func withoutInferredEnd(versions []state.Version, p period.Period) []state.Version {
	n := len(versions) - 1
	if n > 0 && versions[n].Object == nil && versions[n].Serial == versions[n-1].Serial && versions[n].At >= p.To {
		return versions[:n:n]
	}
	return versions
}

// withEnd returns versions with an end that no aggregator saw.
func withEnd(versions []state.Version, at int64) []state.Version {
	last := versions[len(versions)-1]
	return append(slices.Clip(versions), state.Version{Serial: last.Serial, At: max(at, last.At)})
}

// restoreFailures adds the failures of another aggregator's watch in a period.
func (w *watch) restoreFailures(others []Gap, p period.Period) {
	var all []Gap
	for _, g := range others {
		for _, during := range period.Of(g.Period).Within(p) {
			all = append(all, Gap{during, g.Reason, true})
		}
	}
	all = append(all, w.failures...)
	slices.SortStableFunc(all, func(a, b Gap) int { return cmp.Compare(a.From, b.From) })
	w.setFailures(all)
}
