package metricsapi

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
)

// readers are pooled, because their decoders cache the names of containers.
var readers = sync.Pool{New: func() any { return new(reader) }}

// podStorage serves PodMetrics.
type podStorage struct {
	readOnly
	fleet   *Fleet
	age     prometheus.Observer // of the served objects, in seconds
	rooms   *rooms
	formats formats
}

// Get returns the metrics of a pod, or a 404 with the reason why it has none.
func (s podStorage) Get(ctx context.Context, name string, _ *metav1.GetOptions) (runtime.Object, error) {
	namespace := request.NamespaceValue(ctx)
	view, err := s.fleet.view(ctx, s.fleet.Pods.Synced)
	if err != nil {
		return nil, err
	}
	full := namespace + "/" + name
	p, ok := s.fleet.Pods.Get(namespace, name)
	if !ok {
		return nil, notFound(v1beta1.Resource("podmetrics"), full, "there is no running pod of that name")
	}
	r := readers.Get().(*reader)
	defer readers.Put(r)
	u, err := r.usageOfPod(view, p)
	if errors.Is(err, errNotReported) {
		err = errors.New(s.fleet.whyPod(view, p))
	}
	if err != nil {
		return nil, notFound(v1beta1.Resource("podmetrics"), full, err.Error())
	}
	s.age.Observe(time.Since(time.UnixMilli(u.end)).Seconds())
	return u.object(), nil
}

// List returns the metrics of the selected pods, sorted by namespace and name. It omits pods
// without metrics.
func (s podStorage) List(ctx context.Context, options *internalversion.ListOptions) (runtime.Object, error) {
	want, err := parseSelection("pods", options)
	if err != nil {
		return nil, err
	}
	view, err := s.fleet.viewForList(ctx, s.fleet.Pods.Synced)
	if err != nil {
		return nil, err
	}
	candidates := s.candidates(&want, request.NamespaceValue(ctx))
	capacity := want.maxItems(len(candidates))
	if err := s.rooms.reserve(ctx, capacity); err != nil {
		return nil, err
	}
	list := &podList{Items: make([]podUsage, 0, capacity), formats: s.formats}
	r := readers.Get().(*reader)
	defer readers.Put(r)
	lost, now := absent{}, time.Now()
	for _, p := range candidates {
		u, err := r.usageOfPod(view, p)
		if err != nil {
			if n, ok := view.On(p.Node); errors.Is(err, errNotReported) && ok && n.Missing() != nil {
				lost.add(n.Missing())
			}
			continue
		}
		if want.full(len(list.Items)) { // this object starts the next page
			end := list.Items[len(list.Items)-1]
			list.Continue = position{Of: "pods", Namespace: end.pod.Namespace, Name: end.pod.Name}.token()
			break
		}
		list.Items = append(list.Items, u)
		s.age.Observe(now.Sub(time.UnixMilli(u.end)).Seconds())
	}
	lost.warn(ctx, "pod")
	return list, nil
}

// candidates returns the selected pods, sorted by namespace and name.
func (s podStorage) candidates(c *selection, namespace string) []*pods.Pod {
	if ns, ok := c.exactly("metadata.namespace"); ok && namespace == "" {
		namespace = ns
	}
	if name, ok := c.exactly("metadata.name"); ok && namespace != "" {
		if p, ok := s.fleet.Pods.Get(namespace, name); ok && c.wants(p) {
			return []*pods.Pod{p}
		}
		return nil
	}
	var all []*pods.Pod
	var labels *pods.Labels // of the last pod that was compared
	matched, compared := c.labels == nil, false
	for p := range s.fleet.Pods.All(namespace) {
		if c.labels != nil && (!compared || p.Labels != labels) { // consecutive pods usually share their labels
			labels, matched, compared = p.Labels, c.labels.Matches(p.Labels), true
		}
		if matched && c.inPage(p) && c.hasFields(p) {
			all = append(all, p)
		}
	}
	return all
}

// wants reports whether a pod is selected.
func (c *selection) wants(p *pods.Pod) bool {
	return (c.labels == nil || c.labels.Matches(p.Labels)) && c.inPage(p) && c.hasFields(p)
}

// inPage reports whether a pod sorts after the previous page.
func (c *selection) inPage(p *pods.Pod) bool {
	if c.after == nil {
		return true
	}
	return cmp.Or(strings.Compare(p.Namespace, c.after.Namespace), strings.Compare(p.Name, c.after.Name)) > 0
}

func (c *selection) hasFields(p *pods.Pod) bool {
	return c.fields == nil || c.fields.Matches(fields.Set{
		"metadata.name": p.Name, "metadata.namespace": p.Namespace, "spec.nodeName": p.Node,
	})
}

// maxItems returns how many of n objects a page holds at most, plus one to detect a next page.
func (c *selection) maxItems(n int) int {
	if c.limit > 0 {
		n = int(min(int64(n), c.limit+1))
	}
	return n
}

// usageOfPod returns the usage of a pod, or the reason why it is unknown.
func (r *reader) usageOfPod(view *snapshot.View, p *pods.Pod) (u podUsage, err error) {
	n, ok := view.On(p.Node)
	if !ok || outdated(view, n) {
		return u, errNotReported
	}
	coded := chunkOf(n, p)
	if coded == nil {
		return u, errNotReported
	}
	containers, err := r.pod(coded, p)
	if err != nil {
		return u, err
	}
	// All containers share one interval, from the earliest start to the earliest end. The timestamp
	// is thus never later than any value, and never goes back when a container starts or ends.
	// Until the container with the earliest end is measured again, the other values may change
	// under the same timestamp. Ended containers count too, because aggregators observe an end at
	// different times.
	u = podUsage{pod: p, begin: containers[0].begin, end: containers[0].end, containers: make([]containerUsage, 0, len(containers))}
	for _, c := range containers {
		u.begin, u.end = min(u.begin, c.begin), min(u.end, c.end)
		if !c.ended {
			u.containers = append(u.containers, containerUsage{c.name, c.amounts})
		}
	}
	u.begin, u.end = align(n, u.begin, u.end)
	return u, nil
}
