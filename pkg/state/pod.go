package state

import "cmp"

// A Pod is the state of a pod.
type Pod struct {
	// Node is empty until the pod is scheduled.
	Node string `json:"node,omitempty"`
	// KubeletUID is the UID in the samples of a static pod, which differs from that of its mirror
	// in the API server. It is empty for other pods.
	KubeletUID string `json:"kubeletUID,omitempty"`
	// Spec is never nil. The pods of a workload usually share it.
	Spec *PodSpec `json:"spec"`

	Phase string `json:"phase"`
	// Reason explains the phase, such as Evicted.
	Reason  string `json:"reason,omitempty"`
	IP      string `json:"ip,omitempty"`
	HostIP  string `json:"hostIP,omitempty"`
	Started int64  `json:"started,omitempty"`
	// Conditions holds those of the types PodScheduled, Ready and DisruptionTarget.
	Conditions []Condition `json:"conditions,omitempty"`
	// Containers has the status of each container that the kubelet has reported, in any role.
	Containers []ContainerStatus `json:"containers,omitempty"`
}

// Finished reports whether the pod has succeeded or failed.
func (p *Pod) Finished() bool { return p.Phase == "Succeeded" || p.Phase == "Failed" }

// A PodSpec holds the fields of a pod that its template sets.
type PodSpec struct {
	// Containers lists the init containers and then the others. It omits ephemeral containers.
	Containers []Container `json:"containers"`
	// Resources are those of the pod as a whole (spec.resources), not the sum of its containers'.
	Resources
	// Overhead is what the pod's RuntimeClass adds to its requests. Release 9bb9f453 and earlier ones drop this field.
	Overhead Amounts `json:"overhead,omitempty"`

	HostNetwork   bool   `json:"hostNetwork,omitempty"`
	PriorityClass string `json:"priorityClass,omitempty"`
	// LowPriority is set if the pod's priority is negative, as that of placeholders is. Releases up to 0.6 drop this field.
	LowPriority bool `json:"lowPriority,omitempty"`
	// CustomScheduling is set if the pod has another scheduler than the default one, or is scheduled with a group.
	// ClaimsDevices is set if it has resource claims. Releases up to 0.6 drop both fields.
	CustomScheduling bool   `json:"customScheduling,omitempty"`
	ClaimsDevices    bool   `json:"claimsDevices,omitempty"`
	RestartPolicy    string `json:"restartPolicy,omitempty"`
	// QOS is the quality of service class: Guaranteed, Burstable or BestEffort.
	QOS    string  `json:"qos,omitempty"`
	Claims []Claim `json:"claims,omitempty"`
}

// Request returns the amount of a resource that the scheduler reserves for the pod.
func (s *PodSpec) Request(resource string) float64 {
	var running, starting float64
	for _, c := range s.Containers { // An init container runs beside the sidecars that precede it.
		if c.Role == Init {
			starting = max(starting, running+c.Requests.Of(resource))
		} else {
			running += c.Requests.Of(resource)
		}
	}
	return cmp.Or(s.Requests.Of(resource), max(running, starting)) + s.Overhead.Of(resource)
}

// Resources are the requests and limits in force. During an in-place resize, they are the old ones
// until the kubelet has applied the new.
type Resources struct {
	Requests Amounts `json:"requests,omitempty"`
	Limits   Amounts `json:"limits,omitempty"`
}

// A Claim is a volume of a pod that a PersistentVolumeClaim provides.
type Claim struct {
	Volume string `json:"volume"`
	// Name is empty for an ephemeral volume, whose claim is named after the pod and the volume.
	Name      string `json:"name"`
	Ephemeral bool   `json:"ephemeral,omitempty"`
	ReadOnly  bool   `json:"readOnly,omitempty"`
}

// A Role distinguishes the containers of a pod.
type Role string

// The roles. A sidecar is an init container that keeps running beside the main containers.
const (
	Main    Role = ""
	Init    Role = "init"
	Sidecar Role = "sidecar"
)

// A Container is the specification of a container.
type Container struct {
	Name  string `json:"name"`
	Role  Role   `json:"role,omitempty"`
	Image string `json:"image,omitempty"`
	Resources
}

// A ContainerStatus is the state of a container.
type ContainerStatus struct {
	Name     string `json:"name"`
	ID       string `json:"id,omitempty"`
	Image    string `json:"image,omitempty"`
	ImageID  string `json:"imageID,omitempty"`
	Ready    bool   `json:"ready,omitempty"`
	Restarts int32  `json:"restarts,omitempty"`
	// Probing is set while the container runs, and its startup probe has not succeeded yet. Releases up to 0.6 drop this field.
	Probing bool `json:"probing,omitempty"`
	// At most one of the next three is set: the start of a running container, the reason why it
	// waits, or its termination.
	Running    int64        `json:"running,omitempty"`
	Waiting    string       `json:"waiting,omitempty"`
	Terminated *Termination `json:"terminated,omitempty"`
	// Last is the termination of the previous run.
	Last *Termination `json:"last,omitempty"`
}

// Vanished reports whether the kubelet has lost track of the container, and has not started it again.
func (c *ContainerStatus) Vanished() bool {
	return c.Running == 0 && cmp.Or(c.Terminated, c.Last).Unknown()
}

// CertainRestarts returns the restarts that have certainly happened. The kubelet may count one as soon
// as a container vanishes, even if the pod is being evicted (convertToAPIContainerStatuses).
func (c *ContainerStatus) CertainRestarts() int32 {
	if c.Vanished() {
		return max(0, c.Restarts-1)
	}
	return c.Restarts
}

// A Termination is the end of one run of a container.
type Termination struct {
	Reason   string `json:"reason,omitempty"`
	ExitCode int32  `json:"exitCode,omitempty"`
	Started  int64  `json:"started,omitempty"`
	Finished int64  `json:"finished,omitempty"`
}

// OOMKilled is the reason of a termination for lack of memory.
const OOMKilled = "OOMKilled"

// StatusUnknown is the reason of a termination that the kubelet did not observe. Such a termination has
// no times, and its exit code is always 137.
const StatusUnknown = "ContainerStatusUnknown"

// Unknown reports whether t has the reason [StatusUnknown]. t may be nil.
func (t *Termination) Unknown() bool { return t != nil && t.Reason == StatusUnknown }
