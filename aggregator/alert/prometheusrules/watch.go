// Package prometheusrules watches the PrometheusRule objects of the Prometheus operator. Their
// definition need not be installed, and may be added or removed at any time.
package prometheusrules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/silences"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// pageSize is the number of objects in one list request. It is small, because one may have a megabyte.
const pageSize = 20

// A Selection limits the objects that are loaded. The zero Selection has all.
type Selection struct {
	// Namespaces, unless it is empty, lists the served namespaces. The trusted ones are always included.
	Namespaces []string
	// Labels is a label selector. The API server applies it, and reports an object that no longer matches as deleted.
	Labels string
}

// Watch keeps the loader's objects current until ctx ends. Their silences go to index, which may be nil.
func Watch(ctx context.Context, client dynamic.Interface, selected Selection, into *rule.Loader, index *silence.Index, metrics *watcher.Metrics, log *slog.Logger) {
	resource := schema.GroupVersionResource{Group: "monitoring.coreos.com", Version: "v1", Resource: "prometheusrules"}
	s := store{loader: into, served: selected.Namespaces}
	w := watcher.New(resource.Resource, func() string { return "changes to their rules are not loaded" }, log, metrics)
	feed := silences.NewFeed(index, state.KindPrometheusRule, s.counts)
	w.Notify(func(failed *watcher.Failure) {
		feed.Report(failed)
		s.report(failed)
	})
	watcher.Run(ctx, w, watcher.Source[*unstructured.UnstructuredList]{
		Client: client.Resource(resource), Labels: selected.Labels, PageSize: pageSize, Optional: true,
		Check: func(page *unstructured.UnstructuredList, _ bool, err error) error {
			if err == nil && page.GetResourceVersion() == "" { // An empty list would resolve all alerts.
				return errors.New("the list is not the API server's: it has no resource version")
			}
			return err
		},
	}, silences.Tee(feed, s))
}

// A store implements [watcher.Store]. The item of an object that is not served is nil.
type store struct {
	loader *rule.Loader
	served []string
}

// report receives a failure of the watch, or nil if it works.
func (s store) report(failed *watcher.Failure) {
	switch {
	case failed == nil:
		s.loader.SetWatchError(nil)
	case apierrors.IsNotFound(failed.Err): // Without the definition, there are no objects.
		s.loader.ReplaceObjects(nil)
		s.loader.SetWatchError(nil)
	default:
		if apierrors.IsForbidden(failed.Err) { // A right does not arrive by waiting.
			s.loader.StopWaiting()
		}
		s.loader.SetWatchError(fmt.Errorf("%s: %w.%s", failed.Verb, failed.Err, failed.Hint("prometheusrules.monitoring.coreos.com")))
	}
}

// counts reports whether the objects of a namespace are loaded. Rules without a namespace would see everything.
func (s store) counts(namespace string) bool {
	isServed := len(s.served) == 0 || slices.Contains(s.served, namespace)
	return namespace != "" && (isServed || s.loader.Trusts(namespace))
}

func (s store) Convert(u *unstructured.Unstructured) (*rule.Object, error) {
	namespace := u.GetNamespace()
	if !s.counts(namespace) {
		return nil, nil
	}
	spec, err := json.Marshal(u.Object["spec"])
	o := &rule.Object{Namespace: namespace, Name: u.GetName(), Created: u.GetCreationTimestamp().Time, Spec: spec}
	o.OfStack = targets.IsOfStack(u.GetLabels())
	return o, err
}

func (s store) Set(o *rule.Object) {
	if o != nil {
		s.loader.SetObject(*o)
	}
}

func (s store) Delete(o *rule.Object) {
	if o != nil {
		s.loader.DeleteObject(*o)
	}
}

func (s store) Replace(items []*rule.Object) {
	var list []rule.Object
	for _, o := range items {
		if o != nil {
			list = append(list, *o)
		}
	}
	s.loader.ReplaceObjects(list)
}
