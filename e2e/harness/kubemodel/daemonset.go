package kubemodel

import (
	"slices"

	apps "k8s.io/api/apps/v1"
)

// A daemonSet is the controller of a DaemonSet, whose rollouts let one pod be unavailable.
type daemonSet struct {
	*Workload
	status daemonSetStatus
	stored stored[workloadVersion[daemonSetStatus]]
}

type daemonSetStatus struct {
	podCounts
	observed int64
	desired  int32
}

func (d *daemonSet) reconcile() {
	status := daemonSetStatus{observed: d.generation}
	for _, n := range d.cluster.Nodes {
		if !n.Exists() {
			continue
		}
		status.desired++
		p := d.podOn(n)
		if p == nil {
			continue
		}
		status.total++
		if p.revision == d.newest() {
			status.updated++
		}
		if p.isAvailable() {
			status.ready++
		}
	}
	d.status = status
	if status.areComplete(int(status.desired)) {
		d.RollingOut = false
	}
	d.update()
}

// podOn returns the pod of a node, and creates it if necessary. It returns nil if admission refuses the pod.
func (d *daemonSet) podOn(n *Node) *Pod {
	if i := slices.IndexFunc(d.Pods, func(p *Pod) bool { return p.onlyNode == n }); i >= 0 {
		return d.Pods[i]
	}
	if !d.admits(d.newest(), d.asOwner()) {
		return nil
	}
	p := d.addPod(d.Name+"-", d.newest(), d.asOwner())
	p.labels[apps.ControllerRevisionHashLabelKey] = d.newest().hash()
	p.onlyNode = n
	return p
}

// update deletes the outdated pods that are not ready, or one that is ready if all are.
func (d *daemonSet) update() {
	mayStopOne := d.status.ready == d.status.desired
	for _, p := range d.Pods {
		if p.revision != d.newest() && (mayStopOne || !p.status.ready) {
			p.Delete()
			mayStopOne = false
		}
	}
}

func (d *daemonSet) publish() {
	d.stored.write(d.cluster, workloadVersion[daemonSetStatus]{d.edits, d.status}, d.object)
}

func (d *daemonSet) object() Object {
	s := d.status
	return &apps.DaemonSet{
		ObjectMeta: d.meta(),
		Spec:       apps.DaemonSetSpec{Selector: d.selector(), Template: d.template(d.newest())},
		Status: apps.DaemonSetStatus{
			ObservedGeneration: s.observed, DesiredNumberScheduled: s.desired, CurrentNumberScheduled: s.total, UpdatedNumberScheduled: s.updated,
			NumberReady: s.ready, NumberAvailable: s.ready, NumberUnavailable: s.desired - s.ready,
		},
	}
}
