package changelog

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// minLinger is the lowest [Config.Linger]. In this time, history reaches the holders of the node's copies.
	// It also exceeds [copies.Writeback] by the time in which the roster notices a power loss, after which the history stays.
	minLinger = 2 * time.Minute
	// offAge is how long history is kept if recording is off. It covers a range of five minutes
	// and PromQL's lookback.
	offAge = 10 * time.Minute
	// unknownAge is how much history is kept and delivered while the retention is unknown. A new aggregator would otherwise
	// drop what it has just received from another.
	unknownAge = 31 * DefaultRetention
	// sweepInterval is the time between two searches for expired history.
	sweepInterval = 10 * time.Second
)

// Run drops expired history until ctx ends. The function retention returns the age limit, or 0 while that
// is unknown.
func (r *Recorder) Run(ctx context.Context, retention func() time.Duration) {
	for sleep.UntilTick(ctx, sweepInterval) {
		age := offAge
		if !r.cfg.Off {
			age = cmp.Or(retention(), unknownAge)
		}
		r.sweep(time.Now().Unix(), int64(age.Seconds()))
	}
}

func (r *Recorder) sweep(now, age int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.quotas.expire(now)
	r.expired = now - age
	r.budget = r.cfg.budgetFor(age)
	kept := period.Period{From: r.expired, To: math.MaxInt64}
	for _, w := range r.kinds {
		w.log.restored = w.log.restored.Within(kept)
		w.evictedEarlier = w.evictedEarlier.Within(kept)
		before := r.expired
		if r.cfg.Off && w.kind == state.KindAlert { // ALERTS does not depend on --record-states.
			before = now - int64(DefaultRetention.Seconds())
		}
		if r.trim(w.log, before) {
			w.log.tight = false
		}
	}
	r.names = slices.DeleteFunc(r.names, func(node string) bool {
		l := r.nodes[node]
		r.trim(l, l.delivery.release(now-int64(r.cfg.Linger.Seconds())))
		r.evict(l, now-age)
		l.tight = l.tight && l.floor == l.evictedUntil
		l.restored = l.restored.Within(kept)
		// An empty log still records the time for which memory is incomplete. The floor of an earlier aggregator
		// is the start of the restored time.
		empty := !l.restoring && len(l.entries) == 0 && len(l.events) == 0
		gone := empty && l.floor < now-max(age, int64(DefaultRetention.Seconds())) && l.restored.Bounds().From <= r.expired
		if gone {
			r.forgotten = max(r.forgotten, l.floor)
			delete(r.nodes, node)
		}
		return gone
	})
}

// DefaultRetention is the agents' default retention.
const DefaultRetention = 24 * time.Hour

// trim drops the history that ended before a time, and reports whether there was any.
func (r *Recorder) trim(l *log, before int64) bool {
	if l.oldest == 0 || l.oldest >= before {
		return false
	}
	size := l.bytes
	l.oldest = 0
	l.entries = compact(slices.DeleteFunc(l.entries, func(e *entry) bool {
		first := 0
		for first+1 < len(e.Versions) && e.Versions[first+1].At < before {
			first++
		}
		if first+1 < len(e.Versions) {
			l.expires(e.Versions[first+1].At)
		}
		if first == 0 {
			return false
		}
		// A reader of the second of a change also needs the version before it.
		l.floor = max(l.floor, e.Versions[first].At+1)
		r.charge(l, -historySize(&state.History{Ref: e.Ref, Versions: e.Versions[:first+1]}))
		e.Versions = slices.Clone(e.Versions[first:])
		if e.Versions[0].Object != nil {
			r.index(e)
			return false
		}
		r.forget(e)
		return true
	}))
	l.events = compact(slices.DeleteFunc(l.events, func(e event) bool {
		if e.Last >= before {
			l.expires(e.Last)
			return false
		}
		l.floor = max(l.floor, e.Last+1)
		r.charge(l, -eventSize(&e.Event))
		return true
	}))
	return l.bytes < size
}

// compact releases the memory of a slice that has shrunk.
func compact[T any](s []T) []T {
	if cap(s) > 2*len(s) {
		return append([]T(nil), s...)
	}
	return s
}

// evict is like trim, for history that the agent may lack.
func (r *Recorder) evict(l *log, before int64) bool {
	dropped := r.trim(l, before)
	if dropped && l.floor >= l.delivery.confirmed.until { // A partial update would hide the loss.
		l.delivery.reset()
	}
	return dropped
}
