package notify

import (
	"context"
	"errors"
	"slices"
	"time"
)

// maxRefusals is the number of refused messages that ends a batch.
const maxRefusals = 10

// A batch is the messages that are due for a claimed receiver.
type batch struct {
	receiver *receiver
	messages []*message
	// allowed is the number of messages that the receiver's rate leaves.
	allowed int
	// retries has the earlier failures of messages. It is never modified.
	retries retries
	// accepted is when the receiver last accepted a message, in Unix seconds.
	accepted int64
}

// An outcome is what became of a message. Only a failed one is tried again.
type outcome string

const (
	outcomeSent    outcome = "sent"
	outcomeFailed  outcome = "failed"
	outcomeDropped outcome = "dropped"
)

// An attempt is the transmission of one message, alone or in a digest.
type attempt struct {
	message *message
	outcome outcome
	// err is also set if an e-mail was sent to only some of its recipients.
	err error
}

// A result is the outcome of a batch.
type result struct {
	receiver *receiver
	// at is the end of the batch, and acceptedBefore is [batch.accepted].
	at             time.Time
	acceptedBefore int64
	attempts       []attempt
	// accepted counts the requests that succeeded.
	accepted int
	// unavailable is set if the receiver needs a pause before any further message.
	unavailable bool
	// err is the last failure.
	err error
}

// deliver sends the messages of b in order, for about sendTimeout. A refused message delays only the later ones
// of its group.
func (d *direct) deliver(ctx context.Context, stop <-chan struct{}, b batch) result {
	res := result{receiver: b.receiver, acceptedBefore: b.accepted}
	rest, start, refusals := slices.Clone(b.messages), time.Now(), 0
	blocked := b.retries.byGroup(b.messages)
	for len(rest) > 0 && res.accepted < b.allowed && !res.unavailable && time.Since(start) < sendTimeout && !isClosed(stop) {
		m, parts := rest[0], rest[:1]
		if b.receiver.readByPeople() && res.accepted == b.allowed-1 {
			parts = b.digestParts(rest)
		}
		if len(parts) > 1 {
			m = &message{digest: parts}
		}
		rest = rest[len(parts):]

		err := b.receiver.send(ctx, d.dial, m)
		later := slices.DeleteFunc(slices.Clone(rest), func(other *message) bool { return other.Key != m.Key })
		deferred, isDeferred := errors.AsType[deferral](err)
		if len(deferred.reached) > 0 {
			res.accepted++
		}
		fate := outcomeFailed
		switch {
		case err == nil, errors.Is(err, errSomeRecipients):
			fate = outcomeSent
			res.accepted++
			delete(blocked, m.Key)
		case isDeferred && len(later) > 0:
			// One recipient must not delay the group's next message for the others.
			fate = outcomeSent
		case b.givesUp(m, err, blocked[m.Key], later):
			fate = outcomeDropped
			d.log.Warn("dropped a message that its receiver refuses", "receiver", b.receiver.name, "title", m.title(), "error", err)
		case isRefusal(err), isDeferred:
			rest = slices.DeleteFunc(rest, func(other *message) bool { return other.Key == m.Key })
			refusals++
		default:
			res.unavailable = true
		}
		for _, part := range parts {
			res.attempts = append(res.attempts, attempt{part, fate, err})
		}
		d.outcomes.WithLabelValues(string(b.receiver.kind), string(fate)).Inc()
		if err != nil {
			res.err = err
		}
		if refusals == maxRefusals {
			// New messages come first, so the backoff begins only once each has been tried.
			res.unavailable = res.accepted == 0 && b.retries.messages[m.ID].failures > 0
			break
		}
	}
	res.at = time.Now()
	return res
}

// digestParts returns the first messages of rest, which form a digest. A message that has failed does not join those that
// precede it, because its title could make them all fail.
func (b *batch) digestParts(rest []*message) []*message {
	// After an outage, the first message of every group has failed. Only a rejection then counts.
	leadFailed := b.retries.byGroup(b.messages)[rest[0].Key].failures > 0
	firstFailed := slices.IndexFunc(rest, func(m *message) bool {
		r := b.retries.messages[m.ID]
		return !r.rejectedSince.IsZero() || r.failures > 0 && !leadFailed
	})
	if firstFailed > 0 {
		return rest[:firstFailed]
	}
	return rest
}

// givesUp reports whether a message is dropped after an error. group has the refusals that have blocked its group, so
// that the delays of several refused messages do not add up. A digest is never dropped, because the refusal may
// concern only one of its parts. later has the group's further messages.
func (b *batch) givesUp(m *message, err error, group retry, later []*message) bool {
	if m.digest != nil || !mayBeSelective(err) {
		return false
	}
	now := time.Now()
	rejected := errors.Is(err, errRejected)
	if len(later) == 0 {
		// The message blocks nothing, and has the last state of its group.
		return rejected && b.retries.messages[m.ID].hopeless(b.accepted, now)
	}
	if group.hopeless(b.accepted, now) {
		return true
	}
	// The receiver may reject all messages. Nothing repeats an end, so it gives way only to firing alerts.
	expendable := m.reportsFiring() || slices.ContainsFunc(later, (*message).reportsFiring)
	return rejected && expendable && group.longRejected(now)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
