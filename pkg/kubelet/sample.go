package kubelet

import (
	"math"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxBytes is the largest valid size of memory or storage: 1 EiB. The kubelet subtracts without
	// checking for underflow, so a slightly negative value arrives as almost 16 EiB.
	maxBytes = 1 << 60
	// maxNanoCores is the largest valid CPU rate: a million cores, of 1e9 nanocores each.
	maxNanoCores = 1_000_000 * 1_000_000_000
	// anyNumber accepts any value of a counter. It may have wrapped, and only its differences are
	// used.
	anyNumber = math.MaxUint64
)

func (d *decoder) nodeSample(node *stats.NodeStats) model.Sample {
	b := sampleBuilder{notes: &d.notes}
	b.setUsage(node.StartTime, node.CPU, node.Memory, node.IO, node.Swap)
	b.setNetwork(node.Network, hardwareInterfaces(node.Network))
	if fs := node.Fs; fs != nil {
		b.set(model.FSAvailable, fs.AvailableBytes, maxBytes, "fs.availableBytes")
		b.set(model.FSCapacity, fs.CapacityBytes, maxBytes, "fs.capacityBytes")
		b.set(model.RootFS, fs.UsedBytes, maxBytes, "fs.usedBytes")
		b.set(model.FSInodesFree, fs.InodesFree, maxBytes, "fs.inodesFree")
		b.set(model.FSInodes, fs.Inodes, maxBytes, "fs.inodes")
	}
	if node.Runtime != nil && node.Runtime.ImageFs != nil {
		fs := node.Runtime.ImageFs
		b.set(model.ImageFSAvailable, fs.AvailableBytes, maxBytes, "runtime.imageFs.availableBytes")
		b.set(model.ImageFSCapacity, fs.CapacityBytes, maxBytes, "runtime.imageFs.capacityBytes")
		b.set(model.ImageFS, fs.UsedBytes, maxBytes, "runtime.imageFs.usedBytes")
	}
	return b.sample
}

// podSample returns the pod's own values. Pods and containers have no storage capacity of their own:
// the kubelet repeats the node's for each.
func (d *decoder) podSample(where place, pod *stats.PodStats) model.Sample {
	b := sampleBuilder{notes: &d.notes, where: where}
	b.setUsage(pod.StartTime, pod.CPU, pod.Memory, pod.IO, pod.Swap)
	// The counters of a pod in the host network would count the whole node's traffic.
	if pod.Network != nil && !d.mayUseHostNetwork(pod.Network) {
		b.setNetwork(pod.Network, pod.Network.Interfaces)
	}
	if pod.EphemeralStorage != nil {
		b.set(model.Ephemeral, pod.EphemeralStorage.UsedBytes, maxBytes, "ephemeral-storage.usedBytes")
	}
	return b.sample
}

func (d *decoder) containerSample(where place, container *stats.ContainerStats) model.Sample {
	where.container = container.Name
	b := sampleBuilder{notes: &d.notes, where: where, sample: model.Sample{Name: container.Name}}
	b.setUsage(container.StartTime, container.CPU, container.Memory, container.IO, container.Swap)
	if container.Rootfs != nil {
		b.set(model.RootFS, container.Rootfs.UsedBytes, maxBytes, "rootfs.usedBytes")
	}
	if container.Logs != nil {
		b.set(model.Logs, container.Logs.UsedBytes, maxBytes, "logs.usedBytes")
	}
	return b.sample
}

func (d *decoder) volumeSample(where place, volume *stats.VolumeStats) model.Sample {
	b := sampleBuilder{notes: &d.notes, where: where}
	b.set(model.FSAvailable, volume.AvailableBytes, maxBytes, "volume[].availableBytes")
	b.set(model.FSCapacity, volume.CapacityBytes, maxBytes, "volume[].capacityBytes")
	b.set(model.FSUsed, volume.UsedBytes, maxBytes, "volume[].usedBytes")
	b.set(model.FSInodesFree, volume.InodesFree, maxBytes, "volume[].inodesFree")
	b.set(model.FSInodes, volume.Inodes, maxBytes, "volume[].inodes")
	b.set(model.FSInodesUsed, volume.InodesUsed, maxBytes, "volume[].inodesUsed")
	return b.sample
}

// A sampleBuilder copies the valid values of one entity into a sample, and notes the invalid values.
type sampleBuilder struct {
	sample model.Sample
	notes  *notes
	where  place
}

// set sets a metric, unless value is nil or exceeds limit. path names the value in a note.
func (b *sampleBuilder) set(m model.Metric, value *uint64, limit uint64, path string) {
	switch {
	case value == nil:
	case *value > limit:
		b.notes.add(b.where, "%s is out of range: %d", path, *value)
	default:
		b.sample.Set(m, *value)
	}
}

// setUsage sets the values that nodes, pods and containers have in common.
func (b *sampleBuilder) setUsage(start metav1.Time, cpu *stats.CPUStats, memory *stats.MemoryStats, io *stats.IOStats, swap *stats.SwapStats) {
	b.sample.Start = b.unixSeconds(start, "startTime")
	// A sample has a single time. The CPU's is preferred, because rates depend on it. Memory is
	// measured together with it and is the fallback.
	if cpu != nil {
		b.setMeasured(cpu.Time, "cpu.time")
		b.set(model.CPU, cpu.UsageNanoCores, maxNanoCores, "cpu.usageNanoCores")
		b.set(model.CPUTotal, cpu.UsageCoreNanoSeconds, anyNumber, "cpu.usageCoreNanoSeconds")
		b.setPressure(model.PSICPUSome, model.PSICPUFull, cpu.PSI)
	}
	if memory != nil {
		b.setMeasured(memory.Time, "memory.time")
		b.set(model.Usage, memory.UsageBytes, maxBytes, "memory.usageBytes")
		b.set(model.WorkingSet, memory.WorkingSetBytes, maxBytes, "memory.workingSetBytes")
		b.set(model.RSS, memory.RSSBytes, maxBytes, "memory.rssBytes")
		b.setPressure(model.PSIMemorySome, model.PSIMemoryFull, memory.PSI)
	}
	if io != nil {
		b.setPressure(model.PSIIOSome, model.PSIIOFull, io.PSI)
	}
	if swap != nil {
		b.set(model.Swap, swap.SwapUsageBytes, maxBytes, "swap.swapUsageBytes")
	}
}

func (b *sampleBuilder) setPressure(some, full model.Metric, psi *stats.PSIStats) {
	if psi != nil {
		b.sample.Set(some, psi.Some.Total)
		b.sample.Set(full, psi.Full.Total)
	}
}

// setMeasured sets the time of the measurement, unless t is unknown or the sample has a time.
func (b *sampleBuilder) setMeasured(t metav1.Time, path string) {
	seconds := b.unixSeconds(t, path)
	if seconds > 0 && !b.sample.Has(model.Measured) {
		b.sample.Set(model.Measured, uint64(seconds))
	}
}

// unixSeconds returns 0 if t is unknown or before 1970. The kubelet writes an unknown time as null
// or as the year 1, or as the first second of 1970 if the runtime reported none.
func (b *sampleBuilder) unixSeconds(t metav1.Time, path string) int64 {
	if t.IsZero() {
		return 0
	}
	if t.Unix() < 0 {
		b.notes.add(b.where, "%s is not a valid time", path)
		return 0
	}
	return t.Unix()
}
