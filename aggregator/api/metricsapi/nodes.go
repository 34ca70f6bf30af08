package metricsapi

import (
	"context"
	"errors"
	"sort"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
)

// nodeStorage serves NodeMetrics.
type nodeStorage struct {
	readOnly
	fleet *Fleet
	age   prometheus.Observer // of the served objects, in seconds
}

// Get returns the metrics of a node, or a 404 with the reason why it has none.
func (s nodeStorage) Get(ctx context.Context, name string, _ *metav1.GetOptions) (runtime.Object, error) {
	view, err := s.fleet.view(ctx)
	if err != nil {
		return nil, err
	}
	r := readers.Get().(*reader)
	defer readers.Put(r)
	m, err := s.node(r, view, name)
	if err != nil {
		return nil, notFound(v1beta1.Resource("nodemetrics"), name, err.Error())
	}
	s.age.Observe(time.Since(m.Timestamp.Time).Seconds())
	return &m, nil
}

// List returns the metrics of the selected nodes, sorted by name. It omits nodes without metrics.
func (s nodeStorage) List(ctx context.Context, options *internalversion.ListOptions) (runtime.Object, error) {
	want, err := parseSelection("nodes", options)
	if err != nil {
		return nil, err
	}
	view, err := s.fleet.viewForList(ctx)
	if err != nil {
		return nil, err
	}
	names := view.Expected()
	if want.after != nil {
		names = names[sort.Search(len(names), func(i int) bool { return names[i] > want.after.Name }):]
	}
	r := readers.Get().(*reader)
	defer readers.Put(r)
	list := &v1beta1.NodeMetricsList{Items: make([]v1beta1.NodeMetrics, 0, len(names))}
	lost, now := absent{}, time.Now()
	for _, name := range names {
		if !s.wanted(&want, name) {
			continue
		}
		m, err := s.node(r, view, name)
		if err != nil {
			if n, ok := view.On(name); ok && n.Missing() != nil {
				lost.add(n.Missing())
			}
			continue
		}
		if want.full(len(list.Items)) { // this object starts the next page
			list.Continue = position{Of: "nodes", Name: list.Items[len(list.Items)-1].Name}.token()
			break
		}
		list.Items = append(list.Items, m)
		s.age.Observe(now.Sub(m.Timestamp.Time).Seconds())
	}
	lost.warn(ctx, "node")
	return list, nil
}

func (s nodeStorage) wanted(c *selection, name string) bool {
	if c.fields != nil && !c.fields.Matches(fields.Set{"metadata.name": name}) {
		return false
	}
	if c.labels == nil {
		return true
	}
	l, ok := s.fleet.Nodes.Labels(name)
	return ok && c.labels.Matches(l)
}

// node returns the metrics of a node, or the reason why it has none.
func (s nodeStorage) node(r *reader, view *snapshot.View, name string) (m v1beta1.NodeMetrics, err error) {
	n, ok := view.On(name)
	if !ok || n.Own() == nil || outdated(view, n) {
		return m, errors.New(s.fleet.whyNode(view, name))
	}
	u, err := r.node(n.Own())
	if err != nil {
		return m, err
	}
	u.begin, u.end = align(n, u.begin, u.end)
	m.Name = name
	if l, ok := s.fleet.Nodes.Labels(name); ok {
		m.Labels = l.Map()
	}
	m.Timestamp, m.Window = interval(u.begin, u.end)
	m.Usage = u.list()
	return m, nil
}

// interval converts a range in Unix milliseconds into the API's timestamp and window.
func interval(begin, end int64) (metav1.Time, metav1.Duration) {
	return metav1.Unix(end/1000, 0), metav1.Duration{Duration: time.Duration(end-begin) * time.Millisecond}
}
