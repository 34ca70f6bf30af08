package kubemodel

import (
	"cmp"
	"time"
)

// schedule acts as the scheduler.
func (p *Pod) schedule() {
	if p.Node != nil || p.IsDeleted() || p.Behaviour.Queued {
		return
	}
	p.status.gated = false
	n := p.bestNode()
	if n == nil {
		p.status.unschedulable = true
		return
	}
	p.bind(n)
}

// IsIgnored reports whether the pod waits for the default scheduler to handle it for the first time.
func (p *Pod) IsIgnored() bool {
	isHandled := p.Node != nil || p.status.unschedulable
	return !isHandled && !p.status.gated && p.Workload.Scheduler == ""
}

// Scheduled returns when the pod got its node, or its creation if it has none.
func (p *Pod) Scheduled() time.Time { return cmp.Or(p.status.scheduled, p.Created) }

// bestNode returns the preferred node if it takes pods, or else the first shared node that does, or nil.
func (p *Pod) bestNode() *Node {
	w := p.Workload
	if p.onlyNode != nil {
		return p.onlyNode
	}
	if p.Behaviour.NoRoom {
		return nil
	}
	if w.Prefers != nil && w.Prefers.takesPods() {
		return w.Prefers
	}
	for _, n := range w.cluster.Nodes {
		if !n.Reserved && n.takesPods() {
			return n
		}
	}
	return nil
}

// takesPods goes by the Node object, so a machine that has just lost power still gets pods.
func (n *Node) takesPods() bool {
	return n.Exists() && !n.Cordoned && !n.status.unreachable
}

func (p *Pod) bind(n *Node) {
	p.Node = n
	p.status.scheduled = p.Workload.cluster.Now
}
