package story

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Summary returns the full scrape of a slot as a kubelet's response.
func (n *Node) Summary(t int64) *stats.Summary {
	scrape := n.Scrape(t, true)
	own := fields{&scrape.Groups[0].Samples[0], metav1.Unix(t, 0)}
	doc := &stats.Summary{Pods: []stats.PodStats{}, Node: stats.NodeStats{
		NodeName: n.Name, StartTime: own.start(), CPU: own.cpu(), Memory: own.memory(), Network: own.network(), Fs: own.disk(model.RootFS),
		Runtime: &stats.RuntimeStats{ImageFs: &stats.FsStats{
			Time: own.at, UsedBytes: own.get(model.ImageFS), CapacityBytes: own.get(model.ImageFSCapacity), AvailableBytes: own.get(model.ImageFSAvailable),
		}},
	}}
	for _, p := range n.pods {
		_, samples := p.scrape(t, true)
		if samples == nil {
			continue
		}
		f := fields{&samples[0], own.at}
		pod := stats.PodStats{
			PodRef: stats.PodReference{Namespace: p.Namespace, Name: p.Name, UID: p.UID}, StartTime: f.start(),
			CPU: f.cpu(), Memory: f.memory(), Network: f.network(), EphemeralStorage: f.disk(model.Ephemeral),
		}
		for i := range samples[1:] {
			c := fields{&samples[1+i], own.at}
			pod.Containers = append(pod.Containers, stats.ContainerStats{
				Name: c.Name, StartTime: c.start(), CPU: c.cpu(), Memory: c.memory(), Rootfs: c.disk(model.RootFS), Logs: c.disk(model.Logs),
			})
		}
		if p.volume != nil {
			v := fields{new(p.volume.sample(t)), own.at}
			pod.VolumeStats = []stats.VolumeStats{{Name: "data", FsStats: *v.disk(model.FSUsed), PVCRef: &stats.PVCReference{Namespace: p.Namespace, Name: p.volume.claim}}}
		}
		doc.Pods = append(doc.Pods, pod)
	}
	return doc
}

// fields converts a sample to the parts of a summary.
type fields struct {
	*model.Sample
	at metav1.Time
}

func (f fields) get(m model.Metric) *uint64 {
	if v, ok := f.Get(m); ok {
		return &v
	}
	return nil
}

func (f fields) start() metav1.Time { return metav1.Unix(f.Start, 0) }

func (f fields) cpu() *stats.CPUStats {
	return &stats.CPUStats{Time: f.at, UsageNanoCores: f.get(model.CPU), UsageCoreNanoSeconds: f.get(model.CPUTotal)}
}

func (f fields) memory() *stats.MemoryStats {
	return &stats.MemoryStats{Time: f.at, WorkingSetBytes: f.get(model.WorkingSet), UsageBytes: f.get(model.Usage), RSSBytes: f.get(model.RSS)}
}

func (f fields) network() *stats.NetworkStats {
	eth0 := stats.InterfaceStats{
		Name: "eth0", RxBytes: f.get(model.NetworkRx), TxBytes: f.get(model.NetworkTx),
		RxErrors: f.get(model.NetworkRxErrors), TxErrors: f.get(model.NetworkTxErrors),
	}
	return &stats.NetworkStats{Time: f.at, InterfaceStats: eth0, Interfaces: []stats.InterfaceStats{eth0}}
}

func (f fields) disk(used model.Metric) *stats.FsStats {
	return &stats.FsStats{
		Time: f.at, UsedBytes: f.get(used), CapacityBytes: f.get(model.FSCapacity), AvailableBytes: f.get(model.FSAvailable),
		Inodes: f.get(model.FSInodes), InodesFree: f.get(model.FSInodesFree), InodesUsed: f.get(model.FSInodesUsed),
	}
}
