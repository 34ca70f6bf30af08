package routes

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
)

// pageSize is the number of objects in one list request. It is small, because such an object may have a megabyte.
const pageSize = 50

// Watches feeds an index with the routes that are custom resources.
type Watches struct {
	Index  *serving.Index
	Custom dynamic.Interface
	// Discovery reads the API server's lists of resources, which need no right.
	Discovery rest.Interface
	// Served lists the served namespaces. Empty means all.
	Served  []string
	Metrics *watcher.Metrics
	Log     *slog.Logger
}

func customResources() map[serving.Resource]schema.GroupVersionResource {
	traefik := schema.GroupVersion{Group: "traefik.io", Version: "v1alpha1"}
	oldTraefik := schema.GroupVersion{Group: "traefik.containo.us", Version: "v1alpha1"}
	return map[serving.Resource]schema.GroupVersionResource{
		serving.HTTPRoutes:         {Group: "gateway.networking.k8s.io", Version: "v1", Resource: "httproutes"},
		serving.IngressRoutes:      traefik.WithResource("ingressroutes"),
		serving.TraefikServices:    traefik.WithResource("traefikservices"),
		serving.OldIngressRoutes:   oldTraefik.WithResource("ingressroutes"),
		serving.OldTraefikServices: oldTraefik.WithResource("traefikservices"),
	}
}

// Run watches the resources until ctx ends.
func (w *Watches) Run(ctx context.Context) {
	var running sync.WaitGroup
	for r, resource := range customResources() {
		running.Go(func() { w.watch(ctx, r, resource) })
	}
	running.Wait()
}

func (w *Watches) watch(ctx context.Context, r serving.Resource, resource schema.GroupVersionResource) {
	feed := newCustomFeed(w.Index, r, w.Served)
	impact := func() string { return "proxies' requests through them may not be attributed to workloads" }
	watch := watcher.New(resource.GroupResource().String(), impact, w.Log, w.Metrics)
	watch.Notify(feed.Report)
	watcher.Run(ctx, watch, watcher.Source[*unstructured.UnstructuredList]{
		Client:   client{w.Custom.Resource(resource), w.Discovery, resource},
		PageSize: pageSize, Optional: true, OftenAbsent: true,
	}, feed)
}

// A client lists a resource whose definition may be missing.
type client struct {
	dynamic.ResourceInterface
	discovery rest.Interface
	resource  schema.GroupVersionResource
}

// List reports a resource that is not installed as not found. The API server checks the right first, and would report that.
func (c client) List(ctx context.Context, opts metav1.ListOptions) (*unstructured.UnstructuredList, error) {
	page, err := c.ResourceInterface.List(ctx, opts)
	switch {
	case apierrors.IsForbidden(err) && c.isAbsent(ctx):
		return nil, apierrors.NewNotFound(c.resource.GroupResource(), "")
	case err == nil && page.GetResourceVersion() == "":
		return nil, errors.New("the list is not the API server's: it has no resource version")
	}
	return page, err
}

// isAbsent returns false if it cannot find out.
func (c client) isAbsent(ctx context.Context) bool {
	request := c.discovery.Get().AbsPath("/apis", c.resource.Group, c.resource.Version).SetHeader("Accept", "application/json")
	body, err := request.DoRaw(ctx)
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	var list metav1.APIResourceList
	if json.Unmarshal(body, &list) != nil {
		return false
	}
	return !slices.ContainsFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Name == c.resource.Resource })
}
