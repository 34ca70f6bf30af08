package kubestate

import (
	"cmp"
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A Source provides the current pods and nodes. It must be safe for concurrent use. The
// objects are shared and must not be modified.
type Source interface {
	// Pods returns the pods of a namespace, or of all namespaces if it is empty. Pods that
	// have ended are omitted. It returns nil if the pods are unknown.
	Pods(namespace string) iter.Seq[*Pod]
	// PodsUnknown returns the reason why Pods returns nil, and the remedy.
	PodsUnknown() error
	// Nodes returns all nodes, or nil if they are unknown.
	Nodes() iter.Seq[*Node]
}

// A Pod is a running or pending pod.
type Pod struct {
	Namespace, Name, UID string
	// Node is empty until the pod is scheduled.
	Node string
	// Phase is Running, Pending or, if the node is unreachable, Unknown.
	Phase string
	// Start is the start time, or the creation time if the pod has not started, in Unix
	// seconds.
	Start  int64
	Labels map[string]string
	// Spec and Containers are nil if the pod is known only from samples.
	Spec       *Spec
	Containers []ContainerState
}

// A Spec holds the fields that the pods of a workload share.
type Spec struct {
	Owner         Owner
	HostNetwork   bool
	PriorityClass string
	// QOS is the quality of service class: Guaranteed, Burstable or BestEffort.
	QOS        string
	Containers []Container
	// Sidecars are init containers that run as long as the others.
	Sidecars []Container
}

// An Owner is the controller of a pod. It is zero if the pod has none.
type Owner struct{ Kind, Name string }

// A Container is the specification of a regular or sidecar container.
type Container struct {
	Name, Image      string
	Requests, Limits []Amount // sorted by resource
}

// An Amount is a quantity of a resource, in cores, bytes or units.
type Amount struct {
	Resource string
	Value    float64
}

// A ContainerState is the status of a container.
type ContainerState struct {
	Name           string
	Ready, Running bool
	// Waiting, Terminated and LastTerminated are the reasons for these states. Each is empty
	// if the state does not apply.
	Waiting, Terminated, LastTerminated string
	Restarts, LastExitCode              int32
	// Restarted is the time of the last restart. Before is the time of the previous restart,
	// or of the first start. Both are in Unix seconds, and 0 without restarts.
	Restarted, Before int64
}

// A Node is a Kubernetes node.
type Node struct {
	Name   string
	Start  int64                     // creation time, in Unix seconds
	Labels iter.Seq2[string, string] // nil if unknown
	// Periods is nil if the node has existed from Start until now. Otherwise it has departed, or
	// its name was used before, and Periods is the time in which a node of this name existed.
	Periods period.Set

	// System is the name of the kernel, such as Linux. OS is the distribution.
	System, Kernel, OS, Arch, Runtime, Kubelet, Address string

	Capacity, Allocatable []Amount // sorted by resource
}

// AmountOf returns the amount of a resource, or 0 if it is not listed.
func AmountOf(all []Amount, resource string) float64 {
	for _, a := range all {
		if a.Resource == resource {
			return a.Value
		}
	}
	return 0
}

// Amounts converts a Kubernetes ResourceList. The result is sorted by resource.
func Amounts[Name ~string](list map[Name]resource.Quantity) []Amount {
	if len(list) == 0 {
		return nil
	}
	all := make([]Amount, 0, len(list))
	for name, quantity := range list {
		all = append(all, Amount{string(name), quantity.AsApproximateFloat64()})
	}
	slices.SortFunc(all, func(a, b Amount) int { return cmp.Compare(a.Resource, b.Resource) })
	return all
}
