package objects

import (
	"context"
	"log/slog"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Feed passes the objects of one watch to the recorder, and to the indexes of silences and of serving. It implements
// [watcher.Store].
type Feed[O any] struct {
	status
	all     *Watches
	convert func(*O) (metav1.Object, *state.Object)
}

// A Converted is an object in a [Feed]. The change of an object outside the served namespaces has no Object.
type Converted struct {
	change   changelog.Change
	silences []silence.Silence
	// template is set for a pod, and threshold for a workload, if there is an index of serving.
	template  *serving.Template
	threshold serving.Threshold
}

// An object is a pointer to a Kubernetes object of type O.
type object[O any] interface {
	*O
	metav1.Object
}

func newFeed[O any, P object[O]](w *Watches, kind state.Kind, resource string, convert func(P) *state.Object) *Feed[O] {
	return &Feed[O]{
		status: newStatus(w.cfg, kind, resource), all: w,
		convert: func(o *O) (metav1.Object, *state.Object) { return P(o), convert(o) },
	}
}

// RunWith is like [watcher.Run], but also passes the objects and the failures to feed, unless that is nil.
func RunWith[L runtime.Object, O, T any](ctx context.Context, w *watcher.Watcher, from watcher.Source[L], into watcher.Store[O, T], feed *Feed[O]) {
	if feed == nil {
		watcher.Run(ctx, w, from, into)
		return
	}
	w.Notify(feed.report)
	// The feed is first, because the other store makes the aggregator ready.
	watcher.Run(ctx, w, from, watcher.Tee[O, Converted, T]{First: feed, Second: into})
}

// Convert implements [watcher.Store].
func (f *Feed[O]) Convert(o *O) (Converted, error) {
	m, object := f.convert(o)
	ref := state.Ref{Kind: f.kind, Namespace: f.all.converter.str(m.GetNamespace()), Name: m.GetName(), UID: string(m.GetUID())}
	converted := Converted{change: changelog.Change{Ref: ref}}
	served := ref.Name != "" && ref.Within(f.all.cfg.Namespaces)
	isHome := f.kind == state.KindNamespace && ref.Name == f.all.cfg.Home
	// A ReplicaSet has a copy of the annotations of its Deployment, which stays when they are removed.
	if (served || isHome) && f.kind != state.KindReplicaSet && f.all.cfg.Silences != nil {
		converted.silences = silence.Parse(ref, m.GetAnnotations(), f.all.cfg.Home)
	}
	if served {
		serial, _ := strconv.ParseUint(m.GetResourceVersion(), 10, 64) // If it is 0, the recorder chooses one.
		// A repeated list then takes no memory for the objects that are unchanged.
		converted.change = f.complete(changelog.Change{Ref: ref, Version: state.Version{Serial: serial, Object: object}})
		f.all.convertServing(&converted, m)
	}
	return converted, nil
}

// complete adds the owners of a pod, and shares memory with the object's current version.
func (f *Feed[O]) complete(c changelog.Change) changelog.Change {
	ref, previous, ok := f.recorder.Current(c.Kind, c.Namespace, c.Name)
	if ok && ref == c.Ref {
		c.Ref = ref
	} else {
		previous = nil
	}
	if c.Kind == state.KindPod {
		c.Object = f.all.owners.complete(c.Namespace, c.Object, previous)
	}
	c.Object = reuse(previous, c.Object)
	return c
}

// Set implements [watcher.Store].
func (f *Feed[O]) Set(o Converted) {
	c := o.change
	f.all.cfg.Silences.Set(c.Ref, o.silences)
	switch owners := f.all.owners; {
	case c.Object == nil:
	case c.Kind == state.KindPod:
		owners.recording.Lock()
		defer owners.recording.Unlock()
		c = f.complete(c) // The controller may have arrived since Convert.
		f.recorder.Record(c)
		f.all.cfg.Serving.SetPod(servingPod(c, o.template))
	case hasThreshold(c.Kind):
		f.recorder.Record(c)
		f.all.cfg.Serving.SetThreshold(c.Ref, o.threshold)
	case intermediate(c.Kind):
		_, previous, known := f.recorder.Current(c.Kind, c.Namespace, c.Name)
		f.recorder.Record(c)
		owners.recorded(c.Ref, known && !slices.Equal(previous.Owners, c.Object.Owners))
	default:
		f.recorder.Record(c)
	}
}

// Delete implements [watcher.Store].
func (f *Feed[O]) Delete(o Converted) {
	c := o.change
	f.all.cfg.Silences.Delete(c.Ref)
	if c.Object == nil {
		return
	}
	if c.Kind == state.KindPod {
		f.all.owners.recording.Lock()
		defer f.all.owners.recording.Unlock()
		f.all.cfg.Serving.DeletePod(c.Namespace, c.Name)
	}
	if hasThreshold(c.Kind) {
		f.all.cfg.Serving.SetThreshold(c.Ref, serving.Threshold{})
	}
	c.Object = nil
	f.recorder.Record(c)
}

// Replace implements [watcher.Store].
func (f *Feed[O]) Replace(objects []Converted) {
	list := make([]changelog.Change, 0, len(objects))
	var silences []silence.Silence
	for _, o := range objects {
		silences = append(silences, o.silences...)
		if o.change.Object != nil {
			list = append(list, o.change)
		}
	}
	f.all.cfg.Silences.Replace(f.kind, silences)
	owners := f.all.owners
	if f.kind == state.KindPod {
		if !f.listed() {
			owners.await()
		}
		owners.recording.Lock()
		defer owners.recording.Unlock()
		for i, c := range list {
			f.all.guard(c.Ref, func() { list[i] = f.complete(c) })
		}
	}
	f.replaceServing(objects, list)
	f.replace(list)
	if intermediate(f.kind) {
		owners.attempt(f.kind)
		owners.doubt("")
	}
}

// guard calls f for one object of a list, so that a panic does not fail the others.
func (w *Watches) guard(object state.Ref, f func()) {
	_ = obs.Guard(w.log, func() error {
		f()
		return nil
	}, slog.String("namespace", object.Namespace), slog.String("name", object.Name))
}

// report receives the failures of the watch.
func (f *Feed[O]) report(failed *watcher.Failure) {
	f.status.report(failed)
	if !f.listed() && !f.refused.IsZero() { // No list is to be expected.
		f.all.cfg.Silences.Replace(f.kind, nil)
	}
	if f.kind == state.KindPod {
		f.reportServing(failed)
	}
	f.all.owners.attempt(f.kind)
}
