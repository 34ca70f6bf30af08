package peer

import (
	"math"
	"time"
)

// A Silence returns the slot of the newest sample, and the reason why the last slots up
// to to have no samples. why is nil if none are missing. (*sampler.Sampler).Silence has
// this type.
type Silence func(to int64) (newest int64, why error)

// Until calls s with to capped at the current time. A nil s reports no failure.
func (s Silence) Until(to int64) (newest int64, why error) {
	if s == nil {
		return math.MaxInt64, nil
	}
	return s(min(to, time.Now().Unix()))
}
