package running

import "slices"

// calmTime is how long something that flaps must not fail for that to end, in seconds. It exceeds the longest back-off of
// a container.
const calmTime = 480

// A flapCount counts the recent failures of something that recovers in between. Its times are in Unix seconds.
type flapCount struct {
	failures []int64
	// since is the first failure of the current flapping, or 0.
	since int64
}

func (f *flapCount) fail(now int64) { f.failures = append(f.failures, now) }

// update forgets the failures before a window, in seconds. Flapping begins once limit remain.
func (f *flapCount) update(now, window int64, limit int) {
	f.failures = slices.DeleteFunc(f.failures, func(at int64) bool { return now-at > window })
	switch {
	case f.isCalm(now):
		f.since = 0
	case f.since == 0 && len(f.failures) >= limit:
		f.since = f.failures[0]
	}
}

func (f *flapCount) isCalm(now int64) bool {
	return len(f.failures) == 0 || now-f.failures[len(f.failures)-1] >= calmTime
}
