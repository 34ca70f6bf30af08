package monitor

import (
	"encoding/json"
	"net/netip"
	"slices"
	"time"
	"unique"
)

// A CompactPod is a [Pod] in a fraction of its memory. It shares all that the replicas of a workload, or the pods of a
// node, have in common. It omits [Pod.Zone], and keeps [Pod.Created] in whole seconds, as Kubernetes does.
type CompactPod struct {
	Name, UID string
	IP        netip.Addr

	createdSeconds int64
	containerIDs   []string
	// Each pod of a StatefulSet has its own labels, and some network plugins annotate each pod, so the template has neither.
	labels, annotations unique.Handle[Map]
	template            unique.Handle[podTemplate]
	node                unique.Handle[podNode]
	// extras is nil for most pods.
	extras *podExtras
}

// A podTemplate holds the fields that replicas in the same state share.
type podTemplate struct {
	namespace, subdomain, phase    string
	controllerKind, controllerName string
	// containers is in JSON, because a slice is not comparable. It lacks the IDs.
	containers                       string
	hostNetwork, loopback, oversized bool
	ready, leaving                   bool
}

type podNode struct {
	name string
	ip   netip.Addr
}

// podExtras holds the fields of static pods, of those with two addresses, and of those with a host name.
type podExtras struct {
	kubeletUID, hostname string
	secondIP             netip.Addr
}

// Compact returns the compact form of a pod.
func (p *Pod) Compact() CompactPod {
	containers := slices.Clone(p.Containers)
	ids := make([]string, len(containers))
	for i := range containers {
		ids[i] = containers[i].ID
		containers[i].ID = ""
	}
	encoded, _ := json.Marshal(containers) // cannot fail for this type
	c := CompactPod{
		Name: p.Name, UID: p.UID, IP: p.IP, createdSeconds: p.Created.Unix(), containerIDs: ids,
		labels: unique.Make(p.Labels), annotations: unique.Make(p.Annotations), node: unique.Make(podNode{p.Node, p.HostIP}),
		template: unique.Make(podTemplate{
			namespace: p.Namespace, subdomain: p.Subdomain, phase: p.Phase, controllerKind: p.ControllerKind, controllerName: p.ControllerName,
			containers: string(encoded), hostNetwork: p.HostNetwork, loopback: p.Loopback, oversized: p.Oversized, ready: p.Ready, leaving: p.Leaving,
		}),
	}
	if extras := (podExtras{p.KubeletUID, p.Hostname, p.SecondIP}); extras != c.extrasOrDefault() {
		c.extras = new(extras)
	}
	return c
}

func (c *CompactPod) extrasOrDefault() podExtras {
	if c.extras == nil {
		return podExtras{kubeletUID: c.UID}
	}
	return *c.extras
}

// Equal reports whether two pods have the same fields.
func (c *CompactPod) Equal(o *CompactPod) bool {
	hasSameIdentity := c.Name == o.Name && c.UID == o.UID && c.createdSeconds == o.createdSeconds
	hasSamePlace := c.node == o.node && c.IP == o.IP && c.extrasOrDefault() == o.extrasOrDefault()
	hasSameMetadata := c.labels == o.labels && c.annotations == o.annotations
	hasSameContainers := c.template == o.template && slices.Equal(c.containerIDs, o.containerIDs)
	return hasSameIdentity && hasSamePlace && hasSameMetadata && hasSameContainers
}

// Outline returns the pod without its containers, which suffices for [Binding.Selects]. It allocates no memory.
func (c *CompactPod) Outline() Pod {
	t := c.template.Value()
	node := c.node.Value()
	extras := c.extrasOrDefault()
	return Pod{
		Namespace: t.namespace, Name: c.Name, UID: c.UID, KubeletUID: extras.kubeletUID, Created: time.Unix(c.createdSeconds, 0),
		Node: node.name, IP: c.IP, HostIP: node.ip, SecondIP: extras.secondIP, HostNetwork: t.hostNetwork, Loopback: t.loopback,
		Hostname: extras.hostname, Subdomain: t.subdomain, Phase: t.phase, Ready: t.ready, Leaving: t.leaving,
		ControllerKind: t.controllerKind, ControllerName: t.controllerName,
		Labels: c.labels.Value(), Annotations: c.annotations.Value(), Oversized: t.oversized,
	}
}

// Containers returns [Pod.Containers].
func (c *CompactPod) Containers() (all []Container) {
	_ = json.Unmarshal([]byte(c.template.Value().containers), &all) // Compact has encoded them.
	for i := range all {
		all[i].ID = c.containerIDs[i]
	}
	return all
}
