package apiserver

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
)

// serveServices serves the Service of each endpoint that has one.
func (s *Server) serveServices(deployments []virtual.Deployment) {
	var all []*corev1.Service
	for _, d := range deployments {
		if d.Endpoint == nil || d.Endpoint.Service == "" {
			continue
		}
		selector := map[string]string{"app": workloadName(d)}
		port := corev1.ServicePort{
			Name: virtual.MetricsPortName, Port: virtual.MetricsPort, Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromString(virtual.MetricsPortName),
		}
		all = append(all, &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: d.Namespace, Name: d.Endpoint.Service, Labels: selector, ResourceVersion: "42", CreationTimestamp: created},
			Spec:       corev1.ServiceSpec{Selector: selector, Ports: []corev1.ServicePort{port}},
		})
	}
	services := newResource(func() runtime.Object { return &corev1.ServiceList{} }, func() object { return &corev1.Service{} })
	services.set(len(all), func(i int) object { return all[i].DeepCopy() })
	s.mux.Handle("GET /api/v1/services", services)
}

// serveCustom serves custom resources. A kind without objects has no definition.
func (s *Server) serveCustom(objects []*unstructured.Unstructured) {
	byKind := map[schema.GroupVersionKind][]*unstructured.Unstructured{}
	for _, o := range objects {
		byKind[o.GroupVersionKind()] = append(byKind[o.GroupVersionKind()], o)
	}
	for kind, all := range byKind {
		var list unstructured.UnstructuredList
		list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
		var empty unstructured.Unstructured
		empty.SetGroupVersionKind(kind)
		r := newResource(list.DeepCopyObject, func() object { return empty.DeepCopy() })
		r.set(len(all), func(i int) object {
			o := all[i].DeepCopy()
			o.SetResourceVersion("42")
			o.SetCreationTimestamp(created)
			return o
		})
		s.mux.Handle("GET /apis/"+kind.GroupVersion().String()+"/"+strings.ToLower(kind.Kind)+"s", r)
	}
}
