package problems

import "fmt"

const (
	// ThrottlingWindow is the time over which throttling is measured, in seconds.
	ThrottlingWindow = 300
	// ThrottledShare is the share of throttled periods above which throttling is a problem. The alert
	// CPUThrottlingHigh of kubernetes-mixin has the same.
	ThrottledShare = 0.25
	// FewThrottled is the number of throttled periods below which their share does not matter. Periods
	// are counted only while a container has work, so a short burst of an idle one has a high share.
	FewThrottled = 100
)

// A Throttling counts the scheduler periods of a container with a CPU limit: those in which it had
// work, and those of them in which it reached the limit.
type Throttling struct {
	Pod                Name
	Container          string
	Periods, Throttled float64
}

// Share returns the share of the periods that were throttled.
func (t *Throttling) Share() float64 {
	if t.Periods <= 0 {
		return 0
	}
	return min(1, t.Throttled/t.Periods)
}

// Exceeds reports whether more than a share of the periods were throttled, and enough to matter.
func (t *Throttling) Exceeds(share float64) bool {
	return t.Throttled >= FewThrottled && t.Share() > share
}

// A ThrottledContainer has the share of a container's periods that were throttled.
type ThrottledContainer struct {
	Pod       Name
	Container string
	Share     float64
	// Held is set if the last check lacked the container's periods. Share is then from an earlier check.
	Held bool
}

// throttled finds the containers that their CPU limit slows down.
func throttled(f *Facts) (all []Problem) {
	for _, t := range f.Throttled {
		o := f.Pods[t.Pod]
		if o == nil || !f.active(o) || t.Share <= ThrottledShare {
			continue
		}
		limit := limitOf(o, t.Container, "cpu")
		if limit == 0 { // The counts are those of an earlier pod of this name.
			continue
		}
		p := aboutPod(t.Pod, o, t.Container, Throttled, Warning)
		p.weight = min(1, t.Share)
		p.Detail = fmt.Sprintf("Container %s was throttled in %s of its CPU periods in the last %d minutes: raise or remove its CPU limit of %s.",
			t.Container, percent(p.weight), ThrottlingWindow/60, millicores(limit))
		if t.Held {
			p.hold()
		}
		all = append(all, p)
	}
	return all
}

func millicores(cores float64) string { return fmt.Sprintf("%.0fm", 1000*cores) }
