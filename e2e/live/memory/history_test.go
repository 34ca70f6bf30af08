package memory

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// slot, hour and day are in seconds.
	slot, hour, day = 15, 3600, 86400
	slotsPerHour    = hour / slot
	resolution      = slot * time.Second
	// margin is the time after a history that also has samples, in seconds. Queries read a little beyond their end.
	margin = model.BlockSeconds
	// sizedWorkload is the subject of KRR's queries.
	sizedNamespace, sizedWorkload = "team-02", "service-04"
	// podCount is the default limit of a kubelet.
	podCount = 110
	// cores is the node's number of CPUs. Each has two labelled series.
	cores = 8
	// maxDisk and maxSeriesDisk leave room for 30 days, in bytes.
	maxDisk, maxSeriesDisk = 4 << 30, 512 << 20
)

// A history is the past of a full node. It consists of whole hours.
type history struct {
	period.Period
	node   string
	pods   []*pod
	random *rand.Rand
}

// A pod records the true usage of its containers while the history is written.
type pod struct {
	model.PodRef
	workload   string
	revision   int
	containers []string
	// life is the time in which the pod runs. It may exceed the history.
	life period.Period
	// size scales the usage.
	size int
	// cpuTotals has the counter of each container, in nanoseconds.
	cpuTotals []uint64
	// memory and cpu have the mean of each hour, in bytes and cores.
	memory, cpu []float64
	// slots has each sample of the first container, if the pod belongs to [sizedWorkload].
	slots map[int64]usage
}

// lastHours returns a period whose margin ends at least a minute ago, so that no query of it reads the
// agent's own samples.
func lastHours(hours int) period.Period {
	end := model.SlotOf(time.Now().Add(-time.Minute-margin*time.Second), time.Hour)
	return period.Period{From: end - int64(hours)*hour, To: end}
}

// newHistory returns the history of the n-th node. If lifetime is not 0, each workload has a rollout
// after that many seconds.
func newHistory(n int, during period.Period, lifetime int64) *history {
	h := &history{Period: during, node: nodeName(n), random: rand.New(rand.NewPCG(uint64(n), 2))}
	for i := range podCount {
		for revision, life := range h.lives(i/5, lifetime) {
			p := &pod{workload: fmt.Sprintf("service-%02d", i/5), revision: revision + 1, containers: []string{"app"}, life: life, size: 20 + i}
			p.Namespace = fmt.Sprintf("team-%02d", i/10)
			p.Name = fmt.Sprintf("%s-x%d%03d", p.replicaSet(), n, i)
			p.UID = fmt.Sprintf("3f2a9c1e-5b7d-%04d-%04d-%012d", n, revision, i)
			if i/5%4 == 0 {
				p.containers = append(p.containers, "proxy")
			}
			if p.workload == sizedWorkload {
				p.slots = map[int64]usage{}
			}
			// PromQL does not extrapolate a counter below 0, so the counters start higher.
			p.cpuTotals = slices.Repeat([]uint64{1e12}, len(p.containers))
			p.memory = make([]float64, h.hours())
			p.cpu = make([]float64, h.hours())
			h.pods = append(h.pods, p)
		}
	}
	return h
}

// lives returns the periods between the rollouts of a workload, which take place at full hours.
func (h *history) lives(workload int, lifetime int64) (all []period.Period) {
	from := h.started()
	for to := h.From + int64(1+workload)*hour; lifetime > 0 && to < h.To; to += lifetime {
		all = append(all, period.Period{From: from, To: to})
		from = to
	}
	return append(all, period.Period{From: from, To: math.MaxInt64})
}

func (p *pod) runs(at int64) bool { return p.life.From <= at && at < p.life.To }

func (p *pod) templateHash() string { return fmt.Sprintf("7d9c6b5f%02d", p.revision) }

func (p *pod) replicaSet() string { return p.workload + "-" + p.templateHash() }

func (h *history) hours() int { return int(h.To-h.From) / hour }

// last returns the last slot.
func (h *history) last() int64 { return h.To - slot }

// started returns the start time of the node and its first pods.
func (h *history) started() int64 { return h.From - day }

// retention is long enough that nothing expires during the test.
func (h *history) retention() time.Duration { return time.Duration(h.To-h.From+day) * time.Second }

// write creates an agent's data directory. It builds the files in memory, where syncs cost nothing.
func (h *history) write(ctx context.Context, dir string) error {
	fs := vfs.NewMem()
	log := slog.New(slog.DiscardHandler)
	r := ring.Open(ring.Config{
		Dir: dir, FS: fs, Node: h.node, Resolution: resolution, Retention: h.retention(), MaxDisk: maxDisk, DiskTimeout: patience,
	}, log, prometheus.NewRegistry())
	s := filestore.Open(filestore.Config{
		Dir: filepath.Join(dir, "series"), FS: fs, Node: h.node, Ring: r, Retention: h.retention(), Budget: maxSeriesDisk, Kind: filestore.KindSeries,
	}, log)
	if err := errors.Join(h.writeSamples(r), h.writeSeries(ctx, s), s.Close(), r.Close()); err != nil {
		return err
	}
	_, err := vfs.Clone(fs, vfs.Default, dir, dir)
	return err
}

