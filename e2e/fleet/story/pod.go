package story

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A pod is one pod of a workload. Its containers start one slot after its creation.
type pod struct {
	state.Ref
	life
	workload   *workload
	revision   *revision
	node       *Node // nil if no node has room for it
	containers []*container
	volume     *volume // or nil
	// stopped is when its containers end for good, and evicted when it is evicted from a lost node.
	stopped, evicted int64
}

// A volume is a persistent volume that fills at a constant rate.
type volume struct {
	claim    string
	capacity float64 // bytes
	// used is the share in use at the time at, and perDay its growth.
	used, perDay float64
	at           int64
}

// addPod adds a pod of the newest revision.
func (w *workload) addPod(n *Node, created int64) *pod {
	r, number := w.revisions[len(w.revisions)-1], strconv.Itoa(len(w.pods))
	name := r.owner.Name + "-" + suffix(5, w.Name, number)
	if w.Kind == state.KindStatefulSet {
		name = w.Name + "-" + number
	}
	p := &pod{
		Ref:  state.Ref{Kind: state.KindPod, Namespace: w.Namespace, Name: name, UID: uid(w.Namespace, name)},
		life: life{created, never}, workload: w, revision: r, node: n, stopped: never, evicted: never,
	}
	for _, t := range r.templates {
		c := &container{name: t.name, load: t.load}
		c.load.seed, c.load.limit = hash(p.UID, t.name), t.limits.bytes
		if n != nil {
			c.restart(created + slot)
		}
		p.containers = append(p.containers, c)
	}
	w.pods = append(w.pods, p)
	if n != nil {
		n.pods = append(n.pods, p)
		slices.SortFunc(n.pods, func(a, b *pod) int { return a.podRef().Compare(b.podRef()) })
	}
	return p
}

func (p *pod) podRef() model.PodRef {
	return model.PodRef{Namespace: p.Namespace, Name: p.Name, UID: p.UID}
}

func (p *pod) ip() string {
	h := hash(p.UID)
	return fmt.Sprintf("10.244.%d.%d", h%250, h>>8%250+2)
}

// stop ends the containers without an error, and deletes the pod at a later time.
func (p *pod) stop(at, deleted int64) {
	p.stopped, p.deleted = at, deleted
	for _, c := range p.containers {
		c.exit(at, "Completed", 0)
	}
}

// burst adds usage to the first container.
func (p *pod) burst(b burst) {
	l := &p.containers[0].load
	l.bursts = append(l.bursts, b)
}

// times returns the times at which the state of the pod changes.
func (p *pod) times() []int64 {
	times := []int64{p.created, p.evicted, p.deleted}
	if p.node != nil {
		times = append(times, p.node.lost)
	}
	for _, c := range p.containers {
		for _, r := range c.runs {
			times = append(times, r.start, r.end)
		}
	}
	return times
}

// readiness reports whether the pod is ready at t, and since when that is so.
func (p *pod) readiness(t int64) (ready bool, since int64) {
	if p.node != nil && t >= p.node.lost {
		return false, p.node.lost
	}
	for _, c := range p.containers {
		i := c.runAt(t)
		for i >= 0 && !c.runs[i].becomesReady() {
			i--
		}
		switch {
		case i < 0:
			return false, p.created
		case t >= c.runs[i].end:
			return false, c.runs[i].end
		}
		since = max(since, c.runs[i].start)
	}
	return true, since
}

// object returns the state of the pod at t.
func (p *pod) object(t int64) *state.Object {
	o := &state.Object{Created: p.created, Labels: p.revision.labels, Owners: p.revision.owners(p.workload), Pod: &state.Pod{Spec: p.revision.spec, Phase: "Pending"}}
	if p.node == nil {
		o.Pod.Conditions = []state.Condition{{Type: "PodScheduled", Status: "False", Reason: "Unschedulable", Since: p.created}}
		return o
	}
	if p.volume != nil {
		o.Pod.Spec = new(*o.Pod.Spec)
		o.Pod.Spec.Claims = []state.Claim{{Volume: "data", Name: p.volume.claim}}
	}
	o.Pod.Node, o.Pod.Started, o.Pod.IP = p.node.Name, p.created, p.ip()
	ready := state.Condition{Type: "Ready", Status: "False"}
	var is bool
	if is, ready.Since = p.readiness(t); is {
		ready.Status = "True"
	}
	o.Pod.Conditions = []state.Condition{ready, {Type: "PodScheduled", Status: "True", Since: p.created}}
	switch {
	case t >= p.stopped:
		o.Pod.Phase = "Succeeded"
	case t > p.created:
		o.Pod.Phase = "Running"
	}
	switch {
	case t >= p.evicted:
		o.Deleting = p.evicted
		o.Pod.Conditions = append(o.Pod.Conditions, state.Condition{Type: "DisruptionTarget", Status: "True", Reason: "DeletionByTaintManager", Since: p.evicted})
	case t >= p.stopped && o.Pod.Spec.RestartPolicy == "Always":
		o.Deleting = p.stopped
	}
	for i, c := range p.containers {
		status := c.status(t, p.UID)
		status.Image = o.Pod.Spec.Containers[i].Image
		o.Pod.Containers = append(o.Pod.Containers, status)
	}
	return o
}

// status returns the state of the container at t.
func (c *container) status(t int64, podUID string) state.ContainerStatus {
	i := c.runAt(t)
	if i < 0 {
		return state.ContainerStatus{Name: c.name, Waiting: "ContainerCreating"}
	}
	ended := func(r run) *state.Termination {
		return &state.Termination{Reason: r.reason, ExitCode: r.exitCode, Started: r.start, Finished: r.end}
	}
	s := state.ContainerStatus{Name: c.name, ID: fmt.Sprintf("containerd://%016x", hash(podUID, c.name, strconv.Itoa(i))), Restarts: int32(i)}
	if i > 0 {
		s.Last = ended(c.runs[i-1])
	}
	switch r := c.runs[i]; {
	case t < r.end:
		s.Running, s.Ready = r.start, r.becomesReady()
	case i+1 < len(c.runs) && c.runs[i+1].start > r.end+slot:
		s.Waiting, s.Last = "CrashLoopBackOff", ended(r)
	default:
		s.Terminated = ended(r)
	}
	return s
}
