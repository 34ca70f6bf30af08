// Package monitors passes the cluster's monitors, and the objects that they select, to a discovery, and reads the
// Secrets that monitors refer to. The definitions of the monitors need not be installed, and may be added or removed at
// any time.
package monitors

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/routes"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/silences"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The numbers of objects in one list request. The second is small, because such an object may have a megabyte.
const servicesPage, smallPage = 500, 50

// A Config holds the collaborators of [Watches].
type Config struct {
	Discovery *discovery.Discovery
	Services  watcher.Client[*corev1.ServiceList]
	Slices    watcher.Client[*discoveryv1.EndpointSliceList]
	Ingresses watcher.Client[*networkingv1.IngressList]
	Custom    dynamic.Interface
	// Served, if not empty, lists the only namespaces whose pods are scraped. The monitors of the namespaces that
	// Trusts accepts count in any case.
	Served []string
	Trusts func(namespace string) bool
	// Silences takes the silences on monitors. It may be nil.
	Silences *silence.Index
	// Serving takes the Services and the Ingresses too. It may be nil.
	Serving *serving.Index
}

// Watches feeds a discovery.
type Watches struct {
	cfg     Config
	metrics *watcher.Metrics
	log     *slog.Logger
}

// New returns watches that send no request until [Watches.Run].
func New(cfg Config, metrics *watcher.Metrics, log *slog.Logger) *Watches {
	return &Watches{cfg: cfg, metrics: metrics, log: log}
}

// optionalResources returns those that the manifests of ddd9cfb do not grant.
func optionalResources() []discovery.Resource {
	return []discovery.Resource{discovery.Probes, discovery.ScrapeConfigs, discovery.EndpointSlices, discovery.Ingresses}
}

// Run watches all but the Pods until ctx ends. Another watch must feed [Watches.Pods].
func (w *Watches) Run(ctx context.Context) {
	w.cfg.Discovery.Await(optionalResources()...)
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { w.watchServices(ctx) })
	running.Go(func() { w.watchSlices(ctx) })
	running.Go(func() { w.watchIngresses(ctx) })
	for resource := range discovery.MonitorKinds() {
		running.Go(func() { w.watchMonitors(ctx, resource) })
	}
}

func (w *Watches) watchServices(ctx context.Context) {
	from := watcher.Source[*corev1.ServiceList]{Client: w.cfg.Services, PageSize: servicesPage, Check: checkList[*corev1.ServiceList]}
	watch := w.watcher(discovery.Services, w.reporter(discovery.Services, "services"))
	feed := routes.Services(w.cfg.Serving, w.cfg.Served)
	watch.Notify(feed.Report)
	watcher.Run(ctx, watch, from, watcher.Tee[corev1.Service, *serving.Service, versioned[monitor.Service]]{First: feed, Second: w.services()})
}

func (w *Watches) watchSlices(ctx context.Context) {
	from := watcher.Source[*discoveryv1.EndpointSliceList]{
		Client: w.cfg.Slices, PageSize: smallPage, Optional: true, Check: checkList[*discoveryv1.EndpointSliceList],
		// Those of Services with a selector are almost all, and change with each pod.
		Labels: discoveryv1.LabelManagedBy + "!=endpointslice-controller.k8s.io",
	}
	report := w.reporter(discovery.EndpointSlices, "endpointslices.discovery.k8s.io")
	watcher.Run(ctx, w.watcher(discovery.EndpointSlices, report), from, w.endpointSlices())
}

func (w *Watches) watchIngresses(ctx context.Context) {
	from := watcher.Source[*networkingv1.IngressList]{Client: w.cfg.Ingresses, PageSize: smallPage, Optional: true, Check: checkList[*networkingv1.IngressList]}
	watch := w.watcher(discovery.Ingresses, w.reporter(discovery.Ingresses, "ingresses.networking.k8s.io"))
	feed := routes.Ingresses(w.cfg.Serving, w.cfg.Served)
	watch.Notify(feed.Report)
	watcher.Run(ctx, watch, from, watcher.Tee[networkingv1.Ingress, *serving.Route, versioned[monitor.Ingress]]{First: feed, Second: w.ingresses()})
}