func (h *history) writeSamples(r *ring.Ring) error {
	var nodeTotal uint64
	for at := h.From; at < h.To+margin; at += slot {
		groups := make([]model.PodSamples, 1, 1+podCount)
		groups[0].Samples = make([]model.Sample, 1)
		var total usage
		for _, p := range h.pods {
			if !p.runs(at) {
				continue
			}
			samples := make([]model.Sample, 1+len(p.containers))
			total.add(h.samplePod(samples, p, at))
			groups = append(groups, model.PodSamples{Pod: p.PodRef, Samples: samples})
		}
		nodeTotal += total.cpu * slot
		total.cpuTotal = nodeTotal
		setSample(&groups[0].Samples[0], h.started(), at, total)
		if err := r.Append(at, &model.Scrape{Groups: groups}); err != nil {
			return fmt.Errorf("write slot %d: %w", at, err)
		}
	}
	return nil
}

// A usage is in nanocores, nanoseconds and bytes.
type usage struct{ cpu, cpuTotal, memory uint64 }

func (u *usage) add(o usage) {
	u.cpu += o.cpu
	u.cpuTotal += o.cpuTotal
	u.memory += o.memory
}

// samplePod sets the samples of a pod and its containers, and returns the pod's usage.
// The values depend on the pod and the hour, and have random noise.
func (h *history) samplePod(samples []model.Sample, p *pod, at int64) (total usage) {
	n := (at - h.From) / hour
	level := uint64(p.size) + uint64(n%24+n/24)
	for j, name := range p.containers {
		cpu := level*2e5 + h.random.Uint64N(level*1e5)
		pages := level*256 + h.random.Uint64N(512)
		p.cpuTotals[j] += cpu * slot
		u := usage{cpu: cpu, cpuTotal: p.cpuTotals[j], memory: pages * 4096}
		samples[1+j].Name = name
		setSample(&samples[1+j], p.life.From, at, u)
		if j == 0 && p.slots != nil {
			p.slots[at] = u
		}
		total.add(u)
	}
	setSample(&samples[0], p.life.From, at, total)
	if at >= h.To {
		return total
	}

	p.memory[n] += float64(total.memory) / slotsPerHour
	if at%hour != 0 { // A rate begins at the first sample of its window.
		p.cpu[n] += float64(total.cpu) / 1e9 / (slotsPerHour - 1)
	}
	return total
}

func setSample(s *model.Sample, start, at int64, u usage) {
	s.Start = start
	s.Set(model.Measured, uint64(at))
	s.Set(model.CPU, u.cpu)
	s.Set(model.CPUTotal, u.cpuTotal)
	s.Set(model.WorkingSet, u.memory)
	s.Set(model.Usage, u.memory+8<<20)
	s.Set(model.RSS, u.memory-4<<20)
	if at/slot%4 == 0 && s.Name == "" { // Every fourth slot has the network of nodes and pods.
		s.Set(model.NetworkRx, u.cpuTotal/1000)
		s.Set(model.NetworkTx, u.cpuTotal/3000)
	}
}

// writeSeries stores the throttling and node_cpu_seconds_total.
// The two modes of a core add up to one second per second.
func (h *history) writeSeries(ctx context.Context, s *filestore.Store) error {
	var samples []labelled.Sample
	for core := range cores {
		for _, mode := range []string{"idle", "user"} {
			series := labels.FromStrings("__name__", "node_cpu_seconds_total", "cpu", fmt.Sprint(core), "mode", mode)
			samples = append(samples, labelled.Sample{Labels: series, V: day})
		}
	}
	for from := h.From; from < h.To+margin; from += model.BlockSeconds {
		var id filestore.ID
		id.Kind, id.Seq = filestore.KindSeries, uint64(from)
		id.From, id.To = from, from+model.BlockSeconds
		var b block.Builder
		for at := id.From; at < id.To; at += slot {
			for core := range slices.Chunk(samples, 2) {
				busy := float64(h.random.IntN(slot*100)) / 100
				core[0].V += slot - busy
				core[1].V += busy
				core[0].T, core[1].T = at*1000, at*1000
			}
			b.Add(&labelled.Batch{Source: labelled.Proc, Period: period.Period{From: at, To: at + slot}, Samples: samples}, h.From)
			if at%60 == 0 {
				b.Add(h.throttling(at), h.From)
			}
		}
		payload, err := b.Encode()
		if err != nil {
			return err
		}
		if err := s.Put(ctx, id, payload); err != nil {
			return fmt.Errorf("write the series from %d: %w", from, err)
		}
	}
	return nil
}

// throttledShare is the share of its scheduler periods in which the first container of each pod is throttled.
const throttledShare = 0.2

// throttling returns a reading of cAdvisor.
func (h *history) throttling(at int64) *labelled.Batch {
	batch := &labelled.Batch{Source: labelled.Cadvisor, Period: period.Period{From: at, To: at + 60}}
	for _, p := range h.pods {
		if !p.runs(at) {
			continue
		}
		add := func(metric string, value float64) {
			series := labels.FromStrings("__name__", metric, "node", h.node, "namespace", p.Namespace, "pod", p.Name, "container", p.containers[0])
			batch.Samples = append(batch.Samples, labelled.Sample{Labels: series, T: at * 1000, V: value})
		}
		periods := float64(10 * (at - h.started()))
		add("container_cpu_cfs_periods_total", periods)
		add("container_cpu_cfs_throttled_periods_total", math.Round(throttledShare*periods))
	}
	return batch
}
