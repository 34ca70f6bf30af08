// Package comparison reads the metrics of HorizontalPodAutoscalers from two providers: the one that is
// registered with the API server, such as prometheus-adapter, and Rollcall, which is to replace it.
package comparison

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
)

// tolerance is the largest relative difference between values that agree. By default, the controller of
// autoscalers ignores a difference of that size.
const tolerance = 0.1

// A Config holds the clients of a comparison, and its scope.
type Config struct {
	// Cluster is a client of the API server.
	Cluster kubernetes.Interface
	// Rollcall is a client of an aggregator's authenticated port.
	Rollcall rest.Interface
	// Service is the Service that an APIService names if Rollcall is its provider.
	Service types.NamespacedName
	// Namespace selects the autoscalers. If it is empty, all are compared.
	Namespace string
}

// A Result holds the compared metrics.
type Result struct {
	Metrics []Metric `json:"metrics"`
	// SkippedKEDA counts the autoscalers of ScaledObjects. Only KEDA can serve their metrics.
	SkippedKEDA int `json:"skippedKEDA,omitempty"`
}

// A Metric is one metric of an autoscaler, with the values of both providers.
type Metric struct {
	Namespace  string                         `json:"namespace"`
	Autoscaler string                         `json:"autoscaler"`
	Type       autoscalingv2.MetricSourceType `json:"type"`
	Name       string                         `json:"name"`
	Selector   string                         `json:"selector,omitempty"`
	// Object is KIND/NAME for the type Object.
	Object string                     `json:"object,omitempty"`
	Target autoscalingv2.MetricTarget `json:"target"`

	// Registered and Rollcall are the average of the pods for the type Pods, and otherwise the total. Each is
	// nil if its provider has no value.
	Registered *float64 `json:"registered"`
	Rollcall   *float64 `json:"rollcall"`
	// Ratio is Rollcall / Registered. It is nil if a value is missing or Registered is 0.
	Ratio   *float64 `json:"ratio"`
	Outcome Outcome  `json:"outcome"`
	// Errors explain why a value is missing. An error of a whole API has the same text in each of its metrics.
	Errors []string `json:"errors,omitempty"`
}

// An Outcome is the result of comparing two values.
type Outcome string

// The outcomes. A metric of the type Pods is also Incomplete if the providers have values for different pods.
const (
	Agrees     Outcome = "agrees"
	Differs    Outcome = "differs"
	Incomplete Outcome = "incomplete"
	// Moved means that Rollcall is the registered provider, and has a value.
	Moved Outcome = "moved"
)

// A comparer holds the state of one comparison.
type comparer struct {
	cfg    Config
	mapper meta.RESTMapper
	apis   map[string]api // by group
}

// Run compares the Pods, Object and External metrics of the autoscalers. The errors of providers are part of the result.
func Run(ctx context.Context, cfg Config) (Result, error) {
	autoscalers, err := cfg.Cluster.AutoscalingV2().HorizontalPodAutoscalers(cfg.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return Result{}, fmt.Errorf("list the autoscalers: %w", err)
	}
	groups, err := restmapper.GetAPIGroupResources(cfg.Cluster.Discovery())
	if err != nil {
		return Result{}, fmt.Errorf("list the cluster's resources: %w", err)
	}
	c := &comparer{cfg: cfg, mapper: restmapper.NewDiscoveryRESTMapper(groups), apis: map[string]api{}}

	result := Result{Metrics: []Metric{}}
	for _, autoscaler := range autoscalers.Items {
		owner := metav1.GetControllerOf(&autoscaler)
		if owner != nil && owner.Kind == "ScaledObject" {
			result.SkippedKEDA++
			continue
		}
		for _, spec := range autoscaler.Spec.Metrics {
			if spec.Resource != nil || spec.ContainerResource != nil {
				continue
			}
			result.Metrics = append(result.Metrics, c.compare(ctx, &autoscaler, spec))
			if err := ctx.Err(); err != nil {
				return Result{}, err
			}
		}
	}
	return result, nil
}

// compare sends the request for one metric to both providers.
func (c *comparer) compare(ctx context.Context, autoscaler *autoscalingv2.HorizontalPodAutoscaler, spec autoscalingv2.MetricSpec) Metric {
	m := Metric{Namespace: autoscaler.Namespace, Autoscaler: autoscaler.Name, Type: spec.Type, Outcome: Incomplete}
	req, err := c.newRequest(ctx, autoscaler, spec, &m)
	if err != nil {
		m.addError("%v", err)
		return m
	}
	api := c.api(ctx, req.group)
	registered := m.read(ctx, req, api.registered)
	rollcall := m.read(ctx, req, api.rollcall)
	m.Registered = m.valueOf(registered)
	m.Rollcall = m.valueOf(rollcall)
	if api.registered.isRollcall && m.Rollcall != nil {
		m.Outcome = Moved
	}
	if m.Registered == nil || m.Rollcall == nil {
		return m
	}
	if *m.Registered != 0 {
		m.Ratio = new(*m.Rollcall / *m.Registered)
	}
	if m.Type == autoscalingv2.PodsMetricSourceType {
		m.checkPods(api.registered, registered, rollcall)
		m.checkPods(api.rollcall, rollcall, registered)
	}
	switch {
	case len(m.Errors) > 0:
		m.Outcome = Incomplete
	case math.Abs(*m.Rollcall-*m.Registered) > tolerance*math.Abs(*m.Registered):
		m.Outcome = Differs
	default:
		m.Outcome = Agrees
	}
	return m
}

// read returns a provider's values. After an error, it records the error and returns nil.
func (m *Metric) read(ctx context.Context, req request, from provider) values {
	if from.err != nil {
		m.Errors = append(m.Errors, from.err.Error())
		return nil
	}
	found, err := req.send(ctx, from)
	if err != nil {
		m.addError("%s: %v", from.name, err)
	}
	return found
}

// valueOf combines a provider's values as the controller does. It returns nil if there are none.
func (m *Metric) valueOf(found values) *float64 {
	if len(found) == 0 {
		return nil
	}
	var sum float64
	for _, value := range found {
		sum += value
	}
	if m.Type == autoscalingv2.PodsMetricSourceType {
		return new(sum / float64(len(found)))
	}
	return &sum
}

// checkPods records an error if a provider omits pods that the other provider has. An average does not show that.
func (m *Metric) checkPods(from provider, own, other values) {
	var omitted []string
	for _, pod := range slices.Sorted(maps.Keys(other)) {
		if _, ok := own[pod]; !ok {
			omitted = append(omitted, pod)
		}
	}
	if len(omitted) > 0 {
		m.addError("%s has no value for these pods: %s", from.name, strings.Join(omitted, ", "))
	}
}

// addError records an error that names the autoscaler and the metric.
func (m *Metric) addError(format string, args ...any) {
	prefix := fmt.Sprintf("%s/%s, %s: ", m.Namespace, m.Autoscaler, m.Name)
	m.Errors = append(m.Errors, prefix+fmt.Sprintf(format, args...))
}
