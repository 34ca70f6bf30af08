package kubestate

// statusPrefix starts the names of the container status families.
const statusPrefix = "kube_pod_container_status_"

// leastBefore is the minimum time for which the previous restart count is reported, in
// seconds. It spans two slots, so that at least one slot shows the count.
const leastBefore = 30

var containerFamilies = []Family{
	{
		Name: "kube_pod_container_info", Job: StateMetrics, Help: "1, with the container's image.", Labels: []string{"container", "image"},
		ofPod: func(p *Pod, add add) {
			if p.Spec == nil {
				return
			}
			for i := range p.Spec.Containers {
				c := &p.Spec.Containers[i]
				add(1, podLabels(p, "container", c.Name, "image", c.Image)...)
			}
		},
	},
	amounts("requests", "The container's request for a resource.", func(c *Container) []Amount { return c.Requests }),
	amounts("limits", "The container's limit for a resource.", func(c *Container) []Amount { return c.Limits }),
	{
		Name: statusPrefix + "restarts_total", Job: StateMetrics, Help: "Restarts of the container.", Counter: true, Labels: []string{"container"},
		ofPod: func(p *Pod, add add) {
			for i := range p.Containers {
				c := &p.Containers[i]
				s := add(float64(c.Restarts), podLabels(p, "container", c.Name)...)
				if c.Restarted > 0 { // without a previous value, increase() would always be 0
					s.Since, s.Before, s.BeforeSince = c.Restarted, float64(c.Restarts-1), max(p.Start, min(c.Before, c.Restarted-leastBefore))
				}
			}
		},
	},
	state("ready", "1 if the container is ready.", func(c *ContainerState) bool { return c.Ready }),
	state("running", "1 if the container runs.", func(c *ContainerState) bool { return c.Running }),
	state("waiting", "1 if the container waits to be started.", func(c *ContainerState) bool { return c.Waiting != "" }),
	state("terminated", "1 if the container has ended.", func(c *ContainerState) bool { return c.Terminated != "" }),
	reason("waiting_reason", "1, with the reason why the container waits.", func(c *ContainerState) string { return c.Waiting }),
	reason("terminated_reason", "1, with the reason why the container has ended.", func(c *ContainerState) string { return c.Terminated }),
	{
		Name: statusPrefix + "last_terminated_exitcode", Job: StateMetrics, Help: "The exit code with which the container ended last.", Labels: []string{"container"},
		ofPod: func(p *Pod, add add) {
			for i := range p.Containers {
				if c := &p.Containers[i]; c.LastTerminated != "" {
					s := add(float64(c.LastExitCode), podLabels(p, "container", c.Name)...)
					s.Since = max(s.Since, c.Restarted)
				}
			}
		},
	},
	reason("last_terminated_reason", "1, with the reason why the container ended last.", func(c *ContainerState) string { return c.LastTerminated }),
}

// amounts returns the family of container requests or limits.
func amounts(name, help string, of func(*Container) []Amount) Family {
	return Family{
		Name: "kube_pod_container_resource_" + name, Job: StateMetrics, Help: help, Labels: []string{"container", "resource", "unit"},
		ofPod: func(p *Pod, add add) {
			if p.Spec == nil {
				return
			}
			for i := range p.Spec.Containers {
				c := &p.Spec.Containers[i]
				for _, a := range of(c) {
					resource, unit := unitOf(a.Resource)
					add(a.Value, podLabels(p, "node", p.Node, "container", c.Name, "resource", resource, "unit", unit)...)
				}
			}
		},
	}
}

// state returns a family that is 1 for each container in a state, and 0 for the others.
func state(name, help string, is func(*ContainerState) bool) Family {
	return Family{Name: statusPrefix + name, Job: StateMetrics, Help: help, Labels: []string{"container"}, ofPod: func(p *Pod, add add) {
		for i := range p.Containers {
			c := &p.Containers[i]
			s := add(number(is(c)), podLabels(p, "container", c.Name)...)
			s.Since = max(s.Since, c.Restarted)
		}
	}}
}

// reason returns a family with a series for each container that has a reason.
func reason(name, help string, why func(*ContainerState) string) Family {
	return Family{Name: statusPrefix + name, Job: StateMetrics, Help: help, Labels: []string{"container", "reason"}, ofPod: func(p *Pod, add add) {
		for i := range p.Containers {
			if c := &p.Containers[i]; why(c) != "" {
				s := add(1, podLabels(p, "container", c.Name, "reason", why(c))...)
				s.Since = max(s.Since, c.Restarted)
			}
		}
	}}
}
