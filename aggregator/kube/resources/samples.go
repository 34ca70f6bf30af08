// Package resources converts Kubernetes objects other than pods and nodes to [state.Resource].
//
// The samples have the names, labels and values of kube-state-metrics. Package kubemetrics lists their
// families. Equal objects give equal results, so a change to a field that they omit is not recorded.
package resources

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// samples collects the samples of one object.
type samples []state.Sample

// add adds a sample. The labels alternate names and values. A label with an empty value is absent.
func (s *samples) add(metric string, value float64, labels ...string) {
	var pairs state.Labels
	for i := 0; i < len(labels); i += 2 {
		if labels[i+1] != "" {
			pairs = append(pairs, [2]string{labels[i], labels[i+1]})
		}
	}
	slices.SortFunc(pairs, func(a, b [2]string) int { return cmp.Compare(a[0], b[0]) })
	*s = append(*s, state.Sample{Metric: metric, Labels: pairs, Value: value})
}

func (s *samples) count(metric string, n int32) { s.add(metric, float64(n)) }

// optional adds a sample for a field that is set.
func optional[N int32 | int64](s *samples, metric string, n *N) {
	if n != nil {
		s.add(metric, float64(*n))
	}
}

func (s *samples) time(metric string, t *metav1.Time) {
	if !t.IsZero() {
		s.add(metric, float64(t.Unix()))
	}
}

// phase adds a sample for each possible phase, unless the object has none.
func (s *samples) phase(metric, actual string, possible ...string) {
	if actual == "" {
		return
	}
	for _, phase := range possible {
		s.add(metric, number(phase == actual), "phase", phase)
	}
}

// status adds the three samples of a condition. label is the label for its status.
func (s *samples) status(metric, label string, actual corev1.ConditionStatus, labels ...string) {
	for _, status := range []string{"true", "false", "unknown"} {
		s.add(metric, number(strings.EqualFold(status, string(actual))), append([]string{label, status}, labels...)...)
	}
}

// resource returns the samples without spare capacity, because a log keeps them for long.
func (s samples) resource() *state.Resource { return &state.Resource{Samples: slices.Clone(s)} }

// workload is like resource for an object with a pod template.
func (s samples) workload(revision string, template *corev1.PodTemplateSpec) *state.Resource {
	r := s.resource()
	r.Revision = revision
	for i := range template.Spec.Containers {
		r.Images = append(r.Images, template.Spec.Containers[i].Image)
	}
	return r
}

// quantity returns a quantity, rounded up to thousandths.
func quantity(q resource.Quantity) float64 {
	if whole := q.Value(); whole > resource.MaxMilliValue {
		return float64(whole)
	}
	return float64(q.MilliValue()) / 1000
}

// or returns the value of an optional field, or a default.
func or[T comparable](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
