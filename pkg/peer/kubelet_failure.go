package peer

import (
	"math"
	"time"
)

// A KubeletFailure returns the slot of the newest sample, and the reason why later slots up to the time to
// have no samples. why is nil if none are missing. (*sampler.Sampler).KubeletFailure has this type.
type KubeletFailure func(to int64) (newest int64, why error)

// Until calls f with to capped at the current time. A nil f reports no failure.
func (f KubeletFailure) Until(to int64) (newest int64, why error) {
	if f == nil {
		return math.MaxInt64, nil
	}
	return f(min(to, time.Now().Unix()))
}
