package monitors

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// A serviceStore implements [watcher.Store].
type serviceStore struct{ *Watches }

func (s serviceStore) Convert(o *corev1.Service) (versioned[monitor.Service], error) {
	item := versioned[monitor.Service]{serial: serialOf(o)}
	if service := convertService(o); s.serves(o.Namespace) || service.IsAPIServer() {
		item.value = service
	}
	return item, nil
}

func (s serviceStore) Set(item versioned[monitor.Service]) {
	apply(s.cfg.Discovery, item, s.cfg.Discovery.SetService)
}

func (s serviceStore) Delete(item versioned[monitor.Service]) {
	apply(s.cfg.Discovery, item, s.cfg.Discovery.DeleteService)
}

func (s serviceStore) Replace(items []versioned[monitor.Service]) {
	replace(s.cfg.Discovery, items, s.cfg.Discovery.ReplaceServices)
}

// A monitorStore implements [watcher.Store].
type monitorStore struct {
	*Watches
	resource discovery.Resource
	kind     monitor.Kind
}

func (s monitorStore) Convert(u *unstructured.Unstructured) (versioned[monitor.Object], error) {
	item := versioned[monitor.Object]{serial: serialOf(u)}
	namespace := u.GetNamespace()
	if namespace == "" || !s.serves(namespace) && !s.cfg.Trusts(namespace) {
		return item, nil
	}
	spec, err := json.Marshal(u.Object["spec"])
	item.value = &monitor.Object{Kind: s.kind, Namespace: namespace, Name: u.GetName(), Created: u.GetCreationTimestamp().Time}
	if len(spec) <= monitor.MaxSpec {
		item.value.Spec = string(spec)
	}
	return item, err
}

func (s monitorStore) Set(item versioned[monitor.Object]) {
	apply(s.cfg.Discovery, item, s.cfg.Discovery.SetMonitor)
}

func (s monitorStore) Delete(item versioned[monitor.Object]) {
	apply(s.cfg.Discovery, item, s.cfg.Discovery.DeleteMonitor)
}

func (s monitorStore) Replace(items []versioned[monitor.Object]) {
	replace(s.cfg.Discovery, items, func(all []*monitor.Object) { s.cfg.Discovery.ReplaceMonitors(s.resource, all) })
}

// A PodItem is the item of a Pod in a [PodStore].
type PodItem struct {
	versioned[monitor.Pod]
	namespace, name string
}

// A PodStore implements [watcher.Store] for the watch of Pods.
type PodStore struct{ watches *Watches }

// Pods returns the store that the watch of Pods must feed.
func (w *Watches) Pods() *PodStore { return &PodStore{w} }

// Report receives a failure of the watch, or nil if it works.
func (s *PodStore) Report(failed *watcher.Failure) {
	s.watches.reporter(discovery.Pods, "pods")(failed)
}

// Convert implements [watcher.Store].
func (s *PodStore) Convert(o *corev1.Pod) (PodItem, error) {
	item := PodItem{versioned[monitor.Pod]{serial: serialOf(o)}, o.Namespace, o.Name}
	if s.watches.serves(o.Namespace) {
		item.value = convertPod(o)
	}
	return item, nil
}

// Set implements [watcher.Store].
func (s *PodStore) Set(item PodItem) {
	if item.value == nil { // It may have finished.
		s.Delete(item)
		return
	}
	d := s.watches.cfg.Discovery
	apply(d, item.versioned, d.SetPod)
}

// Delete implements [watcher.Store].
func (s *PodStore) Delete(item PodItem) {
	d := s.watches.cfg.Discovery
	d.DeletePod(item.namespace, item.name)
	d.Observe(item.serial)
}

// Replace implements [watcher.Store].
func (s *PodStore) Replace(items []PodItem) {
	all := make([]versioned[monitor.Pod], len(items))
	for i := range items {
		all[i] = items[i].versioned
	}
	d := s.watches.cfg.Discovery
	replace(d, all, d.ReplacePods)
}