func (w *Watches) watchMonitors(ctx context.Context, r discovery.Resource) {
	resource := schema.GroupVersionResource{Group: "monitoring.coreos.com", Version: "v1", Resource: string(r)}
	if r == discovery.ScrapeConfigs {
		resource.Version = "v1alpha1"
	}
	report := w.reporter(r, resource.GroupResource().String())
	feed := silences.NewFeed(w.cfg.Silences, state.Kind(discovery.MonitorKinds()[r]), w.usesMonitorsOf)
	watch := w.watcher(r, func(failed *watcher.Failure) {
		feed.Report(failed)
		if failed == nil || !apierrors.IsNotFound(failed.Err) {
			report(failed)
			return
		}
		w.cfg.Discovery.ReplaceMonitors(r, nil) // Without the definition, there are no objects.
		w.cfg.Discovery.SetWatchError(r, discovery.ErrUndefined)
	})
	watcher.Run(ctx, watch, watcher.Source[*unstructured.UnstructuredList]{
		Client:   w.cfg.Custom.Resource(resource),
		PageSize: smallPage, Optional: true, Check: checkList[*unstructured.UnstructuredList],
	}, silences.Tee(feed, w.monitors(r)))
}

func (w *Watches) watcher(r discovery.Resource, report func(*watcher.Failure)) *watcher.Watcher {
	watch := watcher.New(string(r), func() string { return "their changes do not reach the targets" }, w.log, w.metrics)
	watch.Notify(report)
	return watch
}

// reporter returns the function that receives a failure of a watch, or nil if it works. grant names the resource in RBAC.
func (w *Watches) reporter(r discovery.Resource, grant string) func(*watcher.Failure) {
	return func(failed *watcher.Failure) {
		var err error
		switch {
		case failed == nil:
		case slices.Contains(optionalResources(), r) && (apierrors.IsForbidden(failed.Err) || apierrors.IsNotFound(failed.Err)):
			err = discovery.ErrNotGranted
		default:
			err = fmt.Errorf("%s: %w.%s", failed.Verb, failed.Err, failed.Hint(grant))
		}
		w.cfg.Discovery.SetWatchError(r, err)
	}
}

// checkList rejects a response that only looks like an empty list, which would end all series.
func checkList[L interface {
	runtime.Object
	GetResourceVersion() string
}](page L, _ bool, err error) error {
	if err == nil && page.GetResourceVersion() == "" {
		return errors.New("the list is not the API server's: it has no resource version")
	}
	return err
}

func (w *Watches) serves(namespace string) bool {
	return len(w.cfg.Served) == 0 || slices.Contains(w.cfg.Served, namespace)
}

func (w *Watches) usesMonitorsOf(namespace string) bool {
	return namespace != "" && (w.serves(namespace) || w.cfg.Trusts(namespace))
}

// A versioned is the item of an object. Its value is nil if the object does not count.
type versioned[T any] struct {
	value  *T
	serial uint64
}

func serialOf(o metav1.Object) uint64 {
	serial, _ := strconv.ParseUint(o.GetResourceVersion(), 10, 64) // 0 makes no list newer than another.
	return serial
}

// apply passes an item that counts to f. The discovery has its serial only afterwards.
func apply[T any](d *discovery.Discovery, item versioned[T], f func(*T)) {
	if item.value != nil {
		f(item.value)
	}
	d.Observe(item.serial)
}

// replace is like apply for a list.
func replace[T any](d *discovery.Discovery, items []versioned[T], f func([]*T)) {
	var all []*T
	var serial uint64
	for _, item := range items {
		serial = max(serial, item.serial)
		if item.value != nil {
			all = append(all, item.value)
		}
	}
	f(all)
	d.Observe(serial)
}
