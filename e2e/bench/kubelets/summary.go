package kubelets

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/track"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// A summary generates a node's /stats/summary from tracks.
type summary struct {
	pods []virtual.Resident
	// tracks and samples hold the node first, and then the pods.
	tracks  []*track.Track
	samples [][]model.Sample
}

// newSummary returns the summary of a node that started, with all its pods, an hour before slot.
func newSummary(r *track.Recording, seed uint64, pods []virtual.Resident, slot int64) *summary {
	start := slot - 3600
	s := &summary{pods: pods, tracks: []*track.Track{r.NodeTrack(seed, start)}, samples: make([][]model.Sample, 1+len(pods))}
	for i, p := range pods {
		s.tracks = append(s.tracks, r.PodTrack(i%r.Pods(), len(p.Containers), seed<<16+uint64(i), start))
	}
	return s
}

// advance takes the samples of a slot.
func (s *summary) advance(slot int64) {
	for i, t := range s.tracks {
		s.samples[i] = t.Next(slot)
	}
}

// Scrapes returns a function that yields the samples of the i-th node for each slot from first on,
// with the node before its pods. That is much faster than sampling a [Kubelet].
func Scrapes(i int, pods []virtual.Resident, recording *track.Recording, first int64) func(slot int64) *model.Scrape {
	s, window := newSummary(recording, uint64(i), pods, first), sampler.RateWindow{}
	return func(slot int64) *model.Scrape {
		s.advance(slot)
		groups := []model.PodSamples{{Samples: slices.Clone(s.samples[0])}}
		for j, p := range pods {
			groups = append(groups, model.PodSamples{Pod: p.PodRef, Samples: slices.Clone(s.samples[1+j])})
		}
		for _, g := range groups {
			for j := range g.Samples {
				window.See(g.Pod, &g.Samples[j])
			}
		}
		return &model.Scrape{Groups: groups}
	}
}

// document returns the current samples. Only a full document has network and storage.
func (s *summary) document(full bool) *stats.Summary {
	n := entity{&s.samples[0][0], full}
	doc := &stats.Summary{Node: stats.NodeStats{
		NodeName: s.pods[0].Node, StartTime: n.start(), CPU: n.cpu(), Memory: n.memory(), Swap: n.swap(),
		IO: n.io(), Network: n.network(), Fs: n.fs(model.RootFS),
	}}
	for i, p := range s.pods {
		samples := s.samples[1+i]
		e := entity{&samples[0], full}
		pod := stats.PodStats{
			PodRef:    stats.PodReference{Name: p.Name, Namespace: p.Namespace, UID: p.UID},
			StartTime: e.start(), CPU: e.cpu(), Memory: e.memory(), Swap: e.swap(),
			IO: e.io(), Network: e.network(), EphemeralStorage: e.fs(model.Ephemeral),
		}
		for j, name := range p.Containers {
			c := entity{&samples[1+j], full}
			pod.Containers = append(pod.Containers, stats.ContainerStats{
				Name: name, StartTime: c.start(), CPU: c.cpu(), Memory: c.memory(), Swap: c.swap(),
				IO: c.io(), Rootfs: c.fs(model.RootFS), Logs: c.fs(model.Logs),
			})
		}
		doc.Pods = append(doc.Pods, pod)
	}
	return doc
}

// An entity converts a sample of a node, pod or container to the kubelet's types.
type entity struct {
	sample *model.Sample
	full   bool
}

func (e entity) value(m model.Metric) *uint64 {
	x, _ := e.sample.Get(m)
	return &x
}

func (e entity) start() metav1.Time { return metav1.NewTime(time.Unix(e.sample.Start, 0)) }

func (e entity) time() metav1.Time {
	return metav1.NewTime(time.Unix(int64(*e.value(model.Measured)), 0))
}

func (e entity) psi(some, full model.Metric) *stats.PSIStats {
	return &stats.PSIStats{Some: stats.PSIData{Total: *e.value(some)}, Full: stats.PSIData{Total: *e.value(full)}}
}

func (e entity) cpu() *stats.CPUStats {
	return &stats.CPUStats{
		Time: e.time(), UsageNanoCores: e.value(model.CPU), UsageCoreNanoSeconds: e.value(model.CPUTotal),
		PSI: e.psi(model.PSICPUSome, model.PSICPUFull),
	}
}

func (e entity) memory() *stats.MemoryStats {
	return &stats.MemoryStats{
		Time: e.time(), UsageBytes: e.value(model.Usage), WorkingSetBytes: e.value(model.WorkingSet), RSSBytes: e.value(model.RSS),
		PageFaults: new(*e.value(model.CPUTotal) >> 20), MajorPageFaults: new(uint64(0)),
		PSI: e.psi(model.PSIMemorySome, model.PSIMemoryFull),
	}
}

func (e entity) swap() *stats.SwapStats {
	return &stats.SwapStats{Time: e.time(), SwapUsageBytes: e.value(model.Swap)}
}

func (e entity) io() *stats.IOStats {
	if !e.full {
		return nil
	}
	return &stats.IOStats{Time: e.time(), PSI: e.psi(model.PSIIOSome, model.PSIIOFull)}
}

func (e entity) network() *stats.NetworkStats {
	if !e.full {
		return nil
	}
	eth0 := stats.InterfaceStats{
		Name: "eth0", RxBytes: e.value(model.NetworkRx), TxBytes: e.value(model.NetworkTx), RxErrors: new(uint64(0)), TxErrors: new(uint64(0)),
	}
	return &stats.NetworkStats{Time: e.time(), InterfaceStats: eth0, Interfaces: []stats.InterfaceStats{eth0}}
}

func (e entity) fs(used model.Metric) *stats.FsStats {
	if !e.full {
		return nil
	}
	return &stats.FsStats{
		Time: e.time(), UsedBytes: e.value(used), CapacityBytes: new(uint64(256 << 30)), AvailableBytes: new(uint64(64 << 30)),
		Inodes: new(uint64(1 << 24)), InodesFree: new(uint64(1 << 23)), InodesUsed: new(uint64(16)),
	}
}
