package workload

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// peakRatio is the multiple of a recommended memory request above which a peak counts. The sawtooth of a garbage
// collector stays below it.
const peakRatio = 2

// harmfulPeak is the lowest that deserves a warning by itself, in bytes.
const harmfulPeak = 512 * mebibyte

const peakWarning = "A peak so far above the request can exhaust the node: find its cause, or raise the request."

// keepRoomForPeaks keeps the recommendation from lowering a memory request below a high peak, and adds notes about that.
// Memory cannot be throttled: a lower request packs the node tighter, and the next peak then evicts pods.
//
// The peaks of all images count, because a rare one may not have recurred since the last rollout.
func keepRoomForPeaks(w *apiv1.Workload) {
	for i := range w.Containers {
		c := &w.Containers[i]
		advice := &c.Recommended
		if advice.Requests.Memory == 0 || c.Max.Memory == nil {
			continue
		}
		hasHighPeak := *c.Max.Memory > peakRatio*advice.Requests.Memory
		if isLowered := advice.Requests.Memory < c.Requests.Memory; !isLowered {
			if hasHighPeak && *c.Max.Memory >= harmfulPeak {
				w.Notes = append(w.Notes, fmt.Sprintf("Container %s peaked at %s. %s", c.Name, obs.Bytes(int64(*c.Max.Memory)), peakWarning))
			}
			continue
		}
		if !hasHighPeak && *c.Max.Memory <= c.Requests.Memory {
			continue
		}
		advice.Requests.Memory = min(c.Requests.Memory, plus(*c.Max.Memory, 0, mebibyte))
		if advice.Limits.Memory > 0 {
			limitForPeak := plus(*c.Max.Memory, limitMargin, mebibyte)
			if c.Limits.Memory > 0 {
				limitForPeak = min(limitForPeak, c.Limits.Memory)
			}
			advice.Limits.Memory = max(advice.Limits.Memory, limitForPeak)
		}
		w.Notes = append(w.Notes, peakNote(c))
	}
}

func peakNote(c *apiv1.WorkloadContainer) string {
	outcome := "is not lowered"
	if c.Recommended.Requests.Memory < c.Requests.Memory {
		outcome = "is lowered only to that peak"
	}
	note := fmt.Sprintf("Container %s peaked at %s, so its memory request %s.", c.Name, obs.Bytes(int64(*c.Max.Memory)), outcome)
	if *c.Max.Memory > peakRatio*c.Requests.Memory {
		note += " " + peakWarning
	}
	return note
}
