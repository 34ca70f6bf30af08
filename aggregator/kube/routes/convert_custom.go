package routes

import (
	"cmp"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
)

// maxName is the length of the longest name of a namespace, a Service or a port, in bytes. Traefik's CRDs accept any length.
const maxName = 63

// A spec has the fields of the specifications of all custom resources.
type spec struct {
	// The fields of an HTTPRoute.
	ParentRefs []reference `json:"parentRefs"`
	Rules      []struct {
		BackendRefs []reference `json:"backendRefs"`
	} `json:"rules"`

	// The field of an IngressRoute.
	Routes []struct {
		Match    string      `json:"match"`
		Services []reference `json:"services"`
	} `json:"routes"`

	// The fields of a TraefikService.
	Weighted            balancer `json:"weighted"`
	HighestRandomWeight balancer `json:"highestRandomWeight"`
	Mirroring           struct {
		reference
		Mirrors []reference `json:"mirrors"`
	} `json:"mirroring"`
	Failover struct {
		Service  reference `json:"service"`
		Fallback reference `json:"fallback"`
	} `json:"failover"`
}

type balancer struct {
	Services []reference `json:"services"`
}

// A reference names a backend or a parent.
type reference struct {
	Group     string             `json:"group"`
	Kind      string             `json:"kind"`
	Namespace string             `json:"namespace"`
	Name      string             `json:"name"`
	Port      intstr.IntOrString `json:"port"`
	Weight    *int64             `json:"weight"`
}

// convertCustom returns a route without rules if the object is malformed.
func convertCustom(resource serving.Resource, u *unstructured.Unstructured) serving.Route {
	r := serving.Route{Resource: resource, Namespace: u.GetNamespace(), Name: u.GetName()}
	encoded, _ := json.Marshal(u.Object["spec"]) // It was decoded from JSON.
	var s spec
	if json.Unmarshal(encoded, &s) != nil {
		return r
	}
	switch resource {
	case serving.HTTPRoutes:
		r.Gateways = gatewaysOf(r.Namespace, s.ParentRefs)
		for _, rule := range s.Rules {
			r.Rules = append(r.Rules, serving.Rule{Destinations: destinationsOf(r.Namespace, rule.BackendRefs)})
		}
	case serving.IngressRoutes, serving.OldIngressRoutes:
		for _, rule := range s.Routes {
			r.Rules = append(r.Rules, serving.Rule{Match: rule.Match, Destinations: destinationsOf(r.Namespace, rule.Services)})
		}
	default:
		single := []reference{s.Mirroring.reference, s.Failover.Service, s.Failover.Fallback}
		all := slices.Concat(s.Weighted.Services, s.HighestRandomWeight.Services, s.Mirroring.Mirrors, single)
		r.Rules = []serving.Rule{{Destinations: destinationsOf(r.Namespace, all)}}
	}
	return r
}

func gatewaysOf(namespace string, parents []reference) (all []string) {
	for _, parent := range parents {
		if cmp.Or(parent.Kind, "Gateway") == "Gateway" {
			all = append(all, cmp.Or(parent.Namespace, namespace)+"/"+parent.Name)
		}
	}
	slices.Sort(all)
	return slices.Compact(all) // A route may name several listeners of one Gateway.
}

// destinationsOf returns one destination for each backend, because their number and positions are parts of names.
func destinationsOf(namespace string, backends []reference) (all []serving.Destination) {
	for _, b := range backends {
		d := serving.Destination{Namespace: namespace, IsDrained: b.Weight != nil && *b.Weight == 0}
		if b.isService() {
			d.Namespace = cmp.Or(b.Namespace, namespace)
			d.Service = b.Name
			d.Port = b.Port.String()
		}
		all = append(all, d)
	}
	return all
}

func (r reference) isService() bool {
	isCore := r.Group == "" || r.Group == "core"
	isValid := r.Name != "" && max(len(r.Namespace), len(r.Name), len(r.Port.StrVal)) <= maxName
	return isCore && isValid && cmp.Or(r.Kind, "Service") == "Service"
}
