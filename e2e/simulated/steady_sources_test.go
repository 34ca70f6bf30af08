package simulated

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// A steadySource is a source whose counters grow at constant rates. All I/O passes through a
// device-mapper device to a disk, and so appears on both.
type steadySource struct {
	source
	scenario *truth.Scenario
	begin    int64
}

// containerRates returns the share of a container's periods that are throttled, and the bytes that it
// reads and writes per second.
func containerRates(c truth.Container) (throttled, read, written float64) {
	return float64(c.CPU) / 1e9, float64(c.Memory) / 1024, float64(c.Memory) / 2048
}

// The rates of each node's disk: bytes per second, and the share of the time in which it is busy.
const diskRead, diskWritten, diskBusy = 3e6, 5e6, 0.25

// Read implements [collect.Source].
func (s steadySource) Read(_ context.Context, out *collect.Samples) error {
	now := out.Time().Truncate(time.Second)
	add := func(metric string, rate float64, pairs ...string) {
		out.AddAt(now.UnixMilli(), metric, rate*float64(now.Unix()-s.begin), pairs...)
	}
	if s.name == labelled.Proc {
		for _, n := range s.scenario.Nodes {
			if n.Name == s.node.name {
				out.Add("node_boot_time_seconds", float64(n.Boot))
			}
		}
		for _, device := range []string{"dm-0", "sda"} {
			add("node_disk_read_bytes_total", diskRead, "device", device)
			add("node_disk_written_bytes_total", diskWritten, "device", device)
			add("node_disk_io_time_seconds_total", diskBusy, "device", device)
		}
		return nil
	}
	for _, p := range s.scenario.Pods {
		if p.Node != s.node.name || !p.Contains(now.Unix()) {
			continue
		}
		for _, c := range p.Containers {
			throttled, read, written := containerRates(c)
			own := []string{"namespace", p.Namespace, "pod", p.Name, "container", c.Name, "image", "unknown"}
			add("container_cpu_cfs_periods_total", 10, own...)
			add("container_cpu_cfs_throttled_periods_total", 10*throttled, own...)
			for _, device := range []string{"/dev/dm-0", "/dev/sda"} {
				add("container_fs_reads_bytes_total", read, append(own, "device", device)...)
				add("container_fs_writes_bytes_total", written, append(own, "device", device)...)
			}
		}
	}
	return nil
}

// steadySources gives a node the sources proc and cadvisor.
func (f *fleet) steadySources(n *node, s *truth.Scenario) {
	n.sources = []collect.Source{steadySource{source{n, labelled.Proc}, s, f.epoch}, steadySource{source{n, labelled.Cadvisor}, s, f.epoch}}
}
