package paging

import (
	"slices"
	"time"
)

// calmTime is how long something must not fail for its flapping to end.
const calmTime = 8 * time.Minute

// A failureLog holds the times at which something has begun to fail.
type failureLog struct {
	failing bool
	starts  []time.Duration
}

// hasFailedAgain reports whether a failure that is present has followed another within minutes.
func (l *failureLog) hasFailedAgain(now time.Duration) bool {
	return len(l.starts) > 1 && now-l.starts[len(l.starts)-2] < calmTime
}

// observeFlapping records a fault from the first of some failures until they have ended. It is overdue only after one more
// failure than the manual needs, because Rollcall may take two that are close for one.
func (o *observer) observeFlapping(l *failureLog, fails bool, id faultID) {
	if fails && !l.failing {
		l.starts = append(l.starts, o.Length)
	}
	l.failing = fails
	if len(l.starts) == 0 || o.Length-l.starts[len(l.starts)-1] >= calmTime {
		return
	}
	f := o.fault(id)
	recent := slices.DeleteFunc(slices.Clone(l.starts), func(at time.Duration) bool { return at < f.From })
	switch {
	case len(recent) > id.Kind.failures:
		f.setGrade(overdue)
	case len(l.starts) >= id.Kind.failures:
		f.setGrade(suspect)
	}
}
