package story

import (
	"math"
	"strconv"
)

// An AddFunc receives one value of a labelled series. labels are pairs of a name and a value.
type AddFunc func(metric string, value float64, labels ...string)

const (
	// periodsPerSecond is the rate of the scheduler's periods, which last 100 ms.
	periodsPerSecond = 10
	// diskRequest and packet are the mean sizes of a request to a disk and of a packet, in bytes.
	diskRequest, packet = 16 << 10, 800
	// device is the only disk of every node.
	device = "vda"
)

// A traffic is the bytes that were read from and written to the disk.
type traffic struct{ read, written float64 }

// trafficOf returns disk traffic in proportion to CPU time: a busy core writes 250 kB/s, or 20 MB/s if
// its pod has a volume.
func trafficOf(u usage, hasVolume bool) traffic {
	written := float64(u.total / 4000)
	if hasVolume {
		written = float64(u.total / 50)
	}
	return traffic{math.Floor(written * 0.3), written}
}

// Cadvisor reports the node's series from the kubelet's /metrics/cadvisor in a slot.
func (n *Node) Cadvisor(t int64, add AddFunc) {
	for _, p := range n.pods {
		sum, samples := p.scrape(t, false)
		if samples == nil {
			continue
		}
		add("container_memory_cache", cache(sum), "namespace", p.Namespace, "pod", p.Name)
		nic := []string{"namespace", p.Namespace, "pod", p.Name, "interface", "eth0"}
		received, sent := transferred(sum)
		add("container_network_receive_packets_total", float64(received/packet), nic...)
		add("container_network_transmit_packets_total", float64(sent/packet), nic...)
		add("container_network_receive_packets_dropped_total", 0, nic...)
		add("container_network_transmit_packets_dropped_total", 0, nic...)
		for i, c := range p.containers {
			if j := c.runAt(t - slot); j >= 0 && t < c.runs[j].end {
				p.addContainer(i, c.runs[j].start, t, add)
			}
		}
	}
}

// addContainer reports the series at t of the pod's i-th container, which has run since start.
func (p *pod) addContainer(i int, start, t int64, add AddFunc) {
	c := p.containers[i]
	u := usage{total: c.load.spent(start, t), memory: c.load.memory(start, t)}
	onDisk := []string{"namespace", p.Namespace, "pod", p.Name, "container", c.name, "image", "unknown", "device", "/dev/" + device}
	own := onDisk[:len(onDisk)-2]
	add("container_memory_cache", cache(u), own...)
	io := trafficOf(u, p.volume != nil)
	add("container_fs_reads_bytes_total", io.read, onDisk...)
	add("container_fs_writes_bytes_total", io.written, onDisk...)
	if limit := p.revision.templates[i].limits.cores; limit > 0 {
		throttled := c.load.throttled(start, t, limit)
		add("container_cpu_cfs_periods_total", float64((t-start)*periodsPerSecond), own...)
		add("container_cpu_cfs_throttled_periods_total", math.Floor(throttled*periodsPerSecond), own...)
		// A throttled container waits for half of the period.
		add("container_cpu_cfs_throttled_seconds_total", math.Floor(throttled*periodsPerSecond)/periodsPerSecond/2, own...)
	}
}

// cache returns the part of the working set that is not RSS.
func cache(u usage) float64 { return float64(u.memory - u.rss()) }

// Proc reports the node's series from /proc in a slot.
func (n *Node) Proc(t int64, add AddFunc) {
	sum := n.system.usage(n.Created, t)
	io := trafficOf(sum, false)
	for _, p := range n.pods {
		u, _ := p.scrape(t, false)
		own := trafficOf(u, p.volume != nil)
		sum.add(u)
		io.read, io.written = io.read+own.read, io.written+own.written
	}

	// The kernel counts in ticks of 10 ms.
	ticks := func(seconds float64) float64 { return math.Floor(100*seconds) / 100 }
	for i, share := range [nodeCores]float64{0.253, 0.251, 0.249, 0.247} {
		core, busy := strconv.Itoa(i), share*float64(sum.total)/1e9
		idle := float64(t-n.Created) - busy
		add("node_cpu_seconds_total", ticks(0.78*busy), "cpu", core, "mode", "user")
		add("node_cpu_seconds_total", ticks(0.19*busy), "cpu", core, "mode", "system")
		add("node_cpu_seconds_total", ticks(0.03*busy), "cpu", core, "mode", "softirq")
		add("node_cpu_seconds_total", ticks(0.002*idle), "cpu", core, "mode", "iowait")
		add("node_cpu_seconds_total", ticks(0.998*idle), "cpu", core, "mode", "idle")
	}
	add("node_load1", ticks(1.2*float64(sum.recent)/slot/1e9))
	add("node_boot_time_seconds", float64(n.Created))
	add("node_time_seconds", float64(t))

	// Inactive files fill half of the memory outside the working set.
	available := float64(nodeMemory - sum.memory)
	add("node_memory_MemTotal_bytes", nodeMemory)
	add("node_memory_MemAvailable_bytes", available)
	add("node_memory_MemFree_bytes", available/2)
	add("node_memory_Cached_bytes", available/2)
	add("node_memory_Buffers_bytes", 0)

	add("node_disk_read_bytes_total", io.read, "device", device)
	add("node_disk_written_bytes_total", io.written, "device", device)
	add("node_disk_reads_completed_total", math.Floor(io.read/diskRequest), "device", device)
	add("node_disk_writes_completed_total", math.Floor(io.written/diskRequest), "device", device)
	const readLatency, writeLatency = 0.0008, 0.002 // seconds
	add("node_disk_read_time_seconds_total", math.Floor(io.read/diskRequest)*readLatency, "device", device)
	add("node_disk_write_time_seconds_total", math.Floor(io.written/diskRequest)*writeLatency, "device", device)
	const diskSpeed = 100e6 // bytes per second
	add("node_disk_io_time_seconds_total", ticks((io.read+io.written)/diskSpeed), "device", device)
}

// Host reports the node's series from its own network namespace in a slot.
func (n *Node) Host(t int64, add AddFunc) {
	const secondsPerDrop = 50 // Any network carries a few packets of protocols that the node does not use.
	add("node_network_receive_drop_total", float64((t-n.Created)/secondsPerDrop), "device", "eth0")
	add("node_network_transmit_drop_total", 0, "device", "eth0")
}
