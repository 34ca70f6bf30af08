package comparison

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
)

// A request is what the controller of autoscalers sends for one metric. The clients of k8s.io/metrics, which
// the controller uses, send the same requests but cannot be cancelled.
type request struct {
	group, namespace string
	// resource, name and subresource are the segments of the path. The last two may be empty.
	resource, name, subresource        string
	labelSelector, metricLabelSelector string
}

// values holds the value of each object by its name. The series of an external metric are summed under the empty name.
type values map[string]float64

// newRequest returns the request for a metric. It copies the metric's description to m, even if it fails.
func (c *comparer) newRequest(ctx context.Context, autoscaler *autoscalingv2.HorizontalPodAutoscaler, spec autoscalingv2.MetricSpec, m *Metric) (request, error) {
	var id autoscalingv2.MetricIdentifier
	switch {
	case spec.Pods != nil:
		id = spec.Pods.Metric
		m.Target = spec.Pods.Target
	case spec.Object != nil:
		id = spec.Object.Metric
		m.Target = spec.Object.Target
		m.Object = spec.Object.DescribedObject.Kind + "/" + spec.Object.DescribedObject.Name
	case spec.External != nil:
		id = spec.External.Metric
		m.Target = spec.External.Target
	default:
		return request{}, fmt.Errorf("the type %s is unknown to this plugin", spec.Type)
	}
	m.Name = id.Name
	selector, err := metav1.LabelSelectorAsSelector(id.Selector)
	if err != nil {
		return request{}, fmt.Errorf("invalid selector: %w", err)
	}
	m.Selector = selector.String()

	switch {
	case spec.Pods != nil:
		return c.podsRequest(ctx, m, autoscaler.Spec.ScaleTargetRef)
	case spec.Object != nil:
		return c.objectRequest(m, spec.Object.DescribedObject)
	}
	return request{group: externalGroup, namespace: m.Namespace, resource: m.Name, labelSelector: m.Selector}, nil
}

// podsRequest returns the request for the pods that the scale subresource of a workload selects.
func (c *comparer) podsRequest(ctx context.Context, m *Metric, workload autoscalingv2.CrossVersionObjectReference) (request, error) {
	mapping, err := c.mapper.RESTMapping(kindOf(workload))
	if err != nil {
		return request{}, err
	}
	root := "/apis"
	if mapping.Resource.Group == "" {
		root = "/api"
	}
	get := c.cfg.Cluster.CoreV1().RESTClient().Get().AbsPath(root, mapping.Resource.Group, mapping.Resource.Version)
	get.Namespace(m.Namespace).Resource(mapping.Resource.Resource).Name(workload.Name).SubResource("scale")
	var scale autoscalingv1.Scale
	if err := getJSON(ctx, get, &scale); err != nil {
		return request{}, fmt.Errorf("read the scale of %s/%s: %w", workload.Kind, workload.Name, err)
	}
	if scale.Status.Selector == "" {
		return request{}, fmt.Errorf("the scale of %s/%s has no selector", workload.Kind, workload.Name)
	}
	return request{
		group: customGroup, namespace: m.Namespace, resource: "pods", name: "*", subresource: m.Name,
		labelSelector: scale.Status.Selector, metricLabelSelector: m.Selector,
	}, nil
}

// objectRequest returns the request for one object.
func (c *comparer) objectRequest(m *Metric, object autoscalingv2.CrossVersionObjectReference) (request, error) {
	req := request{group: customGroup, namespace: m.Namespace, metricLabelSelector: m.Selector}
	kind := kindOf(object)
	if kind == (schema.GroupKind{Kind: "Namespace"}) { // The controller ignores the name, and uses the autoscaler's namespace.
		m.Object = "Namespace/" + m.Namespace
		req.resource = "metrics"
		req.name = m.Name
		return req, nil
	}
	mapping, err := c.mapper.RESTMapping(kind)
	if err != nil {
		return request{}, err
	}
	req.resource = mapping.Resource.GroupResource().String()
	req.name = object.Name
	req.subresource = m.Name
	return req, nil
}

func kindOf(ref autoscalingv2.CrossVersionObjectReference) schema.GroupKind {
	return schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind()
}

// send returns at least one value, or an error.
func (r request) send(ctx context.Context, to provider) (values, error) {
	get := to.client.Get().AbsPath("/apis", r.group, to.version).Namespace(r.namespace).Resource(r.resource)
	if r.name != "" {
		get.Name(r.name)
	}
	if r.subresource != "" {
		get.SubResource(r.subresource)
	}
	if r.labelSelector != "" {
		get.Param("labelSelector", r.labelSelector)
	}
	if r.metricLabelSelector != "" {
		get.Param("metricLabelSelector", r.metricLabelSelector)
	}
	// These fields are the same in all versions of both APIs.
	var list struct {
		Items []struct {
			DescribedObject struct{ Name string }
			Value           resource.Quantity
		}
	}
	if err := getJSON(ctx, get, &list); err != nil {
		return nil, err
	}
	if len(list.Items) == 0 {
		return nil, errors.New("the response has no values")
	}
	found := values{}
	for _, item := range list.Items {
		found[item.DescribedObject.Name] += item.Value.AsApproximateFloat64()
	}
	return found, nil
}

// getJSON sends a request, and decodes the response.
func getJSON(ctx context.Context, get *rest.Request, into any) error {
	result := get.SetHeader("Accept", "application/json").Do(ctx)
	if err := result.Error(); err != nil { // Unlike the error of Raw, it has the server's message.
		return err
	}
	body, _ := result.Raw()
	return json.Unmarshal(body, into)
}
