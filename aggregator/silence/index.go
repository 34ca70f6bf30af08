package silence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// afterDeletion is how long the silences and the owners of a deleted object still apply. Its alerts may outlast it,
	// and are still reported for 15 minutes after their end.
	afterDeletion = 45 * time.Minute
	// maxPerNamespace limits the silences on the objects of a namespace, which take about 1 KiB each at most.
	maxPerNamespace = 1000
)

// Objects provides the owners and the nodes of objects. *changelog.Recorder implements it.
type Objects interface {
	// Latest returns the last version of an object, which may have been deleted, or nil.
	Latest(kind state.Kind, namespace, name string) *state.Object
	// Current returns the current version of an object, and whether it exists.
	Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool)
}

// An Index holds the silences of all watched objects. It is safe for concurrent use. A nil Index has none, and
// ignores changes.
type Index struct {
	// Twins, if not nil, returns the other names whose silences cover an alert too. It must be set before the first use.
	Twins func(name, severity string) []string

	objects Objects
	created time.Time

	mu sync.Mutex
	// namespaces has the objects with silences by their namespace, which is empty for cluster-scoped ones.
	namespaces map[string]map[state.Ref]annotated
	// refused has an error for the last object of each namespace that exceeded its limit.
	refused map[string]Silence
	// longest has the valid silence that lasts longest for each set of alerts. It is nil after a change.
	longest map[selection]Silence
	// relatives has the owners and the nodes of the subjects of recent alerts.
	relatives map[state.Ref]relatives
	pruned    time.Time
	// awaited holds the kinds whose first list is outstanding.
	awaited map[state.Kind]bool
}

// An annotated is an object with silences. deleted is zero while it exists.
type annotated struct {
	silences []Silence
	deleted  time.Time
}

// NewIndex returns an empty Index.
func NewIndex(objects Objects) *Index {
	return &Index{
		objects: objects, namespaces: map[string]map[state.Ref]annotated{}, refused: map[string]Silence{},
		relatives: map[state.Ref]relatives{}, awaited: map[state.Kind]bool{}, created: time.Now(),
	}
}

// withLock calls f with x.mu held, unless x is nil.
func (x *Index) withLock(f func()) {
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	f()
	x.prune(time.Now())
}

// Set replaces the silences of an object.
func (x *Index) Set(object state.Ref, silences []Silence) {
	object.UID = ""
	x.withLock(func() { x.set(object, silences) })
}

func (x *Index) set(object state.Ref, silences []Silence) {
	namespace, now := object.Namespace, time.Now()
	silences = slices.DeleteFunc(slices.Clone(silences), func(s Silence) bool { return s.Expired(now) })
	if x.refused[namespace].Object == object {
		delete(x.refused, namespace)
	}
	before := x.namespaces[namespace][object]
	if slices.Equal(before.silences, silences) && before.deleted.IsZero() {
		return
	}
	x.longest = nil
	delete(x.namespaces[namespace], object)
	if len(silences) == 0 {
		return
	}
	if !x.makeRoom(namespace, len(silences)) {
		why := fmt.Sprintf("the objects of a namespace may have %d silences; annotate workloads instead of their pods", maxPerNamespace)
		x.refused[namespace] = Silence{ID: silences[0].ID, Object: object, Error: why}
		return
	}
	if x.namespaces[namespace] == nil {
		x.namespaces[namespace] = map[state.Ref]annotated{}
	}
	x.namespaces[namespace][object] = annotated{silences: silences}
}

// makeRoom reports whether a namespace has room for n further silences. It forgets deleted objects if necessary.
func (x *Index) makeRoom(namespace string, n int) bool {
	if namespace == "" { // Only administrators and kubelets may patch these objects.
		return true
	}
	existing, all := 0, 0
	for _, a := range x.namespaces[namespace] {
		all += len(a.silences)
		if a.deleted.IsZero() {
			existing += len(a.silences)
		}
	}
	if all+n > maxPerNamespace {
		maps.DeleteFunc(x.namespaces[namespace], func(_ state.Ref, a annotated) bool { return !a.deleted.IsZero() })
	}
	return existing+n <= maxPerNamespace
}

// Delete records the deletion of an object.
func (x *Index) Delete(object state.Ref) {
	object.UID = ""
	x.withLock(func() {
		if x.refused[object.Namespace].Object == object {
			delete(x.refused, object.Namespace)
		}
		if a, ok := x.namespaces[object.Namespace][object]; ok {
			x.namespaces[object.Namespace][object] = annotated{a.silences, time.Now()}
			x.longest = nil
		}
	})
}

// Replace replaces the silences of all objects of a kind. Those of one object must be adjacent.
func (x *Index) Replace(kind state.Kind, silences []Silence) {
	x.withLock(func() {
		x.longest = nil
		delete(x.awaited, kind)
		maps.DeleteFunc(x.refused, func(_ string, s Silence) bool { return s.Object.Kind == kind })
		for _, objects := range x.namespaces {
			maps.DeleteFunc(objects, func(object state.Ref, a annotated) bool { return object.Kind == kind && a.deleted.IsZero() })
		}
		for rest := silences; len(rest) > 0; {
			object := rest[0].Object
			n := slices.IndexFunc(rest, func(s Silence) bool { return s.Object != object })
			if n < 0 {
				n = len(rest)
			}
			x.set(object, rest[:n])
			rest = rest[n:]
		}
	})
}

// prune forgets the objects that were deleted long ago or whose silences have expired, at most once a minute.
func (x *Index) prune(now time.Time) {
	if now.Sub(x.pruned) < time.Minute {
		return
	}
	x.pruned, x.longest = now, nil
	for namespace, objects := range x.namespaces {
		maps.DeleteFunc(objects, func(_ state.Ref, a annotated) bool {
			inForce := slices.ContainsFunc(a.silences, func(s Silence) bool { return !s.Expired(now) })
			return !inForce || !a.deleted.IsZero() && now.Sub(a.deleted) > afterDeletion
		})
		if len(objects) == 0 {
			delete(x.namespaces, namespace)
		}
	}
	maps.DeleteFunc(x.relatives, func(_ state.Ref, r relatives) bool { return now.Sub(r.seen) > afterDeletion })
}

// List returns the silences of the existing objects that have not expired, including the invalid ones. They are sorted
// by object and ID.
func (x *Index) List() (all []Silence) {
	x.withLock(func() {
		all = slices.Collect(maps.Values(x.refused))
		for _, objects := range x.namespaces {
			for _, a := range objects {
				if a.deleted.IsZero() {
					all = append(all, a.silences...)
				}
			}
		}
	})
	now := time.Now()
	all = slices.DeleteFunc(all, func(s Silence) bool { return s.Expired(now) })
	slices.SortFunc(all, func(a, b Silence) int { return cmp.Or(a.Object.Compare(b.Object), cmp.Compare(a.ID, b.ID)) })
	return all
}
