package sampler

import (
	"context"
	"maps"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// networkLookback is how far back, in seconds, a starting agent searches the ring for the node's
// counters. Only the full form has network counters, and it is requested minutes apart while it
// fails.
const networkLookback = 3600

// accumulates reports whether m is a counter of usage. The time of a measurement falls when
// the clock is set back.
func accumulates(m model.Metric) bool { return m.Counter() && m != model.Measured }

// A counter keeps one of the kubelet's counters from falling. PromQL takes any fall for a
// reset, and counts the whole next value as an increase. A kubelet's counter falls for good
// if it is a sum and one of its parts is gone, and for a moment if a part cannot be read.
type counter struct {
	raw      uint64 // as the kubelet last reported it
	offset   uint64 // added to raw
	previous uint64 // the offset before the last fall
}

// A step is how a counter changed from one measurement to the next.
type step int

const (
	grew      step = iota // or stayed the same
	fell                  // the increase since the last measurement is lost
	recovered             // the kubelet's value jumped back after a fall
)

func (c *counter) value() uint64 { return c.raw + c.offset }

// advance moves c to the kubelet's next value, with the smallest offset that keeps c from
// falling.
func (c *counter) advance(raw uint64) step {
	last := c.value()
	c.raw = raw
	for _, offset := range [...]uint64{0, c.previous} {
		if offset < c.offset && raw+offset >= last {
			c.offset, c.previous = offset, 0
			return recovered
		}
	}
	switch {
	case raw == 0 && c.value() == last && last > 0: // still unreadable
		return fell
	case c.value() >= last:
		return grew
	}
	c.offset, c.previous = last-raw, c.offset
	return fell
}

// A run is a node, a pod or a container between two restarts.
type run struct {
	start, measured int64 // Unix seconds
	cpuStep         step  // of the last measurement, which the kubelet may repeat
	counters        map[model.Metric]counter
}

// continuesWith reports whether s belongs to this run. A changed start time alone is no
// restart: cAdvisor reads it from the modification time of a cgroup's file, and some
// runtimes give a node or a pod that of its newest cgroup.
func (r *run) continuesWith(s *model.Sample) bool {
	total, at, ok := cpuCounter(s)
	before := r.counters[model.CPUTotal].raw
	counting := ok && total >= before
	switch {
	case s.Name == "":
		return s.Start <= r.measured || counting
	case s.Start == r.start:
		return true
	case r.start == 0 || !counting || at < r.measured:
		return false
	case s.Start != 0 && s.Start < r.start: // a predecessor that the kubelet still reports
		return false
	}
	// A new container starts after the last measurement of its predecessor. Its counter
	// neither matches the predecessor's to the nanosecond, nor passes a large one at once.
	age := uint64(max(at-s.Start, 1))
	return s.Start < r.measured-1 || total == before && total > 0 || before/age > maxStartRate
}

// A runKey identifies a node, a pod or a container across restarts.
type runKey struct {
	pod  model.PodRef
	name string
}

// runs holds the current run of the node and of each pod and container.
type runs map[runKey]*run

// of returns the run that s belongs to, which is new after a restart. It restores the start
// time of a container that did not restart.
func (rs runs) of(pod model.PodRef, s *model.Sample) *run {
	key := runKey{pod, s.Name}
	r, ok := rs[key]
	if !ok || !r.continuesWith(s) {
		r = &run{start: s.Start, counters: map[model.Metric]counter{}}
		rs[key] = r
	}
	if s.Name != "" {
		s.Start = r.start
	}
	return r
}

// correct replaces the counters of s with values that do not fall. It removes the CPU values
// that a fall makes wrong, and reports whether a counter fell.
func (r *run) correct(s *model.Sample) (anyFell bool) {
	if at, ok := s.Get(model.Measured); ok && int64(at) != r.measured {
		r.measured, r.cpuStep = int64(at), grew
	}
	for m := range model.NumMetrics {
		raw, ok := s.Get(m)
		if !ok || !accumulates(m) {
			continue
		}
		c := r.counters[m]
		change := c.advance(raw)
		r.counters[m] = c
		s.Set(m, c.value())
		anyFell = anyFell || change == fell
		if m == model.CPUTotal && change != grew {
			r.cpuStep = change
		}
	}
	// After a fall, the unchanged counter and a rate of 0 would report an idle entity. After
	// a recovery, the kubelet's rate includes the jump.
	if r.cpuStep == fell {
		s.Unset(model.CPUTotal)
	}
	if cpu, _ := s.Get(model.CPU); r.cpuStep == recovered || r.cpuStep == fell && cpu == 0 {
		s.Unset(model.CPU)
	}
	return anyFell
}

// expire removes the runs of pods and containers whose last measurement is not current.
func (rs runs) expire(current func(at int64) bool) {
	maps.DeleteFunc(rs, func(key runKey, r *run) bool { return key != runKey{} && !current(r.measured) })
}

// recall restores the runs from the ring, whose last slot is to.
func (rs runs) recall(ctx context.Context, h History, to int64) error {
	var d chunk.Decoder
	for _, q := range []model.Query{
		{From: to - networkLookback, To: to, Metrics: model.AllMetrics},
		{From: to - int64(staleAfter/time.Second), To: to, Metrics: model.AllMetrics, Pods: true},
	} {
		for b, err := range h.Chunks(ctx, q) {
			if err != nil {
				return err
			}
			c, err := chunk.Parse(b)
			if err != nil {
				return err
			}
			for d.Reset(c); d.Next(); {
				rs.restore(c.Pod, d.Row().Sample)
			}
			if err := d.Err(); err != nil {
				return err
			}
		}
	}
	return nil
}

// restore continues from a stored sample. Offsets are not stored, so the next sample of a
// counter that has one counts as another fall.
func (rs runs) restore(pod model.PodRef, s model.Sample) {
	r := rs.of(pod, &s)
	if at, ok := s.Get(model.Measured); ok {
		r.measured = int64(at)
	}
	for m := range model.NumMetrics {
		if value, ok := s.Get(m); ok && accumulates(m) {
			r.counters[m] = counter{raw: value}
		}
	}
}
