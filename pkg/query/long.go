package query

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// LongTimeout is the shortest default timeout of a long query, and the longest timeout that a request may
// set. A full node takes seconds to read two weeks, and runs one long operation at a time.
const LongTimeout = 2 * time.Minute

// SettledAfter is the age at which samples are final, so that results may be cached. A kubelet's response
// may arrive several slots late, and the points of rare metrics are extrapolated until then.
const SettledAfter = 2 * time.Minute

// IsLong reports whether the elapsed part of a period exceeds [wire.LongSeconds].
func IsLong(p period.Period) bool { return Elapsed(p) > wire.LongSeconds }

// IsLongRetention reports whether agents with a retention may have the history for a long query.
func IsLongRetention(retention time.Duration) bool { return retention > wire.LongSeconds*time.Second }

// Elapsed returns the seconds of a period that lie between 1970 and now.
func Elapsed(p period.Period) int64 {
	return period.Of(p).Within(period.Period{To: time.Now().Unix()}).Seconds()
}
