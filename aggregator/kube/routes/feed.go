// Package routes passes Services, and the objects that route requests to them, to a [serving.Index]. Package monitors
// shares its watches of Services and Ingresses. [Watches] watches the custom resources, which need not be installed.
package routes

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
)

// A Feed is the [watcher.Store] that passes objects of the type O to an index, as the type T. Only the goroutine of its
// watch may use it.
type Feed[O, T any] struct {
	index    *serving.Index
	resource serving.Resource
	// served lists the served namespaces. Empty means all.
	served      []string
	convert     func(*O) T
	set, remove func(T)
	replace     func([]T)
	// isAbsent is set while the cluster is known to lack the resource.
	isAbsent bool
}

// Services returns the feed of Services. served lists the served namespaces, or is empty. The index may be nil.
func Services(index *serving.Index, served []string) *Feed[corev1.Service, serving.Service] {
	return &Feed[corev1.Service, serving.Service]{
		index: index, resource: serving.Services, served: served,
		convert: convertService, set: index.SetService, remove: index.DeleteService, replace: index.ReplaceServices,
	}
}

// Ingresses is like [Services] for Ingresses.
func Ingresses(index *serving.Index, served []string) *Feed[networkingv1.Ingress, serving.Route] {
	return newRouteFeed(index, serving.Ingresses, served, convertIngress)
}

func newCustomFeed(index *serving.Index, r serving.Resource, served []string) *Feed[unstructured.Unstructured, serving.Route] {
	return newRouteFeed(index, r, served, func(u *unstructured.Unstructured) serving.Route { return convertCustom(r, u) })
}

func newRouteFeed[O any](index *serving.Index, r serving.Resource, served []string, convert func(*O) serving.Route) *Feed[O, serving.Route] {
	index.SetStatus(r, serving.Listing)
	return &Feed[O, serving.Route]{
		index: index, resource: r, served: served, convert: convert, set: index.SetRoute, remove: index.DeleteRoute,
		replace: func(all []serving.Route) { index.ReplaceRoutes(r, all) },
	}
}

// Convert implements [watcher.Store]. It returns nil for an object that does not count.
func (f *Feed[O, T]) Convert(o *O) (item *T, _ error) {
	if f.counts(any(o).(metav1.Object).GetNamespace()) {
		item = new(f.convert(o))
	}
	return item, nil
}

// counts reports whether a namespace is served, or can have names in Traefik that a served one has too. Otherwise
// shop/admin-api would get the requests of shop-admin/api.
func (f *Feed[O, T]) counts(namespace string) bool {
	mayCollide := func(served string) bool {
		return strings.HasPrefix(namespace+"-", served+"-") || strings.HasPrefix(served, namespace+"-")
	}
	return len(f.served) == 0 || slices.ContainsFunc(f.served, mayCollide)
}

// Set implements [watcher.Store].
func (f *Feed[O, T]) Set(item *T) {
	if item != nil {
		f.set(*item)
	}
}

// Delete implements [watcher.Store].
func (f *Feed[O, T]) Delete(item *T) {
	if item != nil {
		f.remove(*item)
	}
}

// Replace implements [watcher.Store].
func (f *Feed[O, T]) Replace(items []*T) {
	var all []T
	for _, item := range items {
		if item != nil {
			all = append(all, *item)
		}
	}
	f.isAbsent = false
	f.replace(all)
}

// Report receives a failure of the watch, or nil if it works.
func (f *Feed[O, T]) Report(failed *watcher.Failure) {
	switch {
	case failed == nil:
		f.index.SetStatus(f.resource, serving.Current)
	case apierrors.IsNotFound(failed.Err) && f.resource != serving.Services:
		if !f.isAbsent {
			f.replace(nil)
		}
		f.isAbsent = true
	case apierrors.IsForbidden(failed.Err):
		f.isAbsent = false
		f.index.SetStatus(f.resource, serving.Forbidden)
	case !f.isAbsent: // An outage hides no objects of a kind that the cluster lacks.
		f.index.SetStatus(f.resource, serving.Failing)
	}
}
