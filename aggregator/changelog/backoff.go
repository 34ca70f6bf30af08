package changelog

import (
	"maps"
	"time"
)

// A backoff is the last failure of an operation, and the wait after it.
type backoff struct {
	at   time.Time
	wait time.Duration
}

// backoffs holds the operations that have failed recently.
type backoffs[K comparable] map[K]backoff

// add records a failure. The wait doubles from shortest to longest.
func (all backoffs[K]) add(key K, shortest, longest time.Duration) {
	all[key] = backoff{time.Now(), min(max(2*all[key].wait, shortest), longest)}
}

// waits reports whether it is too early for the next attempt.
func (all backoffs[K]) waits(key K) bool {
	b, failed := all[key]
	return failed && time.Since(b.at) < b.wait
}

// expire forgets the failures of at least some age.
func (all backoffs[K]) expire(age time.Duration) {
	maps.DeleteFunc(all, func(_ K, b backoff) bool { return time.Since(b.at) >= age })
}
