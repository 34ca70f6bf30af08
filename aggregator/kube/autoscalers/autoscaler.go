// Package autoscalers watches HorizontalPodAutoscalers, to find out which values of a metric could make them scale down.
package autoscalers

import (
	"math"
	"strings"

	autoscaling "k8s.io/api/autoscaling/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Metric identifies what the controller requests for an autoscaler, within its namespace.
type Metric struct {
	// Type is Pods, Object or External.
	Type autoscaling.MetricSourceType
	// Name is in lower case for the type External, as in the controller's request.
	Name string
	// Selector is the text of the metric's selector.
	Selector string
	// Kind and Object describe the object of the type Object. Kind is in lower case. Object is empty for a namespace.
	Kind, Object string
}

// An autoscaler holds what the controller compares the values of metrics with.
type autoscaler struct {
	name     types.NamespacedName
	workload state.Owner
	// replicas is the greater of the current and the desired number.
	replicas, minReplicas int32
	targets               []target
}

type target struct {
	metric Metric
	value  float64
	// isAverage is set if value is for each replica.
	isAverage bool
}

func convert(a *autoscaling.HorizontalPodAutoscaler) *autoscaler {
	kept := &autoscaler{
		name:     types.NamespacedName{Namespace: a.Namespace, Name: a.Name},
		workload: state.Owner{Kind: state.Kind(a.Spec.ScaleTargetRef.Kind), Name: a.Spec.ScaleTargetRef.Name},
		replicas: max(a.Status.CurrentReplicas, a.Status.DesiredReplicas), minReplicas: 1,
	}
	if a.Spec.MinReplicas != nil {
		kept.minReplicas = *a.Spec.MinReplicas
	}
	if a.Status.LastScaleTime == nil && len(a.Status.Conditions) == 0 && kept.replicas == 0 { // The controller has not counted them yet.
		kept.replicas = a.Spec.MaxReplicas
	}
	for _, m := range a.Spec.Metrics {
		switch {
		case m.Pods != nil:
			kept.add(Metric{Type: autoscaling.PodsMetricSourceType}, m.Pods.Metric, m.Pods.Target)
		case m.Object != nil:
			object := m.Object.DescribedObject
			if object.Kind == "Namespace" { // The controller reads the autoscaler's own.
				object.Name = ""
			}
			kept.add(Metric{Type: autoscaling.ObjectMetricSourceType, Kind: strings.ToLower(object.Kind), Object: object.Name}, m.Object.Metric, m.Object.Target)
		case m.External != nil:
			id := m.External.Metric
			id.Name = strings.ToLower(id.Name)
			kept.add(Metric{Type: autoscaling.ExternalMetricSourceType}, id, m.External.Target)
		}
	}
	return kept
}

// add adds a target, unless the controller cannot use it.
func (a *autoscaler) add(metric Metric, id autoscaling.MetricIdentifier, t autoscaling.MetricTarget) {
	selector, err := metav1.LabelSelectorAsSelector(id.Selector)
	if err != nil {
		return
	}
	metric.Name = id.Name
	metric.Selector = selector.String()
	prefersValue := t.Type == autoscaling.ValueMetricType && metric.Type == autoscaling.ObjectMetricSourceType
	switch {
	case t.AverageValue != nil && !prefersValue:
		a.targets = append(a.targets, target{metric: metric, value: t.AverageValue.AsApproximateFloat64(), isAverage: true})
	case t.Value != nil:
		a.targets = append(a.targets, target{metric: metric, value: t.Value.AsApproximateFloat64()})
	}
}

// mayScaleDown reports whether a value may make the controller propose fewer replicas. ready counts the ready replicas. The
// formulas are from the controller's replica calculator. Its tolerance can be configured, so they do not rely on it.
func (a *autoscaler) mayScaleDown(t target, value float64, ready int32) bool {
	ratio := value / t.value
	switch {
	case t.metric.Type == autoscaling.PodsMetricSourceType: // The controller assumes the target for a pod without a value.
		return ratio < 1
	case a.replicas <= a.minReplicas:
		return false
	case t.isAverage:
		return math.Ceil(ratio) < float64(a.replicas)
	}
	return math.Ceil(ratio*float64(ready)) < float64(a.replicas)
}
