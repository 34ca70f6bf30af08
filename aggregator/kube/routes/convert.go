package routes

import (
	"cmp"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func convertService(o *corev1.Service) serving.Service {
	s := serving.Service{Namespace: o.Namespace, Name: o.Name}
	if o.Spec.Type != corev1.ServiceTypeExternalName { // Kubernetes ignores its selector.
		s.Selector = state.LabelsOf(o.Spec.Selector)
	}
	for _, port := range o.Spec.Ports {
		if cmp.Or(port.Protocol, corev1.ProtocolTCP) != corev1.ProtocolTCP {
			continue
		}
		target := serving.Port{Name: port.TargetPort.StrVal}
		if target.Name == "" {
			target.Number = cmp.Or(port.TargetPort.IntVal, port.Port)
		}
		s.Ports = append(s.Ports, serving.ServicePort{Port: serving.Port{Name: port.Name, Number: port.Port}, Target: target})
	}
	return s
}

// convertIngress omits the default backend, which gets no name from its Ingress.
func convertIngress(o *networkingv1.Ingress) serving.Route {
	var all serving.Rule
	for _, rule := range o.Spec.Rules {
		if rule.HTTP == nil {
			continue
		}
		for _, path := range rule.HTTP.Paths {
			service := path.Backend.Service
			if service == nil {
				continue
			}
			port := cmp.Or(service.Port.Name, strconv.Itoa(int(service.Port.Number)))
			all.Destinations = append(all.Destinations, serving.Destination{Namespace: o.Namespace, Service: service.Name, Port: port})
		}
	}
	return serving.Route{Resource: serving.Ingresses, Namespace: o.Namespace, Name: o.Name, Rules: []serving.Rule{all}}
}
