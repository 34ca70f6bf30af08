package kubemodel

import "time"

const (
	// sandboxTime is how long a kubelet takes to set up a pod and pull its image.
	sandboxTime = 3 * time.Second
	// stopTime is how long a container takes to end once its pod is deleted.
	stopTime = 3 * time.Second
	// The kubelet doubles its back-off from firstBackOff to maxBackOff, and resets it after a run of stableRun.
	firstBackOff = 10 * time.Second
	maxBackOff   = 5 * time.Minute
	stableRun    = 10 * time.Minute
)

// An exitCause is the reason and the code of a container's end.
type exitCause struct {
	reason string
	code   int32
}

var (
	completed     = exitCause{"Completed", 0}
	crashed       = exitCause{"Error", 1}
	endedByReboot = exitCause{"Unknown", 255}
)

// A run is a run of a container that has ended.
type run struct {
	exitCause
	from, to time.Time
}

// A container is the state of a pod's container on its machine.
type container struct {
	hasSandbox bool
	pullFails  bool
	// since is the start of the current run, or zero.
	since time.Time
	// started is set once the current run listens, and would pass a startup probe.
	started, ready bool
	restarts       int32
	last, previous run
	// backingOff is set once the kubelet reports that it delays a restart.
	backingOff bool
	// finished is set if the container is not restarted.
	finished bool
}

func (c *container) isRunning() bool { return !c.since.IsZero() }
func (c *container) hasExited() bool { return !c.last.to.IsZero() }

// run acts as the kubelet and the container. It needs no API server.
func (p *Pod) run() {
	cluster, c := p.Workload.cluster, &p.container
	if !p.hasPower() || c.finished || cluster.Since(p.status.scheduled) < sandboxTime {
		return
	}
	c.hasSandbox = true
	if !c.isRunning() {
		p.start()
		return
	}
	age := cluster.Since(c.since)
	c.started = c.started || age >= p.Behaviour.Start
	c.ready = c.started && !p.Behaviour.Unready
	if c.started && p.Behaviour.CrashAfter == 0 {
		p.Crashing = false
	}
	p.serveRequests()
	switch {
	case p.job != nil && age >= p.Behaviour.Work:
		p.exit(p.job.outcomeOfAttempt())
	case p.Behaviour.CrashAfter > 0 && age >= p.Behaviour.CrashAfter:
		p.exit(crashed)
		p.Crashing = true
	}
}

// start starts the container, unless it has no image or must wait.
func (p *Pod) start() {
	cluster, c := p.Workload.cluster, &p.container
	c.pullFails = p.Behaviour.BadImage && !c.hasExited()
	if c.pullFails {
		return
	}
	if c.hasExited() {
		waited := cluster.Since(c.last.to)
		if waited < p.backOff {
			c.backingOff = waited >= firstBackOff
			return
		}
		c.restarts++
	}
	c.since = cluster.Now
	c.backingOff = false
	p.requests = requests{}
}

// exit ends the current run. The first restart, and the first after a stable run, is not delayed.
func (p *Pod) exit(cause exitCause) {
	cluster, c := p.Workload.cluster, &p.container
	if c.hasExited() && cluster.Since(c.since) < stableRun {
		p.backOff = min(max(firstBackOff, 2*p.backOff), maxBackOff)
	} else {
		p.backOff = 0
	}
	c.previous = c.last
	c.last = run{cause, c.since, cluster.Now}
	c.since = time.Time{}
	c.started = false
	c.ready = false
	c.finished = p.job != nil
}

// report acts as the kubelet, which updates the pod's status and confirms its deletion.
func (p *Pod) report() {
	if p.Node == nil {
		p.gone = p.IsDeleted()
		return
	}
	if p.Node.Off {
		return
	}
	p.status.container = p.container
	p.setReady(p.container.ready)
	p.gone = p.IsDeleted() && p.Workload.cluster.Since(p.status.deleted) >= stopTime
}

func (p *Pod) hasPower() bool { return p.Node != nil && !p.Node.Off }

// IsServing reports whether the container really runs and is ready, whatever the pod's status is.
func (p *Pod) IsServing() bool { return p.hasPower() && p.container.ready && !p.IsDeleted() }

// HasStarted reports whether the container has finished its start.
func (p *Pod) HasStarted() bool { return p.container.started }

// LacksImage reports whether the kubelet has failed to pull the image.
func (p *Pod) LacksImage() bool { return p.container.pullFails }
