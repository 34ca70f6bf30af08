package monitors

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// A store implements [watcher.Store]. It passes objects of the type O to a discovery, as the type T.
type store[O metav1.Object, T any] struct {
	discovery *discovery.Discovery
	// convert returns nil for an object that does not count.
	convert     func(O) *T
	set, delete func(*T)
	replace     func([]*T)
}

func (s store[O, T]) Convert(o O) (versioned[T], error) {
	return versioned[T]{value: s.convert(o), serial: serialOf(o)}, nil
}

func (s store[O, T]) Set(item versioned[T]) { apply(s.discovery, item, s.set) }

func (s store[O, T]) Delete(item versioned[T]) { apply(s.discovery, item, s.delete) }

func (s store[O, T]) Replace(items []versioned[T]) { replace(s.discovery, items, s.replace) }

func (w *Watches) services() store[*corev1.Service, monitor.Service] {
	convert := func(o *corev1.Service) *monitor.Service {
		if !w.serves(o.Namespace) && !isOfAPIServer(o) {
			return nil
		}
		return convertService(o)
	}
	d := w.cfg.Discovery
	return store[*corev1.Service, monitor.Service]{d, convert, d.SetService, d.DeleteService, d.ReplaceServices}
}

func (w *Watches) endpointSlices() store[*discoveryv1.EndpointSlice, monitor.Slice] {
	convert := func(o *discoveryv1.EndpointSlice) *monitor.Slice {
		namespace := o.Namespace
		if isOfAPIServer(o) {
			namespace = monitor.SystemNamespace
		}
		if !w.serves(namespace) {
			return nil
		}
		return convertSlice(o)
	}
	d := w.cfg.Discovery
	return store[*discoveryv1.EndpointSlice, monitor.Slice]{d, convert, d.SetSlice, d.DeleteSlice, d.ReplaceSlices}
}

func isOfAPIServer(o metav1.Object) bool {
	return o.GetNamespace() == monitor.APIServerNamespace && o.GetName() == monitor.APIServerName
}

func (w *Watches) ingresses() store[*networkingv1.Ingress, monitor.Ingress] {
	convert := func(o *networkingv1.Ingress) *monitor.Ingress {
		if !w.serves(o.Namespace) {
			return nil
		}
		return convertIngress(o)
	}
	d := w.cfg.Discovery
	return store[*networkingv1.Ingress, monitor.Ingress]{d, convert, d.SetIngress, d.DeleteIngress, d.ReplaceIngresses}
}

func (w *Watches) monitors(r discovery.Resource) store[*unstructured.Unstructured, monitor.Object] {
	kind := discovery.MonitorKinds()[r]
	convert := func(u *unstructured.Unstructured) *monitor.Object {
		namespace := u.GetNamespace()
		if !w.usesMonitorsOf(namespace) {
			return nil
		}
		o := &monitor.Object{Kind: kind, Namespace: namespace, Name: u.GetName(), Created: u.GetCreationTimestamp().Time}
		o.Replaced = isReplaced(o.Name, u.GetLabels(), w.cfg.Trusts(namespace))
		spec, _ := json.Marshal(u.Object["spec"]) // It was decoded from JSON.
		if len(spec) <= monitor.MaxSpec {
			o.Spec = string(spec)
		}
		return o
	}
	d := w.cfg.Discovery
	replaceAll := func(all []*monitor.Object) { d.ReplaceMonitors(r, all) }
	return store[*unstructured.Unstructured, monitor.Object]{d, convert, d.SetMonitor, d.DeleteMonitor, replaceAll}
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
