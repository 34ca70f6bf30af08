package state

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Merge returns the union of logs about the same set of objects. If a log lacks an object that existed
// before a period that it watched, the object ends at the start of that period.
func Merge(logs ...Log) Log {
	m := NewMerger(false)
	for _, l := range logs {
		m.Add(l)
	}
	return m.Log()
}

// A Merger computes [Merge] one log at a time. The versions and events that logs repeat take no memory.
type Merger struct {
	outlines bool
	watched  []period.Set // of each log
	covered  period.Set   // by any log
	objects  map[Ref]*mergedObject
	events   map[eventKey][]Event
	entries  int
}

type mergedObject struct {
	versions []Version // sorted by Serial
	logs     []int32   // the numbers of the logs that have the object, sorted
}

// An eventKey identifies an entry of [Log.Events].
type eventKey struct {
	uid      string
	interval int64
}

// NewMerger returns an empty Merger. If outlines is set, it keeps only the [History.Outline] of a pod
// that was watched until its deletion.
func NewMerger(outlines bool) *Merger {
	return &Merger{outlines: outlines, objects: map[Ref]*mergedObject{}, events: map[eventKey][]Event{}}
}

// Len returns the number of versions and events that m holds.
func (m *Merger) Len() int { return m.entries }

// Add adds a log.
func (m *Merger) Add(l Log) {
	m.covered = m.covered.Union(l.Watched)
	for _, h := range l.Histories {
		m.addHistory(h)
	}
	for _, e := range l.Events {
		key := eventKey{e.UID, e.Last / EventInterval}
		if !slices.ContainsFunc(m.events[key], func(known Event) bool { return reflect.DeepEqual(known, e) }) {
			m.events[key] = append(m.events[key], e)
			m.entries++
		}
	}
	m.watched = append(m.watched, l.Watched)
}

func (m *Merger) addHistory(h History) {
	o := m.objects[h.Ref]
	if o == nil {
		o = new(mergedObject)
		m.objects[h.Ref] = o
	}
	o.logs = append(o.logs, int32(len(m.watched)))
	before := len(o.versions)
	for _, v := range h.Versions {
		o.insert(v)
	}
	if m.outlines && h.Kind == KindPod && o.complete(m.covered) {
		h.Versions = mergeVersions(o.versions)
		o.versions = h.Outline().Versions
	}
	m.entries += len(o.versions) - before
}

// complete reports whether the object was watched from its first version until a deletion that an aggregator saw.
// Otherwise, another log may fill a gap or refute an inferred end, which takes the versions that an outline drops.
func (o *mergedObject) complete(watched period.Set) bool {
	last := o.versions[len(o.versions)-1]
	if last.Object != nil {
		return false
	}
	// An observed end has the last serial to itself.
	inferred := slices.ContainsFunc(o.versions, func(v Version) bool { return (v.Object == nil) != (v.Serial == last.Serial) })
	return !inferred && watched.Contains(period.Of(period.Period{From: o.versions[0].At, To: last.At}))
}

// insert adds a version, unless it is a repetition.
func (o *mergedObject) insert(v Version) {
	i, _ := slices.BinarySearchFunc(o.versions, v, func(a, b Version) int { return cmp.Compare(a.Serial, b.Serial) })
	for ; i < len(o.versions) && o.versions[i].Serial == v.Serial; i++ {
		if o.versions[i].At == v.At && reflect.DeepEqual(o.versions[i].Object, v.Object) {
			return
		}
	}
	o.versions = slices.Insert(o.versions, i, v)
}

// Log returns the result. m must not be used afterwards.
func (m *Merger) Log() (merged Log) {
	merged.Watched = m.covered
	for _, states := range m.events {
		merged.Events = append(merged.Events, states...)
	}
	merged.Events = mergeEvents(merged.Events)
	merged.Histories = slices.Grow(merged.Histories, len(m.objects))
	for ref, o := range m.objects {
		merged.Histories = append(merged.Histories, History{ref, m.versionsOf(o)})
	}
	slices.SortFunc(merged.Histories, func(a, b History) int { return a.Compare(b.Ref) })
	return merged
}

// versionsOf returns the versions of an object, with the end that the logs without it imply.
func (m *Merger) versionsOf(o *mergedObject) []Version {
	versions, end := cutInferredEnd(mergeVersions(o.versions))
	last := versions[len(versions)-1]
	if last.Object == nil {
		return versions
	}
	for number, watched := range m.watched {
		_, present := slices.BinarySearch(o.logs, int32(number))
		next := slices.IndexFunc(watched, func(p period.Period) bool { return p.From > last.At })
		if !present && next >= 0 && (end == 0 || watched[next].From < end) {
			end = watched[next].From
		}
	}
	if end == 0 {
		return versions
	}
	return append(versions, Version{Serial: last.Serial, At: end})
}
