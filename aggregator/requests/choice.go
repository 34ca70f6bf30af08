package requests

import (
	"cmp"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// notableShare is the share of a workload's requests from which a difference in their errors matters.
const notableShare = 0.001

// A choice has the reading from which each figure of a workload is taken. Readings may count the same requests, so their counts
// are never added up.
type choice struct {
	rate, errors, latency reading
}

// choose returns the choice among some readings, of which there must be one. It sorts them.
func choose(readings []reading) choice {
	var busiest float64
	for _, r := range readings {
		busiest = max(busiest, r.perSecond())
	}
	slices.SortStableFunc(readings, func(a, b reading) int { return cmp.Compare(b.merit(busiest), a.merit(busiest)) })

	first := readings[0]
	c := choice{rate: first, errors: first, latency: first}
	for _, r := range readings[1:] {
		// A lesser metric of the pods, as of a port for administrators, describes other requests.
		isAlike := r.isBusy(busiest) || r.feed.isOfCallers()
		hasOnlyStatus := isAlike && r.hasStatus && !c.errors.hasStatus
		isNotable := r.failuresPerSecond() >= notableShare*busiest || (r.failed >= minFailures && r.errorRatio() >= defaultThreshold)
		if hasOnlyStatus || (isNotable && r.failsMoreThan(c.errors)) {
			c.errors = r
		}
		if isAlike && r.latencyDetail() > c.latency.latencyDetail() {
			c.latency = r
		}
	}
	if c.errors.perSecond() > c.rate.perSecond() { // It also has the requests that have reached no pod.
		c.rate = c.errors
	}
	return c
}

func (r reading) isBusy(busiest float64) bool { return r.perSecond() >= busiest/2 }

// merit is highest for the reading that has most of the requests, and then the most detail.
func (r reading) merit(busiest float64) (points int) {
	for _, has := range []bool{r.isBusy(busiest), !r.feed.isOfCallers(), r.hasStatus, r.timed > 0} {
		points *= 2
		if has {
			points++
		}
	}
	return points
}

// failsMoreThan reports whether a reading has errors that another has missed. Two readings of the same errors differ a little,
// because they are scraped at different times.
func (r reading) failsMoreThan(other reading) bool {
	const minFactor, minMissed = 1.2, 3
	seen := other.failuresPerSecond() * float64(r.during.seconds())
	return r.failed >= max(minFactor*seen, seen+minMissed, seen+notableShare*r.requests)
}

// latencyDetail is 2 for a reading with a quantile, 1 for a reading with only a mean, and otherwise 0.
func (r reading) latencyDetail() int {
	if p95, _ := r.p95(); !math.IsNaN(p95) {
		return 2
	}
	if !math.IsNaN(r.mean()) {
		return 1
	}
	return 0
}

// traffic returns the figures in their API type.
func (c choice) traffic() *apiv1.Traffic {
	t := c.rate.traffic(c.rate.feed, c.rate.during)
	errors := c.errors.traffic(c.errors.feed, c.errors.during)
	t.ErrorRatio = errors.ErrorRatio
	t.ErrorsSource = errors.ErrorsSource
	latency := c.latency.traffic(c.latency.feed, c.latency.during)
	t.Mean = latency.Mean
	t.P95 = latency.P95
	t.P95Bound = latency.P95Bound
	t.LatencySource = latency.LatencySource
	return t
}

// judged returns the feeds by which a rollout is judged.
func (c choice) judged() []feed {
	if c.latency.counts == c.errors.counts {
		return []feed{c.errors.feed}
	}
	return []feed{c.errors.feed, c.latency.feed}
}
