package kubemodel

import "time"

// Tick is the time that passes in each step.
const Tick = time.Second

// A Component is a part of the control plane that can stop.
type Component string

const (
	// APIServer stops all other components with it. Kubelets still run their containers.
	APIServer Component = "the API server"
	// Storage stops them too, as a full etcd does, but the API server still serves reads.
	Storage Component = "the storage of etcd"
	// Scheduler assigns pods to nodes.
	Scheduler Component = "the scheduler"
	// ControllerManager runs the controllers of all workloads but a [Database]. It also marks silent nodes, evicts their pods,
	// and removes the pods of deleted nodes.
	ControllerManager Component = "the controller manager"
)

// A Cluster holds nodes and workloads.
type Cluster struct {
	Now time.Time
	// Nodes includes the deleted nodes.
	Nodes     []*Node
	Workloads []*Workload
	// Stopped has the components that do not act.
	Stopped map[Component]bool

	// api is nil until [Cluster.Connect].
	api API
	// serial is the last number that was used for a name, a UID or an address.
	serial int
}

// New returns an empty cluster.
func New(now time.Time) *Cluster {
	return &Cluster{Now: now, Stopped: map[Component]bool{}}
}

// Step lets one [Tick] pass.
func (c *Cluster) Step() {
	c.Now = c.Now.Add(Tick)
	c.eachPod((*Pod).run)
	if !c.AcceptsWrites() {
		return
	}
	for _, n := range c.Nodes {
		n.report()
	}
	c.eachPod((*Pod).report)
	if !c.Stopped[ControllerManager] {
		for _, n := range c.Nodes {
			n.monitor()
		}
		c.eachPod((*Pod).followNode)
	}
	for _, w := range c.Workloads {
		w.removeGonePods()
		if !c.Stopped[ControllerManager] || w.Kind == Database {
			w.Refused = false
			w.controller.reconcile()
		}
	}
	if !c.Stopped[Scheduler] {
		c.eachPod((*Pod).schedule)
	}
	c.publish()
}

// AcceptsWrites reports whether objects can change.
func (c *Cluster) AcceptsWrites() bool { return !c.Stopped[APIServer] && !c.Stopped[Storage] }

func (c *Cluster) eachPod(visit func(*Pod)) {
	for _, w := range c.Workloads {
		for _, p := range w.Pods {
			visit(p)
		}
	}
}

// Since returns the time that has passed since t.
func (c *Cluster) Since(t time.Time) time.Duration { return c.Now.Sub(t) }

func (c *Cluster) nextSerial() int {
	c.serial++
	return c.serial
}
