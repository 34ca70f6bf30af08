package problems

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// shortestLeak is the shortest run whose OOM kill suggests a leak, in seconds. An earlier kill suggests a costly start.
const shortestLeak = 1800

// A Leak is a container whose memory grows steadily.
type Leak struct {
	growth.Container
	// Held is set if the last check lacked the container's memory. The growth is then from an earlier check.
	Held bool
}

// leakLimit returns the memory limit of a running container, in bytes, or 0 if it has none of its own.
func (f *Facts) leakLimit(pod Name, container string) float64 {
	o := f.Pods[pod]
	if o == nil || !f.active(o) || statusOf(o, container).Running == 0 {
		return 0
	}
	return specOf(o, container).Limits.Of("memory")
}

// LimitsAtRisk returns a function for the memory limit of a running container, in bytes. That function returns 0 unless growth
// would be a problem for the container.
//
// Steady growth is not enough. A healthy JVM touches new pages of its heap at a constant rate, often for hours, and
// stops without slowing down first. So the container must have hit its limit before, or be near it.
func (f *Facts) LimitsAtRisk() func(pod Name, container string) float64 {
	type place struct {
		pod       Name
		container string
	}
	near := map[place]bool{}
	for i := range f.Memory {
		if m := &f.Memory[i]; f.IsNearLimit(m) {
			near[place{m.Pod, m.Container}] = true
		}
	}
	outgrown := sync.OnceValue(f.outgrownLimits)
	return func(pod Name, container string) float64 {
		limit := f.leakLimit(pod, container)
		if limit == 0 || near[place{pod, container}] {
			return limit
		}
		if outgrown()[programOf(pod, f.Pods[pod], container)] < limit {
			return 0
		}
		return limit
	}
}

// leaks finds the containers whose memory will soon reach their limit; see [Facts.LimitsAtRisk].
func leaks(f *Facts) (all []Problem) {
	if len(f.Growing) == 0 {
		return nil
	}
	limitAtRisk := f.LimitsAtRisk()
	for _, c := range f.Growing {
		pod := Name{c.Namespace, c.Pod}
		limit := limitAtRisk(pod, c.Name)
		if limit == 0 || uint64(limit) != c.Limit || !c.Urgent(f.Now) {
			continue
		}
		o := f.Pods[pod]
		if statusOf(o, c.Name).Running > c.Since { // The growth belongs to an earlier run.
			continue
		}
		p := aboutPod(pod, o, c.Name, MemoryLeak, Warning)
		p.Since, p.FullAt, p.weight = c.Since, c.FullAt, -float64(c.FullAt)
		p.Detail = fmt.Sprintf("The memory of container %s grows by %s an hour, and reaches its limit of %s %s.",
			c.Name, obs.Bytes(int64(c.PerHour)), obs.Bytes(int64(limit)), inAbout(c.FullAt-f.Now))
		if c.Held {
			p.hold()
		}
		all = append(all, p)
	}
	return all
}

// A program is a container in the pods of a workload that have the same image.
type program struct {
	subject
	image string
}

func programOf(pod Name, o *state.Object, container string) program {
	return program{subject{pod.Namespace, o.Workload(pod.Name), container}, specOf(o, container).Image}
}

// outgrownLimits returns the highest memory limit of the current containers whose last run ended in a late OOM kill, in bytes.
func (f *Facts) outgrownLimits() map[program]float64 {
	limits := map[program]float64{}
	for pod, o := range f.Pods {
		for i := range o.Pod.Containers {
			c := &o.Pod.Containers[i]
			last := cmp.Or(c.Terminated, c.Last)
			wasKilledLate := last != nil && last.Reason == state.OOMKilled && length(last) >= shortestLeak
			if wasKilledLate {
				key := programOf(pod, o, c.Name)
				limits[key] = max(limits[key], specOf(o, c.Name).Limits.Of("memory"))
			}
		}
	}
	return limits
}

// inAbout returns a phrase such as "in about 2 h 10 min".
func inAbout(seconds int64) string {
	left := (time.Duration(seconds) * time.Second).Round(10 * time.Minute)
	if left <= 0 {
		return "within minutes"
	}
	return "in about " + obs.Span(left)
}
