package memory

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// slot, hour and day are in seconds.
	slot, hour, day = 15, 3600, 86400
	slotsPerHour    = hour / slot
	resolution      = slot * time.Second
	// podCount is the default limit of a kubelet.
	podCount = 110
	// cores is the node's number of CPUs. Each has two labelled series.
	cores = 8
	// maxDisk and maxSeriesDisk leave room for 30 days, in bytes.
	maxDisk, maxSeriesDisk = 4 << 30, 128 << 20
)

// A history is the past of a node whose pods run throughout. It consists of whole hours.
type history struct {
	period.Period
	// pods is sorted by namespace and name.
	pods   []*pod
	random *rand.Rand
}

// A pod records the true usage of its containers while the history is written.
type pod struct {
	model.PodRef
	workload   string
	containers []string
	// cpuTotals has the counter of each container, in nanoseconds.
	cpuTotals []uint64
	// memory and cpu have the mean of each hour, in bytes and cores.
	memory, cpu []float64
}

// newHistory returns a history that ends at least a minute ago, so that no query reads the agent's own samples.
func newHistory(days int) *history {
	end := model.SlotOf(time.Now().Add(-time.Minute), time.Hour)
	h := &history{Period: period.Period{From: end - int64(days)*day, To: end}, random: rand.New(rand.NewPCG(1, 2))}
	for i := range podCount {
		p := &pod{workload: fmt.Sprintf("service-%02d", i/5), containers: []string{"app"}}
		p.Namespace = fmt.Sprintf("team-%02d", i/10)
		p.Name = fmt.Sprintf("%s-7d9c6b5f48-x%04d", p.workload, i)
		p.UID = fmt.Sprintf("3f2a9c1e-5b7d-4e8a-9c60-%012d", i)
		if i/5%4 == 0 {
			p.containers = append(p.containers, "proxy")
		}
		// PromQL does not extrapolate a counter below 0, so the counters start higher.
		p.cpuTotals = slices.Repeat([]uint64{1e12}, len(p.containers))
		p.memory = make([]float64, h.hours())
		p.cpu = make([]float64, h.hours())
		h.pods = append(h.pods, p)
	}
	return h
}

func (h *history) hours() int { return int(h.To-h.From) / hour }

// last returns the last slot.
func (h *history) last() int64 { return h.To - slot }

// started returns the start time of the node and all its pods.
func (h *history) started() int64 { return h.From - day }

// retention is long enough that nothing expires during the test.
func (h *history) retention() time.Duration { return time.Duration(h.To-h.From+day) * time.Second }

// write creates an agent's data directory. It builds the files in memory, where syncs cost nothing.
func (h *history) write(ctx context.Context, dir string) error {
	fs := vfs.NewMem()
	log := slog.New(slog.DiscardHandler)
	r := ring.Open(ring.Config{
		Dir: dir, FS: fs, Node: node, Resolution: resolution, Retention: h.retention(), MaxDisk: maxDisk, DiskTimeout: patience,
	}, log, prometheus.NewRegistry())
	s := filestore.Open(filestore.Config{
		Dir: filepath.Join(dir, "series"), FS: fs, Node: node, Ring: r, Retention: h.retention(), Budget: maxSeriesDisk, Kind: filestore.KindSeries,
	}, log)
	if err := errors.Join(h.writeSamples(r), h.writeSeries(ctx, s), s.Close(), r.Close()); err != nil {
		return err
	}
	_, err := vfs.Clone(fs, vfs.Default, dir, dir)
	return err
}

func (h *history) writeSamples(r *ring.Ring) error {
	for at := h.From; at < h.To; at += slot {
		groups := make([]model.PodSamples, 1, 1+podCount)
		groups[0].Samples = make([]model.Sample, 1)
		var total usage
		for i, p := range h.pods {
			samples := make([]model.Sample, 1+len(p.containers))
			total.add(h.samplePod(samples, i, at))
			groups = append(groups, model.PodSamples{Pod: p.PodRef, Samples: samples})
		}
		h.set(&groups[0].Samples[0], at, total)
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

// samplePod sets the samples of the i-th pod and its containers, and returns the pod's usage.
// The values depend on the pod and the hour, and have random noise.
func (h *history) samplePod(samples []model.Sample, i int, at int64) (total usage) {
	p := h.pods[i]
	n := (at - h.From) / hour
	level := uint64(20+i) + uint64(n%24+n/24)
	for j, name := range p.containers {
		cpu := level*2e5 + h.random.Uint64N(level*1e5)
		pages := level*256 + h.random.Uint64N(512)
		p.cpuTotals[j] += cpu * slot
		u := usage{cpu: cpu, cpuTotal: p.cpuTotals[j], memory: pages * 4096}
		samples[1+j].Name = name
		h.set(&samples[1+j], at, u)
		total.add(u)
	}
	h.set(&samples[0], at, total)

	p.memory[n] += float64(total.memory) / slotsPerHour
	if at%hour != 0 { // A rate begins at the first sample of its window.
		p.cpu[n] += float64(total.cpu) / 1e9 / (slotsPerHour - 1)
	}
	return total
}

func (h *history) set(s *model.Sample, at int64, u usage) {
	s.Start = h.started()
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

// writeSeries stores node_cpu_seconds_total. The two modes of a core add up to one second per second.
func (h *history) writeSeries(ctx context.Context, s *filestore.Store) error {
	var samples []labelled.Sample
	for core := range cores {
		for _, mode := range []string{"idle", "user"} {
			series := labels.FromStrings("__name__", "node_cpu_seconds_total", "cpu", fmt.Sprint(core), "mode", mode)
			samples = append(samples, labelled.Sample{Labels: series, V: day})
		}
	}
	for from := h.From; from < h.To; from += model.BlockSeconds {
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

// update returns the change log of an aggregator that has watched a period. Each pod belongs to a Deployment.
func (h *history) update(watched period.Period) state.Update {
	log := state.Log{Watched: period.Of(watched)}
	for _, p := range h.pods {
		object := &state.Object{
			Created: h.started(),
			Labels:  state.Labels{{"app", p.workload}, {"pod-template-hash", "7d9c6b5f48"}},
			Owners:  []state.Owner{{Kind: state.KindReplicaSet, Name: p.workload + "-7d9c6b5f48"}, {Kind: state.KindDeployment, Name: p.workload}},
			Pod:     &state.Pod{Node: node, Spec: &state.PodSpec{}, Phase: "Running", Started: h.started()},
		}
		for _, name := range p.containers {
			image := "registry.example.com/" + name + ":1"
			object.Pod.Spec.Containers = append(object.Pod.Spec.Containers, state.Container{Name: name, Image: image})
			object.Pod.Containers = append(object.Pod.Containers, state.ContainerStatus{Name: name, Image: image, Ready: true, Running: h.started()})
		}
		log.Histories = append(log.Histories, state.History{
			Ref:      state.Ref{Kind: state.KindPod, Namespace: p.Namespace, Name: p.Name, UID: p.UID},
			Versions: []state.Version{{Serial: 1, At: h.From, Object: object}},
		})
	}
	return state.Update{Log: log}
}
