package kubemetrics

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// containers yields either the main containers of a pod, or its init containers and sidecars. The status
// is nil until the kubelet reports it.
func containers(p *state.Pod, init bool) iter.Seq2[*state.Container, *state.ContainerStatus] {
	return func(yield func(*state.Container, *state.ContainerStatus) bool) {
		for i := range p.Spec.Containers {
			if c := &p.Spec.Containers[i]; init == (c.Role != state.Main) && !yield(c, statusOf(p, c.Name)) {
				return
			}
		}
	}
}

func statusOf(p *state.Pod, container string) *state.ContainerStatus {
	for i := range p.Containers {
		if p.Containers[i].Name == container {
			return &p.Containers[i]
		}
	}
	return nil
}

func requests(c *state.Container) state.Amounts { return c.Requests }

func limits(c *state.Container) state.Amounts { return c.Limits }

// containerFamilies returns the families of main containers, or those of init containers and sidecars.
func containerFamilies(init bool) []*Family {
	s, the, infoLabels := pods, "the container", "image_spec image image_id container_id"
	s.prefix = "kube_pod_container"
	if init {
		s.prefix, the, infoLabels = "kube_pod_init_container", "the init container or sidecar", infoLabels+" restart_policy"
	}
	amounts := func(suffix, help string, of func(*state.Container) state.Amounts) *Family {
		return s.family(suffix, amountLabels, help, func(e *emitter, o *state.Object) {
			for c := range containers(o.Pod, init) {
				for _, a := range of(c) {
					e.amount(o.Pod, c, a)
				}
			}
		})
	}
	status := func(suffix, labels, help string, of func(*emitter, *state.Container, *state.ContainerStatus)) *Family {
		f := s.family(suffix, "container "+labels, help, func(e *emitter, o *state.Object) {
			for c, status := range containers(o.Pod, init) {
				if status != nil {
					of(e, c, status)
				}
			}
		})
		f.Whole, f.scheduled = true, true // Only a kubelet reports a container's status.
		return f
	}
	flag := func(suffix, verb string, is func(*state.ContainerStatus) bool) *Family {
		return status("_status_"+suffix, "", "1 if "+the+" "+verb+", otherwise 0.", func(e *emitter, _ *state.Container, c *state.ContainerStatus) {
			e.add(number(is(c)), "container", c.Name)
		})
	}
	last := func(suffix, labels, help string, of func(e *emitter, container string, t *state.Termination)) *Family {
		return status("_status_last_terminated_"+suffix, labels, help, func(e *emitter, _ *state.Container, c *state.ContainerStatus) {
			if c.Last != nil {
				of(e, c.Name, c.Last)
			}
		})
	}
	restarts := status("_status_restarts_total", "", "Restarts of "+the+".", func(e *emitter, _ *state.Container, c *state.ContainerStatus) {
		e.add(float64(c.Restarts), "container", c.Name)
	})
	restarts.Counter = true
	return []*Family{
		restarts,
		amounts("_resource_requests", "Request of "+the+" for a resource.", requests),
		amounts("_resource_limits", "Limit of "+the+" for a resource.", limits),
		status("_info", infoLabels, "1, with the image of "+the+".", func(e *emitter, spec *state.Container, c *state.ContainerStatus) {
			policy := ""
			if spec.Role == state.Sidecar {
				policy = "Always"
			}
			e.add(1, "container", c.Name, "image_spec", spec.Image, "image", c.Image, "image_id", c.ImageID, "container_id", c.ID, "restart_policy", policy)
		}),
		status("_state_started", "", "Start of the current run of "+the+", in Unix seconds.", func(e *emitter, _ *state.Container, c *state.ContainerStatus) {
			e.time(c.Running, "container", c.Name)
			if c.Terminated != nil {
				e.time(c.Terminated.Started, "container", c.Name)
			}
		}),
		flag("ready", "is ready", func(c *state.ContainerStatus) bool { return c.Ready }),
		flag("running", "is running", func(c *state.ContainerStatus) bool { return c.Running != 0 }),
		flag("waiting", "is waiting to start", func(c *state.ContainerStatus) bool { return c.Waiting != "" }),
		flag("terminated", "has ended", func(c *state.ContainerStatus) bool { return c.Terminated != nil }),
		status("_status_waiting_reason", "reason", "1, with the reason why "+the+" is waiting.", func(e *emitter, _ *state.Container, c *state.ContainerStatus) {
			if c.Waiting != "" {
				e.add(1, "container", c.Name, "reason", c.Waiting)
			}
		}),
		status("_status_terminated_reason", "reason", "1, with the reason why "+the+" has ended.", func(e *emitter, _ *state.Container, c *state.ContainerStatus) {
			if c.Terminated != nil {
				e.add(1, "container", c.Name, "reason", c.Terminated.Reason)
			}
		}),
		last("reason", "reason", "1, with the reason why the previous run of "+the+" ended.", func(e *emitter, container string, t *state.Termination) {
			e.add(1, "container", container, "reason", t.Reason)
		}),
		last("exitcode", "", "Exit code of the previous run of "+the+".", func(e *emitter, container string, t *state.Termination) {
			e.add(float64(t.ExitCode), "container", container)
		}),
		last("timestamp", "", "End of the previous run of "+the+", in Unix seconds.", func(e *emitter, container string, t *state.Termination) {
			e.time(t.Finished, "container", container)
		}),
	}
}
