package monitor

import (
	"net/netip"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// MaxObjectLabels limits the labels, and the annotations, of a pod or a Service. The time of relabelling grows with their square.
const MaxObjectLabels = 128

// A Pod is a pod that has a node and an address, and has not finished. It is immutable.
type Pod struct {
	Namespace, Name, UID string
	// KubeletUID is the UID that the kubelet reports, which differs for a static pod.
	KubeletUID  string
	Node        string
	IP, HostIP  netip.Addr
	HostNetwork bool
	// Loopback is set if the pod's arguments bind its metrics to the loopback address.
	Loopback       bool
	Phase          string
	Ready, Leaving bool
	// ControllerKind and ControllerName name its direct owner.
	ControllerKind, ControllerName string
	Labels, Annotations            Map
	// Oversized is set if Labels has only [MaxObjectLabels] of them.
	Oversized bool
	// Containers includes the init containers.
	Containers []Container
}

// A Container is a container of a [Pod].
type Container struct {
	Name, Image, ID string
	Init            bool
	Ports           []Port
}

// A Port is a port that a container or a Service declares.
type Port struct {
	Name     string
	Number   int32
	Protocol string
}

// A Service is a Kubernetes Service. It is immutable.
type Service struct {
	Namespace, Name     string
	Labels, Annotations Map
	// Oversized is set if Labels has only [MaxObjectLabels] of them.
	Oversized bool
	// Selector is empty if the Service's endpoints are set by hand.
	Selector map[string]string
	Ports    []ServicePort
}

// A ServicePort is a port of a [Service].
type ServicePort struct {
	Port
	// Target has the name or else the number of the pod's port.
	Target Port
}

// Selects reports whether a pod is an endpoint of the Service, ready or not.
func (s *Service) Selects(p *Pod) bool {
	if s.IsAPIServer() {
		return isAPIServer(p)
	}
	for name, want := range s.Selector {
		if value, ok := p.Labels.Lookup(name); !ok || value != want {
			return false
		}
	}
	return len(s.Selector) > 0 && s.Namespace == p.Namespace
}

// IsAPIServer reports whether s is the Service of the API server. Its pods, if it has any, are in [SystemNamespace].
func (s *Service) IsAPIServer() bool { return s.Namespace == "default" && s.Name == "kubernetes" }

// SystemNamespace is the namespace of the control plane. It is always trusted.
const SystemNamespace = "kube-system"

// An Object is a ServiceMonitor or a PodMonitor.
type Object struct {
	Kind            Kind
	Namespace, Name string
	Created         time.Time
	// Spec is in JSON. It is empty if it is too large to keep.
	Spec string
}

// MaxSpec limits the specification of a monitor, in bytes.
const MaxSpec = 128 << 10

// A Kind is the origin of a pool.
type Kind string

// The kinds. The last two have no objects.
const (
	ServiceMonitor Kind = "ServiceMonitor"
	PodMonitor     Kind = "PodMonitor"
	Annotation     Kind = "Annotation"
	Builtin        Kind = "Builtin"
)

// A Map holds the labels or the annotations of an object in one string, which takes a fraction of a map's memory. It
// implements k8s.io/apimachinery/pkg/labels.Labels.
type Map struct{ labels.Labels }

// MapOf returns the contents of a map. It keeps empty values.
func MapOf(m map[string]string) Map { return Map{labels.FromMap(m)} }

// Lookup returns the value of a key, and whether it exists.
func (m Map) Lookup(key string) (string, bool) { return m.Get(key), m.Has(key) }
