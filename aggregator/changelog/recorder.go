package changelog

import (
	"cmp"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Config configures a [Recorder]. The zero Config records all namespaces.
type Config struct {
	// Off turns recording off. Nothing is sent, and only the last ten minutes are kept.
	Off bool
	// Namespaces, if not empty, are the only namespaces whose objects are recorded.
	Namespaces []string
	// Budget limits the history in memory, in bytes. Current objects do not count. If it is 0, [Budget] applies.
	Budget int
	// MaxBudget, if it is higher, allows Budget for each day of the retention, up to this many bytes.
	MaxBudget int
	// Linger is how long history stays in memory after an agent has confirmed it. The minimum is two minutes.
	Linger time.Duration
	// Log receives the panics of single objects in a list. It may be nil.
	Log *slog.Logger
}

// A Change is a version of an object. If At is 0, the change happens now. A nil Object is a
// deletion. If Serial is 0, the recorder chooses one. The caller must not modify Object afterwards.
type Change struct {
	state.Ref
	state.Version
}

// A Recorder holds the current version of each object, and the history that no agent has stored. It
// is safe for concurrent use. The logs that it returns share its memory, and must not be modified.
type Recorder struct {
	cfg Config

	mu    sync.RWMutex
	kinds map[state.Kind]*watch
	nodes map[string]*log
	names []string // the keys of nodes, sorted
	// pods has, by name, the first of the pods with that name in the logs of nodes.
	pods map[string]*entry
	// kills has the last time at which a pod on each node has shown an OOM kill.
	kills  map[string]int64
	quotas quotas
	bytes  int // of all logs but that of alerts
	budget int // limits bytes
	// oversized is the log of a node that has just exceeded nodeBudget, or nil.
	oversized *log
	// forgotten is the highest floor of the logs that were removed from nodes.
	forgotten int64
	// expired is the time before which the last sweep has dropped all history.
	expired int64
	// evicted counts the bytes that were dropped for lack of room.
	evicted int
	// revision is the result of [Recorder.Revision].
	revision uint64
	// exiting is set by [Recorder.EndWatches].
	exiting bool
}

// New returns an empty recorder. History expires only while [Recorder.Run] runs.
func New(cfg Config) *Recorder {
	cfg.Budget = cmp.Or(cfg.Budget, Budget)
	cfg.MaxBudget = max(cfg.MaxBudget, cfg.Budget)
	cfg.Linger = max(cfg.Linger, minLinger)
	cfg.Namespaces = slices.Sorted(slices.Values(cfg.Namespaces))
	r := &Recorder{cfg: cfg, budget: cfg.MaxBudget, kinds: map[state.Kind]*watch{}, nodes: map[string]*log{}, pods: map[string]*entry{}, quotas: quotas{}}
	r.kills = map[string]int64{}
	r.watchOf(state.KindPod)
	r.watchOf(state.KindNode)
	return r
}

// Off reports whether recording is turned off.
func (r *Recorder) Off() bool { return r.cfg.Off }

// Replace records the result of a list, and ends the objects of the kind that it lacks. The kind is
// watched from then on, and its [Status] is reset. For [state.KindEvent], the list is empty. Replace
// reorders the list.
func (r *Recorder) Replace(kind state.Kind, all []Change) { r.ReplaceAt(kind, time.Now().Unix(), all) }

// ReplaceAt is like Replace for a list of an earlier time. The caller must then record all changes
// since that time, those of each object in order.
func (r *Recorder) ReplaceAt(kind state.Kind, at int64, all []Change) {
	// In this order, a new object is appended to its log.
	slices.SortStableFunc(all, func(a, b Change) int { return a.Compare(b.Ref) })
	r.mu.Lock()
	w := r.watchOf(kind)
	w.lists++
	r.mu.Unlock()
	for _, c := range all { // Queries run between the objects of a long list.
		c.At = cmp.Or(c.At, at)
		err := obs.Guard(r.cfg.Log, func() error {
			r.Record(c)
			return nil
		}, slog.String("namespace", c.Namespace), slog.String("name", c.Name))
		if err != nil {
			r.keepListed(w, c.Ref)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range w.objects {
		if e.list != w.lists {
			r.end(e, state.Version{At: at})
		}
	}
	if !r.exiting {
		w.start(at)
	}
	r.enforceBudget()
}

// keepListed keeps the current list from ending an object whose version could not be recorded.
func (r *Recorder) keepListed(w *watch, ref state.Ref) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := w.objects[nameOf(ref)]; e != nil && e.UID == ref.UID {
		e.list = w.lists
	}
}

// Record records a change. It ignores a version that equals the current one. A version with the
// serial of the current one corrects it, unless it has fewer owners.
func (r *Recorder) Record(c Change) {
	if !c.Within(r.cfg.Namespaces) {
		return
	}
	c.At = cmp.Or(c.At, time.Now().Unix())
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.enforceBudget()
	w := r.watchOf(c.Kind)
	e := w.objects[nameOf(c.Ref)]
	if c.Object == nil {
		if e != nil && (c.UID == "" || c.UID == e.UID) {
			r.end(e, c.Version)
		}
		return
	}
	l := r.logOf(c)
	switch {
	case e == nil:
	case e.UID != c.UID: // A relist found a successor with the same name.
		r.end(e, state.Version{At: c.At})
	case e.log != l: // The pod was scheduled.
		r.end(e, state.Version{Serial: c.Serial, At: c.At})
	}
	e = l.entry(c.Ref)
	w.objects[nameOf(c.Ref)], e.list = e, w.lists
	r.add(e, c.Version)
}

// logOf returns the log for a change that is not a deletion.
func (r *Recorder) logOf(c Change) *log {
	switch {
	case c.Kind == state.KindNode:
		return r.nodeLog(c.Name)
	case c.Object.Pod != nil && c.Object.Pod.Node != "":
		return r.nodeLog(c.Object.Pod.Node)
	default:
		return r.watchOf(c.Kind).log
	}
}

// nodeLog returns the log of a node, which it creates if necessary.
func (r *Recorder) nodeLog(node string) *log {
	l := r.nodes[node]
	if l == nil {
		l = &log{node: node, floor: r.forgotten}
		i, _ := slices.BinarySearch(r.names, node)
		r.nodes[node], r.names = l, slices.Insert(r.names, i, node)
	}
	return l
}

// watchOf returns the watch of a kind, which it creates if necessary.
func (r *Recorder) watchOf(kind state.Kind) *watch {
	w := r.kinds[kind]
	if w == nil {
		w = &watch{kind: kind, log: &log{ownBudget: kind == state.KindAlert}, objects: map[name]*entry{}}
		r.kinds[kind] = w
	}
	return w
}

// add makes v the current version of an object.
func (r *Recorder) add(e *entry, v state.Version) {
	if len(e.Versions) > 0 && e.Ended() != 0 { // The end was inferred from a list that lacked the object.
		r.revise(e.Ended())
		r.rewrite(e, slices.Clone(e.Versions[:len(e.Versions)-1]))
		e.log.archived.complete = 0 // A partial piece cannot remove the end.
	}
	if len(e.Versions) == 0 {
		v.Serial = cmp.Or(v.Serial, uint64(v.At))
		r.push(e, v)
		return
	}
	last := e.Versions[len(e.Versions)-1]
	switch {
	case reflect.DeepEqual(v.Object, last.Object):
	case v.Serial == last.Serial:
		if len(v.Object.Owners) >= len(last.Object.Owners) {
			versions := slices.Clone(e.Versions)
			versions[len(versions)-1].Object = v.Object
			r.revise(last.At)
			r.rewrite(e, versions)
		}
	default:
		// Resource versions fall when etcd is restored, but the watch still has the current state.
		v.Serial, v.At = max(cmp.Or(v.Serial, uint64(v.At)), last.Serial+1), max(v.At, last.At)
		r.push(e, v)
	}
}

// end ends the history of an object, unless it has ended.
func (r *Recorder) end(e *entry, v state.Version) {
	last := e.Versions[len(e.Versions)-1]
	if last.Object == nil {
		return
	}
	r.push(e, state.Version{Serial: max(v.Serial, last.Serial), At: max(v.At, last.At)})
	// Nearly every pod is unscheduled for a moment. These histories would grow with the turnover.
	if l := e.log; e.Kind == state.KindPod && l.node == "" && e.Ended()-e.Versions[0].At <= 1 && !l.mayHaveArchived(e) {
		r.remove(e)
	}
}

// remove removes an entry from its log.
func (r *Recorder) remove(e *entry) {
	l := e.log
	i, _ := l.search(e.Ref)
	l.entries = slices.Delete(l.entries, i, i+1)
	r.charge(l, -historySize(&e.History))
	r.forget(e)
}

// push appends a version. Readers do not see it, because their slices end before it.
func (r *Recorder) push(e *entry, v state.Version) {
	e.Versions = append(e.Versions, v)
	r.index(e)
	if n := len(e.Versions); n > 1 {
		r.charge(e.log, historySize(&state.History{Ref: e.Ref, Versions: e.Versions[n-2:]}))
		e.log.expires(v.At)
	}
	e.change = e.log.changed(v.At)
	if d := &e.log.delivery; v.At < max(d.confirmed.until, d.sending.until)-1 { // A partial update would not cover its time.
		d.reset()
	}
}

// rewrite replaces the versions of an object.
func (r *Recorder) rewrite(e *entry, versions []state.Version) {
	before := historySize(&e.History)
	e.Versions = versions
	r.index(e)
	r.charge(e.log, historySize(&e.History)-before)
	if len(versions) > 1 {
		e.log.expires(versions[1].At)
	}
	e.change = e.log.changed(time.Now().Unix())
}

// forget removes an entry from all indexes.
func (r *Recorder) forget(e *entry) {
	r.unindex(e)
	if objects := r.kinds[e.Kind].objects; objects[nameOf(e.Ref)] == e {
		delete(objects, nameOf(e.Ref))
	}
}
