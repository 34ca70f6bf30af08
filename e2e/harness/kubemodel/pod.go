package kubemodel

import (
	"fmt"
	"maps"
	"net/netip"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// terminationGrace is the default of terminationGracePeriodSeconds.
const terminationGrace = 30 * time.Second

// A Pod is a pod of a workload.
type Pod struct {
	Workload *Workload
	Name     string
	UID      types.UID
	IP       netip.Addr
	Created  time.Time
	// Node is nil until the pod is scheduled.
	Node *Node
	// Behaviour is shared by the pods of one revision.
	Behaviour *Behaviour
	// Crashing is set from a crash until a run that will not crash has started.
	Crashing bool

	revision *revision
	owner    metav1.OwnerReference
	labels   map[string]string
	// onlyNode is the node of a DaemonSet's pod.
	onlyNode *Node
	// job is nil unless the pod runs to completion.
	job       *job
	container container
	backOff   time.Duration
	requests  requests
	status    podStatus
	// gone is set once the object is to be removed.
	gone   bool
	stored stored[podStatus]
}

// A podStatus is what the API server has of a pod.
type podStatus struct {
	container            container
	gated, unschedulable bool
	scheduled, deleted   time.Time
	ready                bool
	readyChanged         time.Time
}

// addPod creates a pod. A name that ends in "-" gets a suffix, as with generateName.
func (w *Workload) addPod(name string, r *revision, owner metav1.OwnerReference) *Pod {
	serial := w.cluster.nextSerial()
	if name[len(name)-1] == '-' {
		name += fmt.Sprintf("x%04d", serial)
	}
	p := &Pod{
		Workload: w, Name: name, UID: types.UID(fmt.Sprint("pod-", serial)), IP: netip.AddrFrom4([4]byte{10, 244, byte(serial >> 8), byte(serial)}),
		Created: w.cluster.Now, Behaviour: &r.behaviour, revision: r, owner: owner, labels: w.labels(), status: podStatus{readyChanged: w.cluster.Now},
	}
	p.status.gated = r.behaviour.Queued && w.Scheduler == ""
	w.Pods = append(w.Pods, p)
	w.Changed = w.cluster.Now
	return p
}

// Delete begins the graceful deletion of the pod.
func (p *Pod) Delete() {
	if !p.IsDeleted() {
		p.status.deleted = p.Workload.cluster.Now
		p.Workload.Changed = p.status.deleted
	}
}

// IsDeleted reports whether the deletion of the pod has begun.
func (p *Pod) IsDeleted() bool { return !p.status.deleted.IsZero() }

// isAvailable reports whether controllers count the pod as ready.
func (p *Pod) isAvailable() bool { return p.status.ready && !p.IsDeleted() }

func (p *Pod) setReady(ready bool) {
	if p.status.ready != ready {
		p.status.ready = ready
		p.status.readyChanged = p.Workload.cluster.Now
	}
}

func (p *Pod) publish() { p.stored.write(p.Workload.cluster, p.status, p.object) }

func (p *Pod) object() Object {
	o := &core.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: p.Workload.Namespace, Name: p.Name, UID: p.UID, CreationTimestamp: metav1.NewTime(p.Created),
			Labels: maps.Clone(p.labels), OwnerReferences: []metav1.OwnerReference{p.owner},
		},
		Spec:   p.Workload.template(p.revision).Spec,
		Status: core.PodStatus{Phase: p.phase()},
	}
	if p.IsDeleted() {
		o.DeletionTimestamp = optionalTime(p.status.deleted.Add(terminationGrace))
		o.DeletionGracePeriodSeconds = new(int64(terminationGrace.Seconds()))
	}
	switch {
	case p.Node != nil:
		o.Spec.NodeName = p.Node.Name
		p.addKubeletStatus(&o.Status)
	case p.status.gated:
		o.Status.Conditions = []core.PodCondition{{Type: core.PodScheduled, Status: core.ConditionFalse, Reason: core.PodReasonSchedulingGated}}
	case p.status.unschedulable:
		o.Status.Conditions = []core.PodCondition{
			{Type: core.PodScheduled, Status: core.ConditionFalse, Reason: core.PodReasonUnschedulable, LastTransitionTime: metav1.NewTime(p.Created)},
		}
	}
	return o
}

func (p *Pod) phase() core.PodPhase {
	switch c := &p.status.container; {
	case c.finished && c.last.exitCause == completed:
		return core.PodSucceeded
	case c.finished:
		return core.PodFailed
	case c.isRunning(), c.hasExited():
		return core.PodRunning
	default:
		return core.PodPending
	}
}

func (p *Pod) addKubeletStatus(s *core.PodStatus) {
	c := &p.status.container
	s.StartTime = optionalTime(p.status.scheduled)
	s.Conditions = []core.PodCondition{
		{Type: core.PodScheduled, Status: core.ConditionTrue, LastTransitionTime: metav1.NewTime(p.status.scheduled)},
		{Type: core.PodReady, Status: conditionStatus(p.status.ready), LastTransitionTime: metav1.NewTime(p.status.readyChanged)},
	}
	if c.hasSandbox {
		s.PodIP = p.IP.String()
		s.PodIPs = []core.PodIP{{IP: s.PodIP}}
	}
	// Without a startup probe, a container counts as started once it runs.
	started := c.started || (c.isRunning() && p.Workload.StartupProbe == 0)
	status := core.ContainerStatus{Name: containerName, Image: p.Workload.image(p.revision), Ready: c.ready, Started: &started, RestartCount: c.restarts}
	status.State, status.LastTerminationState = c.states()
	s.ContainerStatuses = []core.ContainerStatus{status}
}

// states returns the current and the last state of a container.
func (c *container) states() (current, last core.ContainerState) {
	waiting := func(reason string) core.ContainerState {
		return core.ContainerState{Waiting: &core.ContainerStateWaiting{Reason: reason}}
	}
	switch {
	case c.isRunning():
		return core.ContainerState{Running: &core.ContainerStateRunning{StartedAt: metav1.NewTime(c.since)}}, c.last.state()
	case c.backingOff:
		return waiting("CrashLoopBackOff"), c.last.state()
	case c.hasExited():
		return c.last.state(), c.previous.state()
	case c.pullFails:
		return waiting("ImagePullBackOff"), core.ContainerState{}
	default:
		return waiting("ContainerCreating"), core.ContainerState{}
	}
}

func (r run) state() core.ContainerState {
	if r.to.IsZero() {
		return core.ContainerState{}
	}
	return core.ContainerState{Terminated: &core.ContainerStateTerminated{
		Reason: r.reason, ExitCode: r.code, StartedAt: metav1.NewTime(r.from), FinishedAt: metav1.NewTime(r.to),
	}}
}
