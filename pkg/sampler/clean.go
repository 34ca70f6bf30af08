package sampler

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// staleAfter is the age at which a repeated measurement is dropped. The kubelet measures every 10
// to 30 s, so after two minutes it has stopped. At resolutions over 40 s, the limit is three slots.
// A measurement equally far in the future was made before the clock was set back.
const staleAfter = 120 * time.Second

// swapSlots is the number of slots for which the swap value of a full response is reused. It covers
// one failed request for the full form.
const swapSlots = 2 * fullEvery

// A cleaner corrects the kubelet's samples and removes those that do not belong to the slot. It
// holds each entity's previous sample.
type cleaner struct {
	cfg   Config
	light int // responses since the last full one; swapSlots before the first
	last  RateWindow
	runs  runs
}

// corrections counts the samples that a cleaner changed or removed.
type corrections struct {
	contradicted int // the CPU counter contradicts the rate
	stale        int // not measured in the slot
	fell         int // a counter fell without a restart
}

func newCleaner(cfg Config) cleaner {
	return cleaner{cfg: cfg, light: swapSlots, last: RateWindow{}, runs: runs{}}
}

// clean removes pods of other namespaces, and samples that are old or from the future. It
// corrects the values that the light form reports wrongly, start times that move and
// counters that fall without a restart, and CPU rates that the counter contradicts.
func (c *cleaner) clean(slot int64, form kubelet.Form, s *model.Scrape) (n corrections) {
	c.light++
	if form == kubelet.Full {
		c.light = 0
	}
	end, far := slot+int64(c.cfg.Resolution/time.Second), int64(max(staleAfter, 3*c.cfg.Resolution)/time.Second)
	current := func(at int64) bool { return at >= slot-far && at <= end+far }
	for i := range s.Groups {
		g := &s.Groups[i]
		if !c.wanted(g.Pod) {
			g.Samples = nil
			continue
		}
		dropUnmeasuredMemory(g)
		for j := range g.Samples {
			v := &g.Samples[j]
			run := c.runs.of(g.Pod, v)
			if form == kubelet.Light {
				c.correctLight(g.Pod, v)
			}
			if c.replaceOutOfOrder(g.Pod, v, end) {
				n.stale++
			} else if run.correct(v) {
				n.fell++
			}
		}
		g.Samples = slices.DeleteFunc(g.Samples, func(v model.Sample) bool {
			at, ok := v.Get(model.Measured)
			stale := ok && !current(int64(at))
			if stale {
				n.stale++
			}
			return stale
		})
		for j := range g.Samples {
			if c.last.See(g.Pod, &g.Samples[j]) {
				n.contradicted++
			}
		}
	}
	s.Groups = slices.DeleteFunc(s.Groups, func(g model.PodSamples) bool { return len(g.Samples) == 0 })
	s.Volumes = slices.DeleteFunc(s.Volumes, func(g model.PodSamples) bool { return !c.wanted(g.Pod) })
	maps.DeleteFunc(c.last, func(_ entity, v lastSample) bool { return !current(v.at) })
	c.runs.expire(current)
	return n
}

// dropUnmeasuredMemory removes the zeros that a Windows kubelet reports for memory that it does not
// measure. Its node has an RSS of 0, and its pods have sums of values that their containers lack.
func dropUnmeasuredMemory(g *model.PodSamples) {
	if len(g.Samples) == 0 || g.Samples[0].Name != "" {
		return
	}
	own, containers := &g.Samples[0], g.Samples[1:]
	if workingSet, _ := own.Get(model.WorkingSet); workingSet == 0 || g.Pod != (model.PodRef{}) && len(containers) == 0 {
		return
	}
	for _, m := range [...]model.Metric{model.RSS, model.Usage} {
		if value, _ := own.Get(m); value == 0 && !slices.ContainsFunc(containers, func(c model.Sample) bool { return c.Has(m) }) {
			own.Unset(m)
		}
	}
}

// lastMeasured returns the time of the newest measurement, in Unix seconds, or 0.
func lastMeasured(s *model.Scrape) (last int64) {
	for _, g := range s.Groups {
		for i := range g.Samples {
			at, _ := g.Samples[i].Get(model.Measured)
			last = max(last, int64(at))
		}
	}
	return last
}

// hasValues reports whether any sample has a value other than its time.
func hasValues(s *model.Scrape) bool {
	return slices.ContainsFunc(s.Groups, func(g model.PodSamples) bool {
		return slices.ContainsFunc(g.Samples, func(v model.Sample) bool { return v.Present()&^(1<<model.Measured) != 0 })
	})
}

// replaceOutOfOrder replaces v with the previous sample if v was measured before it, and reports
// whether it did. It keeps v if the previous sample lies in the future, because the clock was then
// set back.
func (c *cleaner) replaceOutOfOrder(pod model.PodRef, v *model.Sample, end int64) bool {
	_, at, ok := cpuCounter(v)
	if !ok {
		return false
	}
	last, known := c.last[entityOf(pod, v)]
	if !known || at >= last.at || last.at > end {
		return false
	}
	*v = last.Sample
	return true
}

// correctLight copies from the previous sample the values that only the full form reports
// correctly. In the light form, a node has the start time of the root cgroup, and with CRI-O a pod
// has that of its sandbox, if any. Each change of form would then start a new series. Swap is
// missing or 0 before Kubernetes 1.36.
func (c *cleaner) correctLight(pod model.PodRef, v *model.Sample) {
	last, known := c.last[entityOf(pod, v)]
	if known {
		v.Start = last.Start
	}
	v.Unset(model.Swap)
	if swap, ok := last.Get(model.Swap); ok && c.light < swapSlots {
		v.Set(model.Swap, swap)
	}
}

func (c *cleaner) wanted(pod model.PodRef) bool {
	return pod == (model.PodRef{}) || len(c.cfg.Namespaces) == 0 || slices.Contains(c.cfg.Namespaces, pod.Namespace)
}

// restore sets the previous samples after a restart of the agent.
func (c *cleaner) restore(groups []model.PodSamples) {
	for i := range groups {
		g := &groups[i]
		for j := range g.Samples {
			v := &g.Samples[j]
			if total, at, ok := cpuCounter(v); ok {
				c.last[entityOf(g.Pod, v)] = lastSample{*v, total, at}
			}
		}
	}
}
