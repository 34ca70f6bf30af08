// Package silences passes the silences on monitors and PrometheusRule objects to the index. Package objects does
// that for the kinds that are recorded.
package silences

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Feed is the [watcher.Store] for the silences of one kind. Only the goroutine of its watch may use it.
type Feed struct {
	index  *silence.Index
	kind   state.Kind
	counts func(namespace string) bool
	listed bool
}

// An Item is an object in a [Feed].
type Item struct {
	object   state.Ref
	silences []silence.Silence
}

// NewFeed returns a feed of the objects in the namespaces that counts accepts. The index then waits for their first
// list. It may be nil.
func NewFeed(index *silence.Index, kind state.Kind, counts func(namespace string) bool) *Feed {
	index.Await(kind)
	return &Feed{index: index, kind: kind, counts: counts}
}

// Tee returns a store that passes each object to a feed, and then to another store.
func Tee[T any](f *Feed, other watcher.Store[unstructured.Unstructured, T]) watcher.Tee[unstructured.Unstructured, Item, T] {
	return watcher.Tee[unstructured.Unstructured, Item, T]{First: f, Second: other}
}

// Convert implements [watcher.Store].
func (f *Feed) Convert(u *unstructured.Unstructured) (Item, error) {
	item := Item{object: state.Ref{Kind: f.kind, Namespace: u.GetNamespace(), Name: u.GetName()}}
	if f.counts(item.object.Namespace) {
		item.silences = silence.Parse(item.object, u.GetAnnotations(), "") // Only a Namespace can be Rollcall's own.
	}
	return item, nil
}

// Set implements [watcher.Store].
func (f *Feed) Set(item Item) { f.index.Set(item.object, item.silences) }

// Delete implements [watcher.Store].
func (f *Feed) Delete(item Item) { f.index.Delete(item.object) }

// Replace implements [watcher.Store].
func (f *Feed) Replace(items []Item) {
	var all []silence.Silence
	for _, item := range items {
		all = append(all, item.silences...)
	}
	f.index.Replace(f.kind, all)
	f.listed = true
}

// Report receives a failure of the watch, or nil if it works. It ends the wait for a list that will not come.
func (f *Feed) Report(failed *watcher.Failure) {
	if failed == nil {
		return
	}
	isUndefined := apierrors.IsNotFound(failed.Err)
	isNeverGranted := !f.listed && apierrors.IsForbidden(failed.Err)
	if isUndefined || isNeverGranted {
		f.Replace(nil)
	}
}
