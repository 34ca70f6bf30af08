package monitor

import (
	"net/netip"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// MaxObjectLabels limits the labels, and the annotations, of a pod or a Service. The time of relabelling grows with their square.
const MaxObjectLabels = 128

// MaxAnnotation limits the value of an annotation, in bytes.
const MaxAnnotation = 512

// LongValue replaces a value that exceeds [MaxAnnotation].
const LongValue = "\x00"

// A Pod is a pod that has a node and an address, and has not finished. It is immutable.
type Pod struct {
	Namespace, Name, UID string
	// KubeletUID is the UID that the kubelet reports, which differs for a static pod.
	KubeletUID string
	Node       string
	IP, HostIP netip.Addr
	// SecondIP is the address of the other family, if the pod has both.
	SecondIP    netip.Addr
	HostNetwork bool
	// Hostname applies within the Service that Subdomain names.
	Hostname, Subdomain string
	// Zone is that of its node. Only the argument of [TargetsOf] needs it.
	Zone    string
	Created time.Time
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

// IsAPIServer reports whether the pod is an API server of the cluster.
func (p *Pod) IsAPIServer() bool {
	return p.Namespace == SystemNamespace && p.Labels.Get("component") == "kube-apiserver"
}

// A Container is a container of a [Pod].
type Container struct {
	Name, Image, ID string
	Init            bool
	Ports           []Port
	// CustomResources is set if its arguments make kube-state-metrics report on custom resources.
	CustomResources bool
	// FewMetrics is set if its arguments limit kube-state-metrics to some metrics or kinds that Rollcall may lack.
	FewMetrics bool
}

// A Port is a port that a container or a Service declares.
type Port struct {
	Name     string
	Number   int32
	Protocol string
}

// An Ingress is a Kubernetes Ingress. It is immutable.
type Ingress struct {
	Namespace, Name, Class string
	Labels, Annotations    Map
	Routes                 []Route
	// Oversized is set if it has too many labels or routes. Routes is then empty.
	Oversized bool
}

// A Route is a path of an [Ingress]. Its host may be empty.
type Route struct{ Scheme, Host, Path string }

// SystemNamespace is the namespace of the control plane. It is always trusted.
const SystemNamespace = "kube-system"

// An Object is a ServiceMonitor, a PodMonitor, a Probe or a ScrapeConfig.
type Object struct {
	Kind            Kind
	Namespace, Name string
	Created         time.Time
	// Spec is in JSON. It is empty if it is too large to keep.
	Spec string
	// Replaced is set if it monitors a program that Rollcall replaces or does not need. Its refusal then raises no alert.
	Replaced bool
}

// MaxSpec limits the specification of a monitor, in bytes.
const MaxSpec = 128 << 10

// A Kind is the origin of a pool.
type Kind string

// The kinds. The last two have no objects.
const (
	ServiceMonitor Kind = "ServiceMonitor"
	PodMonitor     Kind = "PodMonitor"
	Probe          Kind = "Probe"
	ScrapeConfig   Kind = "ScrapeConfig"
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
