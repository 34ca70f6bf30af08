package scrape

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// These metrics are read but not stored.
const (
	startMetric = "container_start_time_seconds"
	errorMetric = "container_scrape_error"
)

var errUnattributed = errors.New("some containers have no labels namespace and pod: check that the kubelet supports the container runtime")

// Cadvisor is the source for the kubelet's /metrics/cadvisor.
//
// It gives the node, each pod and each container the labels that they have in the series from the
// kubelet's summary, so that both kinds join. A restart therefore continues a container's series.
type Cadvisor struct{ endpoint }

// NewCadvisor returns the source for a node. resolution is the length of a slot.
func NewCadvisor(client Client, node string, resolution time.Duration) *Cadvisor {
	c := &Cadvisor{newEndpoint(labelled.Cadvisor, "/metrics/cadvisor", client, node, resolution)}
	c.text.allowed[startMetric] = startMetric
	c.text.allowed[errorMetric] = errorMetric
	return c
}

// Read implements [collect.Source].
func (c *Cadvisor) Read(ctx context.Context, out *collect.Samples) error {
	r := response{cgroups: cgroups{}}
	if err := c.read(ctx, r.add); err != nil {
		return err
	}
	if r.failed {
		return errors.New("cAdvisor could not list the containers (container_scrape_error): see the kubelet's log")
	}
	newest, inHost := r.cgroups.newest(), r.inHostNetwork()
	unattributed := r.cgroups.unattributed()
	var pairs []string
	for _, v := range r.values {
		if unattributed[v.cgroup] {
			out.Discard(errUnattributed, v.name)
			continue
		}
		if newest[v.cgroup.owner] != v.cgroup || inHost[v.cgroup] {
			continue
		}
		pairs = v.cgroup.owner.appendLabels(pairs[:0])
		if v.device != "" {
			pairs = append(pairs, "device", v.device)
		}
		if v.nic != "" {
			pairs = append(pairs, "interface", v.nic)
		}
		if v.time == 0 {
			out.Add(v.name, v.value, pairs...)
		} else {
			out.AddAt(v.time, v.name, v.value, pairs...)
		}
	}
	return nil
}

// A response holds the samples until its end, because the cgroups' start times come last.
type response struct {
	cgroups cgroups
	values  []value
	failed  bool
}

// A value is a sample of a cgroup.
type value struct {
	cgroup      *cgroup
	name        string
	device, nic string
	time        int64
	value       float64
}

func (r *response) add(s sample) {
	if s.name == errorMetric {
		r.failed = r.failed || s.value != 0
		return
	}
	group := r.cgroups.of(s.labels)
	if group == nil {
		return
	}
	if s.name == startMetric {
		group.start = s.value
		return
	}
	device, network := s.labels.Get("device"), strings.HasPrefix(s.name, "container_network_")
	switch group.owner.role {
	case sandbox:
		if !network {
			return // the pod's cgroup includes it
		}
	case pod, container:
		if network {
			return // the same counters as the sandbox's
		}
	case node:
		if device != "" && (!strings.HasPrefix(device, "/dev/") || device == "/dev/shm") {
			return // a tmpfs or an overlay. Each pod adds some, and they count no I/O
		}
	case unlabelled, anonymous:
	}
	// The clones free the rest of the line.
	r.values = append(r.values, value{group, s.name, strings.Clone(device), strings.Clone(s.labels.Get("interface")), s.time, s.value})
}

// inHostNetwork returns the sandboxes that have most of the node's interfaces. Their counters are those
// of the whole node, and the series from the summary omit them by the same rule. It ignores the default
// interface and unused tunnels, which any network namespace may have.
func (r *response) inHostNetwork() map[*cgroup]bool {
	used := map[string]bool{}
	for _, v := range r.values {
		if v.cgroup.owner.role == node && v.nic != "" && v.nic != exposition.DefaultInterface && v.value > 0 {
			used[v.nic] = true
		}
	}
	shared, inHost := map[*cgroup]int{}, map[*cgroup]bool{}
	for _, v := range r.values {
		if v.cgroup.owner.role == sandbox && v.name == "container_network_receive_packets_total" && used[v.nic] {
			shared[v.cgroup]++
			if shared[v.cgroup] > len(used)/2 {
				inHost[v.cgroup] = true
			}
		}
	}
	return inHost
}
