package objects

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// metadata converts the fields that all kinds have. Owners holds only the controller.
func (c *converter) metadata(m metav1.Object) *state.Object {
	o := &state.Object{Created: seconds(m.GetCreationTimestamp().Time), Labels: c.labels(m.GetLabels())}
	if at := m.GetDeletionTimestamp(); at != nil {
		o.Deleting = seconds(at.Time)
	}
	if owner := metav1.GetControllerOfNoCopy(m); owner != nil {
		o.Owners = c.owners.equal([]state.Owner{{Kind: state.Kind(c.str(owner.Kind)), Name: owner.Name}})
	}
	return o
}

// seconds returns t in Unix seconds, or 0 if it is not set.
func seconds(t time.Time) int64 { return max(0, t.Unix()) }

func (c *converter) amounts(list corev1.ResourceList) state.Amounts {
	if len(list) == 0 {
		return nil
	}
	all := make(state.Amounts, 0, len(list))
	for name, q := range list {
		value := float64(q.Value())
		if q.Value() <= resource.MaxMilliValue {
			value = float64(q.MilliValue()) / 1000 // as kube-state-metrics rounds it
		}
		all = append(all, state.Amount{Resource: c.str(string(name)), Value: value})
	}
	slices.SortFunc(all, func(a, b state.Amount) int { return cmp.Compare(a.Resource, b.Resource) })
	return all
}

func (c *converter) condition(kind string, status corev1.ConditionStatus, reason string, since metav1.Time) state.Condition {
	return state.Condition{Type: c.str(kind), Status: c.str(string(status)), Reason: c.str(reason), Since: seconds(since.Time)}
}

// sorted returns conditions by type, so that a new order is not a change. The result has no spare capacity.
func sorted(all []state.Condition) []state.Condition {
	slices.SortStableFunc(all, func(a, b state.Condition) int { return cmp.Compare(a.Type, b.Type) })
	return slices.Clone(all)
}

// node converts a Node.
func (c *converter) node(n *corev1.Node) *state.Object {
	info := &n.Status.NodeInfo
	node := &state.Node{
		System: c.str(info.OperatingSystem), OS: c.str(info.OSImage), Arch: c.str(info.Architecture),
		Kernel: c.str(info.KernelVersion), Runtime: c.str(info.ContainerRuntimeVersion), Kubelet: c.str(info.KubeletVersion),
		PodCIDR: n.Spec.PodCIDR, ProviderID: n.Spec.ProviderID, SystemUUID: info.SystemUUID,
		Unschedulable: n.Spec.Unschedulable, Capacity: c.amounts(n.Status.Capacity), Allocatable: c.amounts(n.Status.Allocatable),
	}
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			node.Address = a.Address // kube-state-metrics also takes the last
		}
	}
	for _, t := range n.Spec.Taints {
		node.Taints = append(node.Taints, state.Taint{Key: c.str(t.Key), Value: c.str(t.Value), Effect: c.str(string(t.Effect))})
	}
	for _, cond := range n.Status.Conditions {
		node.Conditions = append(node.Conditions, c.condition(string(cond.Type), cond.Status, cond.Reason, cond.LastTransitionTime))
	}
	node.Conditions = sorted(node.Conditions)
	o := c.metadata(n)
	o.Node = node
	return o
}

// resource converts an object of any other kind. It takes ownership of r.
func (c *converter) resource(m metav1.Object, r *state.Resource) *state.Object {
	for i := range r.Images {
		r.Images[i] = c.str(r.Images[i])
	}
	r.Samples = slices.Clone(r.Samples) // drops the spare capacity
	for i := range r.Samples {
		if s := &r.Samples[i]; len(s.Labels) > 0 {
			s.Labels = c.labelSets.equal(s.Labels)
		}
	}
	o := c.metadata(m)
	o.Resource = r
	return o
}
