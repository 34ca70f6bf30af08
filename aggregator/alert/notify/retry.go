package notify

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"
)

// A retry describes consecutive failures. The zero retry means none.
type retry struct {
	failures int
	last     time.Time
	// singledOut is when the message was first refused again although the receiver had accepted another, or zero.
	singledOut time.Time
	// rejectedSince is the first of the latest failures that were all errRejected, or zero.
	rejectedSince time.Time
	// deferred is set if the last failure was a [deferral].
	deferred bool
}

// add returns the retry after a further failure. accepted is when the receiver last accepted a message, in Unix seconds.
func (r retry) add(err error, at time.Time, accepted int64) retry {
	if r.singledOut.IsZero() && mayBeSelective(err) && r.othersPass(accepted) {
		r.singledOut = at
	}
	switch {
	case !errors.Is(err, errRejected):
		r.rejectedSince = time.Time{}
	case r.rejectedSince.IsZero():
		r.rejectedSince = at
	}
	r.deferred = errors.As(err, new(deferral))
	r.failures++
	r.last = at
	return r
}

// othersPass reports whether the receiver has accepted a message since the last failure.
func (r retry) othersPass(accepted int64) bool { return r.failures > 0 && accepted > r.last.Unix() }

// next returns the earliest time of the next attempt.
func (r retry) next() time.Time {
	if r.failures == 0 {
		return time.Time{}
	}
	return r.last.Add(backoff(r.failures))
}

// retries holds the failures of one receiver. The zero value means none.
type retries struct {
	// receiver describes the failures that concern all messages.
	receiver retry
	// messages has the failures of single messages, by their ID.
	messages map[string]retry
	// cause is the text of the last error.
	cause string
}

// withResult returns the retries after a batch.
func (r retries) withResult(res result) retries {
	next := retries{messages: map[string]retry{}, cause: r.cause}
	maps.Copy(next.messages, r.messages)
	for _, a := range res.attempts {
		if a.outcome == outcomeFailed {
			next.messages[a.message.ID] = r.messages[a.message.ID].add(a.err, res.at, res.acceptedBefore)
		}
	}
	if res.err != nil {
		next.cause = res.err.Error()
	}
	if res.unavailable {
		next.receiver = r.receiver.add(res.err, res.at, 0)
	}
	return next
}

// pruned returns the retries without those of messages that no longer wait.
func (r retries) pruned(waiting []*message) retries {
	next := retries{receiver: r.receiver, messages: map[string]retry{}, cause: r.cause}
	for _, m := range waiting {
		if refusals, ok := r.messages[m.ID]; ok {
			next.messages[m.ID] = refusals
		}
	}
	return next
}

// byGroup returns the retry of each group's first message, by the group's key. It skips a deferred message that
// has a successor.
func (r retries) byGroup(waiting []*message) map[string]retry {
	groups := map[string]retry{}
	for _, m := range slices.Backward(waiting) {
		_, hasLater := groups[m.Key]
		if hasLater && r.messages[m.ID].deferred { // It gives way to the next message.
			continue
		}
		groups[m.Key] = r.messages[m.ID]
	}
	return groups
}

// due returns the waiting messages that may be sent now. The groups that failed most recently come last, and
// groups take turns, so that no group can use up the batches.
func (r retries) due(waiting []*message, now time.Time) []*message {
	if now.Before(r.receiver.next()) {
		return nil
	}
	groups := r.byGroup(waiting)
	due := slices.DeleteFunc(slices.Clone(waiting), func(m *message) bool { return now.Before(groups[m.Key].next()) })
	turn, counts := map[*message]int{}, map[string]int{}
	for _, m := range due {
		turn[m] = counts[m.Key]
		counts[m.Key]++
	}
	slices.SortStableFunc(due, func(a, b *message) int {
		return cmp.Or(groups[a.Key].last.Compare(groups[b.Key].last), turn[a]-turn[b])
	})
	return due
}

// next returns when the first of some messages is due. There must be one.
func (r retries) next(waiting []*message) time.Time {
	groups := slices.Collect(maps.Values(r.byGroup(waiting)))
	first := slices.MinFunc(groups, func(a, b retry) int { return a.next().Compare(b.next()) })
	if first.next().Before(r.receiver.next()) {
		return r.receiver.next()
	}
	return first.next()
}

// longRejected reports whether the receiver has rejected a message for groupInterval.
func (r retry) longRejected(now time.Time) bool {
	return !r.rejectedSince.IsZero() && now.Sub(r.rejectedSince) >= groupInterval
}

// hopeless reports whether the receiver has refused a message for groupInterval while it accepted others. accepted is
// as in [retry.add].
func (r retry) hopeless(accepted int64, now time.Time) bool {
	return !r.singledOut.IsZero() && now.Sub(r.singledOut) >= groupInterval && r.othersPass(accepted)
}
