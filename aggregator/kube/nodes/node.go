package nodes

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unique"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
)

// A node holds the parts of a Node that decide whether it should run an agent, and
// the result. It has all labels, because a DaemonSet may select by any of them.
type node struct {
	labels []label // by key
	taints []corev1.Taint
	reason string         // why the node is unsupported; empty if it is supported
	state  *hardware.Node // the hardware; States fills in its labels

	endpoint Endpoint

	// For the placement of copies.
	created time.Time
	leaving string
}

// A label is an interned key and value, because most nodes have the same labels.
type label struct{ key, value unique.Handle[string] }

// nodeOf converts a Node. It leaves the reason empty.
func nodeOf(n *corev1.Node) node {
	kept := node{state: stateOf(n), created: n.CreationTimestamp.Time, leaving: leaving(n)}
	for key, value := range n.Labels {
		kept.labels = append(kept.labels, label{unique.Make(key), unique.Make(value)})
	}
	kept.labels = slices.Clip(kept.labels)
	slices.SortFunc(kept.labels, func(a, b label) int { return cmp.Compare(a.key.Value(), b.key.Value()) })
	for _, t := range n.Spec.Taints {
		// Omit TimeAdded, which does not affect the result.
		kept.taints = append(kept.taints, corev1.Taint{Key: t.Key, Value: t.Value, Effect: t.Effect})
	}
	return kept
}

// stateOf returns the hardware of a node, for the register and PromQL.
func stateOf(n *corev1.Node) *hardware.Node {
	shared := func(s string) string { return unique.Make(s).Value() }
	info := &n.Status.NodeInfo
	s := &hardware.Node{
		Name: n.Name, Start: max(0, n.CreationTimestamp.Unix()),
		System: shared(strings.ToUpper(info.OperatingSystem[:min(1, len(info.OperatingSystem))]) + info.OperatingSystem[min(1, len(info.OperatingSystem)):]),
		Kernel: shared(info.KernelVersion), OS: shared(info.OSImage), Arch: shared(info.Architecture),
		Runtime: shared(info.ContainerRuntimeVersion), Kubelet: shared(info.KubeletVersion),
		Capacity: hardware.Amounts(n.Status.Capacity), Allocatable: hardware.Amounts(n.Status.Allocatable),
	}
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP && s.Address == "" {
			s.Address = a.Address
		}
	}
	return s
}

// same reports whether n and o have the same labels and taints, which the rule depends on.
func (n node) same(o node) bool {
	return slices.Equal(n.labels, o.labels) && slices.Equal(n.taints, o.taints)
}

// full returns n as a Node with the fields that the rule reads.
func (n node) full(name string) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: Labels{n.labels}.Map()}, Spec: corev1.NodeSpec{Taints: n.taints}}
}
