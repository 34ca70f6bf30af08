package state

// A Node is the state of a node.
type Node struct {
	// System is the operating system, such as linux. OS is the distribution.
	System     string `json:"system,omitempty"`
	OS         string `json:"os,omitempty"`
	Arch       string `json:"arch,omitempty"`
	Kernel     string `json:"kernel,omitempty"`
	Runtime    string `json:"runtime,omitempty"`
	Kubelet    string `json:"kubelet,omitempty"`
	Address    string `json:"address,omitempty"`
	PodCIDR    string `json:"podCIDR,omitempty"`
	ProviderID string `json:"providerID,omitempty"`
	SystemUUID string `json:"systemUUID,omitempty"`

	Unschedulable bool        `json:"unschedulable,omitempty"`
	Taints        []Taint     `json:"taints,omitempty"`
	Capacity      Amounts     `json:"capacity,omitempty"`
	Allocatable   Amounts     `json:"allocatable,omitempty"`
	Conditions    []Condition `json:"conditions,omitempty"`
}

// A Taint is a taint of a node.
type Taint struct {
	Key    string `json:"key"`
	Value  string `json:"value,omitempty"`
	Effect string `json:"effect"`
}
