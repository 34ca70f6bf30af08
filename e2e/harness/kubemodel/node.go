package kubemodel

import (
	"maps"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// NodeGrace is how long a kubelet may be silent before its node's readiness is unknown: --node-monitor-grace-period.
	NodeGrace = 50 * time.Second
	// evictAfter is the default toleration of pods for an unreachable node.
	evictAfter = 5 * time.Minute
	// orphanGrace is how long the pods of a deleted node remain: the quarantine of the pod garbage collector.
	orphanGrace = 40 * time.Second
)

// A NodeSpec describes a node.
type NodeSpec struct {
	Name string
	Spot bool
	// Reserved is set if the node takes only DaemonSets, and the workloads that prefer it.
	Reserved bool
}

// A Node is a machine with its Node object.
type Node struct {
	NodeSpec
	// Off is set while the machine has no power.
	Off      bool
	Cordoned bool
	// Deleted is zero while the Node object exists.
	Deleted time.Time

	cluster     *Cluster
	created     time.Time
	heartbeat   time.Time
	status      nodeStatus
	annotations map[string]string
	edits       int
	stored      stored[nodeVersion]
}

type nodeStatus struct {
	unreachable bool
	since       time.Time
}

type nodeVersion struct {
	nodeStatus
	edits int
}

// AddNode adds a node that is ready.
func (c *Cluster) AddNode(spec NodeSpec) *Node {
	n := &Node{NodeSpec: spec, cluster: c, created: c.Now, status: nodeStatus{since: c.Now}, annotations: map[string]string{}}
	c.Nodes = append(c.Nodes, n)
	return n
}

// Exists reports whether the Node object exists.
func (n *Node) Exists() bool { return n.Deleted.IsZero() }

// PowerOff stops the machine without a warning.
func (n *Node) PowerOff() { n.Off = true }

// PowerOn boots the machine. Its kubelet finds that all containers have ended.
func (n *Node) PowerOn() {
	n.Off = false
	n.cluster.eachPod(func(p *Pod) {
		if p.Node == n && p.container.isRunning() {
			p.exit(endedByReboot)
		}
	})
}

// Reconnect ends a [Node.PowerOff] as if only the network had failed, so the containers go on.
func (n *Node) Reconnect() { n.Off = false }

// IsMarked reports whether the node controller has marked the node as unreachable.
func (n *Node) IsMarked() bool { return n.status.unreachable }

// Drain cordons the node, and evicts all pods that belong to no DaemonSet.
func (n *Node) Drain() {
	n.Cordoned = true
	n.edits++
	n.cluster.eachPod(func(p *Pod) {
		if p.Node == n && p.Workload.Kind != DaemonSet {
			p.Delete()
		}
	})
}

// Uncordon lets the node take pods again.
func (n *Node) Uncordon() {
	n.Cordoned = false
	n.edits++
}

// Delete deletes the Node object of a machine that is off.
func (n *Node) Delete() {
	n.Deleted = n.cluster.Now
	n.stored.remove(n.cluster)
}

// Annotate sets an annotation. An empty value removes it.
func (n *Node) Annotate(key, value string) {
	annotate(n.annotations, key, value)
	n.edits++
}

// report acts as the kubelet, which renews its lease.
func (n *Node) report() {
	if n.Off {
		return
	}
	n.heartbeat = n.cluster.Now
	if n.status.unreachable {
		n.status = nodeStatus{since: n.cluster.Now}
	}
}

// monitor acts as the node controller.
func (n *Node) monitor() {
	if !n.status.unreachable && n.cluster.Since(n.heartbeat) >= NodeGrace {
		n.status = nodeStatus{unreachable: true, since: n.cluster.Now}
	}
}

// followNode acts as the controllers that deal with the pods of unreachable and deleted nodes.
func (p *Pod) followNode() {
	c, n := p.Workload.cluster, p.Node
	switch {
	case n == nil:
	case !n.Exists():
		p.gone = p.gone || c.Since(n.Deleted) >= orphanGrace
	case n.status.unreachable:
		p.setReady(false)
		if p.Workload.Kind != DaemonSet && c.Since(n.status.since) >= evictAfter {
			p.Delete()
		}
	}
}

func (n *Node) publish() {
	if n.Exists() {
		n.stored.write(n.cluster, nodeVersion{n.status, n.edits}, n.object)
	}
}

func (n *Node) object() Object {
	room := core.ResourceList{core.ResourceCPU: resource.MustParse("16"), core.ResourceMemory: resource.MustParse("64Gi")}
	o := &core.Node{
		ObjectMeta: metav1.ObjectMeta{Name: n.Name, UID: types.UID(n.Name), CreationTimestamp: metav1.NewTime(n.created), Annotations: maps.Clone(n.annotations)},
		Spec:       core.NodeSpec{Unschedulable: n.Cordoned},
		Status:     core.NodeStatus{Capacity: room, Allocatable: room},
	}
	if n.Spot {
		o.Labels = map[string]string{"karpenter.sh/capacity-type": "spot"}
	}
	if n.Cordoned {
		o.Spec.Taints = append(o.Spec.Taints, core.Taint{Key: core.TaintNodeUnschedulable, Effect: core.TaintEffectNoSchedule})
	}
	ready := core.NodeCondition{Type: core.NodeReady, Status: core.ConditionTrue, Reason: "KubeletReady", LastTransitionTime: metav1.NewTime(n.status.since)}
	if n.status.unreachable {
		ready.Status = core.ConditionUnknown
		ready.Reason = "NodeStatusUnknown"
		o.Spec.Taints = append(o.Spec.Taints, core.Taint{Key: core.TaintNodeUnreachable, Effect: core.TaintEffectNoExecute})
	}
	o.Status.Conditions = []core.NodeCondition{ready}
	return o
}
