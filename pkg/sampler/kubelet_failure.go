package sampler

import (
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// errNotYet is the reason for missing samples until the first attempt has ended.
var errNotYet = errors.New("the agent has just started, and has no sample yet")

// A lastResult holds the slot of the newest sample (Unix seconds, 0 if none) and the error of the last
// attempt (nil if it succeeded).
type lastResult struct {
	newest int64
	err    error
}

// KubeletFailure returns the slot of the newest sample, or 0 if there is none. If the samples from there
// up to the time to are missing, it also returns the reason. Times are Unix seconds.
func (s *Sampler) KubeletFailure(to int64) (newest int64, reason error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if model.SlotOf(time.Unix(to, 0), s.cfg.Resolution) <= s.lastResult.newest {
		return s.lastResult.newest, nil // any failure is later than to
	}
	return s.lastResult.newest, s.lastResult.err
}

// recordAttempt records the result of sampling a slot.
func (s *Sampler) recordAttempt(slot int64, failed error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastResult.err = failed
	if failed == nil {
		s.lastResult.newest = slot
	}
}
