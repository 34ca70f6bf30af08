package monitor

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The namespace and the name of the API server's Service, and of its EndpointSlice.
const APIServerNamespace, APIServerName = "default", "kubernetes"

// A Service is a Kubernetes Service. It is immutable.
type Service struct {
	Namespace, Name     string
	Created             time.Time
	Labels, Annotations Map
	// Oversized is set if Labels has only [MaxObjectLabels] of them.
	Oversized bool
	// Selector is empty if the Service's endpoints are set by hand.
	Selector map[string]string
	Ports    []ServicePort
	// Family is its first address family: IPv4, IPv6 or, if that is unknown, empty.
	Family                      string
	Headless, PublishesNotReady bool
	// IsExternalName is set if the Service is only an alias in DNS.
	IsExternalName bool

	// slices are those of a Service without a selector. pods has the endpoints in them that refer to a pod, by its name.
	slices []*Slice
	pods   map[string]listing
}

// A ServicePort is a port of a [Service] or a [Slice].
type ServicePort struct {
	Port
	// Target has the name or else the number of the endpoint's port.
	Target      Port
	AppProtocol string
}

// A Slice is an EndpointSlice. It is immutable.
type Slice struct {
	Namespace, Name, Service string
	Labels, Annotations      Map
	// AddressType is IPv4, IPv6 or FQDN.
	AddressType string
	Ports       []ServicePort
	Endpoints   []Endpoint
}

// An Endpoint is an address in a [Slice].
type Endpoint struct {
	Address, Hostname, Node, Zone string
	// TargetKind and TargetName are those of its reference. OwnPod is set if that is a pod of the slice's namespace.
	TargetKind, TargetName string
	OwnPod                 bool
	// The conditions are "true", "false" or empty.
	Ready, Serving, Terminating string
}

// A listing is an endpoint with its slice.
type listing struct {
	*Endpoint
	slice *Slice
}

// WithSlices returns a Service without a selector with the given slices.
func (s *Service) WithSlices(all []*Slice) *Service {
	with := *s
	with.slices = nil
	with.pods = map[string]listing{}
	// Like Prometheus, it uses one family of a Service that has both.
	hasFamily := slices.ContainsFunc(all, func(slice *Slice) bool { return slice.AddressType == s.Family })
	for _, slice := range all {
		if hasFamily && slice.AddressType != s.Family && slice.AddressType != "FQDN" {
			continue
		}
		with.slices = append(with.slices, slice)
		for i := range slice.Endpoints {
			if e := &slice.Endpoints[i]; e.OwnPod {
				with.pods[e.TargetName] = listing{e, slice}
			}
		}
	}
	return &with
}

// Selects reports whether a pod is an endpoint of the Service, ready or not.
func (s *Service) Selects(p *Pod) bool {
	switch {
	case s.IsAPIServer():
		return p.IsAPIServer()
	case s.Namespace != p.Namespace:
		return false
	case len(s.Selector) == 0:
		return s.pods[p.Name].slice != nil
	}
	for name, want := range s.Selector {
		if value, ok := p.Labels.Lookup(name); !ok || value != want {
			return false
		}
	}
	return true
}

// IsAPIServer reports whether s is the Service of the API server. Its pods, if it has any, are in [SystemNamespace].
func (s *Service) IsAPIServer() bool {
	return s.Namespace == APIServerNamespace && s.Name == APIServerName
}

// isKubelets reports whether s is the Service in which the Prometheus operator lists the kubelets.
func (s *Service) isKubelets() bool {
	return len(s.Selector) == 0 && (s.Labels.Get("k8s-app") == "kubelet" || strings.HasSuffix(s.Name, "kubelet"))
}

// portsOf returns the ports that lead to a selected pod.
func (s *Service) portsOf(p *Pod) []ServicePort {
	if l, listed := s.pods[p.Name]; listed {
		return l.slice.Ports
	}
	return s.Ports
}

// ipOf returns the address of a selected pod. That in a slice is ignored, because a tenant can write any there.
func (s *Service) ipOf(p *Pod) netip.Addr {
	if p.SecondIP.IsValid() && familyOf(p.SecondIP) == s.Family {
		return p.SecondIP
	}
	return p.IP
}

// listsOtherAddress reports whether a slice has another address for a pod than [Service.ipOf].
func (s *Service) listsOtherAddress(p *Pod) bool {
	l, listed := s.pods[p.Name]
	return listed && l.Address != s.ipOf(p).String()
}

func familyOf(ip netip.Addr) string {
	if ip.Is4() {
		return "IPv4"
	}
	return "IPv6"
}

// listingOf returns the endpoint of a selected pod. For a Service with a selector, it is the one that Kubernetes derives.
func (s *Service) listingOf(p *Pod) listing {
	if l, listed := s.pods[p.Name]; listed {
		return l
	}
	e := &Endpoint{
		Node: p.Node, Zone: p.Zone, TargetKind: "Pod", TargetName: p.Name,
		Ready:   strconv.FormatBool(s.PublishesNotReady || p.Ready && !p.Leaving),
		Serving: strconv.FormatBool(p.Ready), Terminating: strconv.FormatBool(p.Leaving),
	}
	if p.Subdomain == s.Name {
		e.Hostname = p.Hostname
	}
	ofSlice := s.Labels.Map()
	ofSlice["kubernetes.io/service-name"] = s.Name
	ofSlice["endpointslice.kubernetes.io/managed-by"] = "endpointslice-controller.k8s.io"
	if s.Headless {
		ofSlice[headlessLabel] = ""
	}
	return listing{e, &Slice{Labels: MapOf(ofSlice), AddressType: familyOf(s.ipOf(p))}}
}

// headlessLabel marks the endpoints of a headless Service.
const headlessLabel = "service.kubernetes.io/headless"
