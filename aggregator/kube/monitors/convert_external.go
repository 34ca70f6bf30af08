package monitors

import (
	"cmp"
	"strconv"
	"strings"

	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// maxEndpoints limits the addresses of an EndpointSlice. The API server allows as many endpoints, which rarely have several.
const maxEndpoints = 1000

func convertSlice(o *discoveryv1.EndpointSlice) *monitor.Slice {
	s := &monitor.Slice{
		Namespace: o.Namespace, Name: o.Name, Service: o.Labels[discoveryv1.LabelServiceName], AddressType: string(o.AddressType),
		Labels: fewLabels(o.Labels), Annotations: shortAnnotations(o.Annotations),
	}
	for _, port := range o.Ports[:min(len(o.Ports), maxPorts)] {
		if port.Port == nil {
			continue
		}
		exposed := monitor.Port{Name: ptr.Deref(port.Name, ""), Number: *port.Port, Protocol: string(ptr.Deref(port.Protocol, ""))}
		s.Ports = append(s.Ports, monitor.ServicePort{Port: exposed, Target: monitor.Port{Number: *port.Port}, AppProtocol: ptr.Deref(port.AppProtocol, "")})
	}
	for i := range o.Endpoints {
		e := convertEndpoint(&o.Endpoints[i], o.Namespace)
		for _, address := range o.Endpoints[i].Addresses {
			if len(s.Endpoints) < maxEndpoints {
				e.Address = address
				s.Endpoints = append(s.Endpoints, e)
			}
		}
	}
	return s
}

// convertEndpoint returns an endpoint without its address.
func convertEndpoint(o *discoveryv1.Endpoint, namespace string) monitor.Endpoint {
	e := monitor.Endpoint{
		Hostname: ptr.Deref(o.Hostname, ""), Node: ptr.Deref(o.NodeName, ""), Zone: ptr.Deref(o.Zone, ""),
		Ready: formatCondition(o.Conditions.Ready), Serving: formatCondition(o.Conditions.Serving), Terminating: formatCondition(o.Conditions.Terminating),
	}
	if ref := o.TargetRef; ref != nil {
		e.TargetKind = ref.Kind
		e.TargetName = ref.Name
		e.OwnPod = ref.Kind == "Pod" && cmp.Or(ref.Namespace, namespace) == namespace
	}
	return e
}

func formatCondition(condition *bool) string {
	if condition == nil {
		return ""
	}
	return strconv.FormatBool(*condition)
}

func convertIngress(o *networkingv1.Ingress) *monitor.Ingress {
	i := &monitor.Ingress{
		Namespace: o.Namespace, Name: o.Name, Class: ptr.Deref(o.Spec.IngressClassName, ""),
		Labels: fewLabels(o.Labels), Annotations: shortAnnotations(o.Annotations),
	}
	routes := routesOf(&o.Spec)
	bytes := 0
	for _, r := range routes {
		bytes += len(r.Host) + len(r.Path)
	}
	i.Oversized = len(o.Labels) > monitor.MaxObjectLabels || len(routes) > monitor.MaxRoutes || bytes > monitor.MaxRouteBytes
	if !i.Oversized {
		i.Routes = routes
	}
	return i
}

func routesOf(spec *networkingv1.IngressSpec) (all []monitor.Route) {
	secured := map[string]bool{}
	for _, tls := range spec.TLS {
		for _, host := range tls.Hosts {
			secured[host] = true
		}
	}
	for _, rule := range spec.Rules {
		route := monitor.Route{Scheme: "http", Host: rule.Host, Path: "/"}
		_, domain, _ := strings.Cut(rule.Host, ".")
		if secured[rule.Host] || secured["*."+domain] {
			route.Scheme = "https"
		}
		if rule.HTTP == nil {
			all = append(all, route)
			continue
		}
		for _, p := range rule.HTTP.Paths {
			route.Path = cmp.Or(p.Path, "/")
			all = append(all, route)
		}
	}
	return all
}
