package story

import "github.com/rollcall-metrics/rollcall/pkg/model"

// inodes is the number of inodes of every file system.
const inodes = 6 << 20

// A usage is the CPU and memory of an entity in one slot.
type usage struct {
	// total is the CPU time so far, and recent its increase since the previous slot, in nanoseconds.
	total, recent uint64
	memory        uint64 // bytes
}

func (u *usage) add(o usage) {
	u.total, u.recent, u.memory = u.total+o.total, u.recent+o.recent, u.memory+o.memory
}

func (u usage) rss() uint64 { return u.memory / page * 15 / 16 * page }

// usage returns the usage at t of a run that began at start.
func (l *load) usage(start, t int64) usage {
	total := l.spent(start, t)
	return usage{total, total - l.spent(start, t-slot), l.memory(start, t)}
}

// sumRuns sets the CPU time before each run. A run uses none after its last sample.
func (p *pod) sumRuns() {
	for _, c := range p.containers {
		for i := 1; i < len(c.runs); i++ {
			last := c.runs[i-1]
			c.runs[i].before = last.before + c.load.spent(last.start, last.end-slot)
		}
	}
}

// Scrape returns the samples of the node in a slot. Only a full scrape has network and storage.
func (n *Node) Scrape(t int64, full bool) *model.Scrape {
	s := &model.Scrape{Groups: make([]model.PodSamples, 1, 1+len(n.pods))}
	sum, disk := n.system.usage(n.Created, t), uint64(0)
	for _, p := range n.pods {
		u, samples := p.scrape(t, full)
		sum.add(u)
		if samples == nil {
			continue
		}
		s.Groups = append(s.Groups, model.PodSamples{Pod: p.podRef(), Samples: samples})
		ephemeral, _ := samples[0].Get(model.Ephemeral)
		disk += ephemeral
		if full && p.volume != nil {
			s.Volumes = append(s.Volumes, model.PodSamples{Pod: model.PodRef{Namespace: p.Namespace, Name: p.volume.claim}, Samples: []model.Sample{p.volume.sample(t)}})
		}
	}
	own := sum.sample("", n.Created, t)
	if full {
		const images, system = 14 * gi, 6 * gi
		used := images + system + disk
		setNetwork(&own, sum)
		setFileSystem(&own, nodeDisk, used)
		own.Set(model.RootFS, used)
		own.Set(model.ImageFS, images)
		own.Set(model.ImageFSCapacity, nodeDisk)
		own.Set(model.ImageFSAvailable, nodeDisk-used)
	}
	s.Groups[0].Samples = []model.Sample{own}
	return s
}

// scrape returns the usage of the pod at t, and its samples if the kubelet lists it. The CPU time
// includes that of ended runs.
func (p *pod) scrape(t int64, full bool) (sum usage, samples []model.Sample) {
	listed := t > p.created+slot && t < p.stopped
	if listed {
		samples = make([]model.Sample, 1, 1+len(p.containers))
	}
	var ephemeral uint64
	for _, c := range p.containers {
		i := c.runAt(t - slot)
		if i < 0 {
			continue
		}
		r := c.runs[i]
		if sum.total += r.before; t >= r.end {
			sum.total += c.load.spent(r.start, r.end-slot)
			continue
		}
		u := c.load.usage(r.start, t)
		sum.add(u)
		s := u.sample(c.name, r.start, t)
		if full {
			// A container logs a byte for each 50 µs of CPU time, and its logs are rotated.
			layer, logs := (8+c.load.seed%120)*mi, u.total/50_000%(50*mi)/page*page
			s.Set(model.RootFS, layer)
			s.Set(model.Logs, logs)
			ephemeral += layer + logs
		}
		samples = append(samples, s)
	}
	if listed {
		if samples[0] = sum.sample("", p.created, t); full {
			setNetwork(&samples[0], sum)
			samples[0].Set(model.Ephemeral, ephemeral)
		}
	}
	return sum, samples
}

func (u usage) sample(name string, start, t int64) model.Sample {
	s := model.Sample{Name: name, Start: start}
	s.Set(model.Measured, uint64(t))
	s.Set(model.CPU, u.recent/slot)
	s.Set(model.CPUTotal, u.total)
	s.Set(model.WorkingSet, u.memory)
	s.Set(model.Usage, u.memory)
	s.Set(model.RSS, u.rss())
	return s
}

// transferred returns bytes in proportion to CPU time: a busy core receives 2 MB/s, and sends 1.25 MB/s.
func transferred(u usage) (received, sent uint64) { return u.total / 500, u.total / 800 }

func setNetwork(s *model.Sample, u usage) {
	received, sent := transferred(u)
	s.Set(model.NetworkRx, received)
	s.Set(model.NetworkTx, sent)
	s.Set(model.NetworkRxErrors, 0)
	s.Set(model.NetworkTxErrors, 0)
}

// setFileSystem describes a file system with a file for each 256 KiB in use.
func setFileSystem(s *model.Sample, capacity, used uint64) {
	s.Set(model.FSCapacity, capacity)
	s.Set(model.FSAvailable, capacity-used)
	s.Set(model.FSInodes, inodes)
	s.Set(model.FSInodesFree, inodes-used>>18)
}

func (v *volume) sample(t int64) (s model.Sample) {
	used := uint64(v.capacity*min(v.used+v.perDay*float64(t-v.at)/day, 0.99)) / page * page
	setFileSystem(&s, uint64(v.capacity), used)
	s.Set(model.FSUsed, used)
	s.Set(model.FSInodesUsed, used>>18)
	return s
}
