package problems

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// LeakLimit returns the memory limit of a running container, in bytes, or 0 if it has none of its own.
func (f *Facts) LeakLimit(pod Name, container string) float64 {
	o := f.Pods[pod]
	if o == nil || !f.active(o) || statusOf(o, container).Running == 0 {
		return 0
	}
	return specOf(o, container).Limits.Of("memory")
}

// leaks finds the containers whose memory will soon reach their limit.
func leaks(f *Facts) (all []Problem) {
	for _, c := range f.Growing {
		pod := Name{c.Namespace, c.Pod}
		limit := f.LeakLimit(pod, c.Name)
		if limit == 0 || uint64(limit) != c.Limit || !c.Urgent(f.Now) {
			continue
		}
		o := f.Pods[pod]
		if statusOf(o, c.Name).Running > c.Since { // The growth is that of an earlier run.
			continue
		}
		p := aboutPod(pod, o, c.Name, MemoryLeak, Warning)
		p.Since, p.FullAt, p.weight = c.Since, c.FullAt, -float64(c.FullAt)
		p.Detail = fmt.Sprintf("The memory of container %s grows by %s an hour, and reaches its limit of %s %s.",
			c.Name, obs.Bytes(int64(c.PerHour)), obs.Bytes(int64(limit)), inAbout(c.FullAt-f.Now))
		all = append(all, p)
	}
	return all
}

// inAbout returns a phrase such as "in about 2 h 10 min".
func inAbout(seconds int64) string {
	left := (time.Duration(seconds) * time.Second).Round(10 * time.Minute)
	if left <= 0 {
		return "within minutes"
	}
	return "in about " + obs.Span(left)
}
