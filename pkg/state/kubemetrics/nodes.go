package kubemetrics

import (
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func nodeFamilies() []*Family {
	s := subject{state.KindNode, "kube_node", identity{name: nodeLabel}}
	amounts := func(suffix, help string, of func(*state.Node) state.Amounts) *Family {
		return s.family(suffix, "resource unit", help, func(e *emitter, o *state.Object) {
			for _, a := range of(o.Node) {
				if unit := unitOf(a.Resource); unit != "" {
					e.add(a.Value, "resource", sanitize(a.Resource), "unit", unit)
				}
			}
		})
	}
	const infoLabels = "kernel_version os_image container_runtime_version kubelet_version kubeproxy_version provider_id pod_cidr system_uuid internal_ip"
	return []*Family{
		s.created(), s.deleting(), s.labels(),
		s.family("_info", infoLabels, "1 for each node.", func(e *emitter, o *state.Object) {
			n := o.Node
			e.add(1, "kernel_version", n.Kernel, "os_image", n.OS, "container_runtime_version", n.Runtime, "kubelet_version", n.Kubelet,
				"kubeproxy_version", "deprecated", "provider_id", n.ProviderID, "pod_cidr", n.PodCIDR, "system_uuid", n.SystemUUID, "internal_ip", n.Address)
		}),
		s.family("_role", "role", "1 for each role of the node.", func(e *emitter, o *state.Object) {
			for _, l := range o.Labels {
				if role, ok := strings.CutPrefix(l[0], "node-role.kubernetes.io/"); ok {
					e.add(1, "role", role)
				}
			}
		}),
		s.family("_spec_taint", "key value effect", "1 for each taint of the node.", func(e *emitter, o *state.Object) {
			for _, t := range o.Node.Taints {
				e.add(1, "key", t.Key, "value", t.Value, "effect", t.Effect)
			}
		}),
		s.family("_spec_unschedulable", "", "1 if the node is cordoned, otherwise 0.", func(e *emitter, o *state.Object) { e.add(number(o.Node.Unschedulable)) }),
		s.family("_status_condition", conditionLabels, conditionHelp, func(e *emitter, o *state.Object) {
			for _, c := range o.Node.Conditions {
				e.status("status", c.Status, "condition", c.Type)
			}
		}),
		amounts("_status_capacity", "Capacity of the node for a resource.", func(n *state.Node) state.Amounts { return n.Capacity }),
		amounts("_status_allocatable", "Amount of a resource that the node offers to pods.", func(n *state.Node) state.Amounts { return n.Allocatable }),
	}
}
