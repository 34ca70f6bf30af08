package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"
)

const (
	// maxRequest is the size at which a message is sent, in bytes before compression: a slot of
	// a full node. The sender's memory grows by a multiple of it.
	maxRequest = 256 << 10
	// reducedFor is how long messages stay smaller after a response with status 413.
	reducedFor = time.Hour
)

// A sizeLimit is the size at which a message is sent, in bytes before compression.
type sizeLimit struct {
	usual, reduced int
	until          time.Time // the end of the reduction
}

func (l *sizeLimit) bytes() int {
	if time.Now().Before(l.until) {
		return l.reduced
	}
	return l.usual
}

// reduce records that the store rejected a message of that size.
func (l *sizeLimit) reduce(size int) {
	l.reduced, l.until = min(l.bytes(), size/2), time.Now().Add(reducedFor)
}

// A part is the samples of some groups in the slots from from to to.
type part struct {
	groups   []Group
	from, to int64
}

// split halves a part by groups or, if it has one group, by time. It returns nil for one slot of
// one group.
func (p part) split(slot int64) []part {
	if half := len(p.groups) / 2; half > 0 {
		return []part{{p.groups[:half], p.from, p.to}, {p.groups[half:], p.from, p.to}}
	}
	if middle := (p.from + p.to) / 2; p.to-p.from >= slot {
		return []part{{p.groups, p.from, middle}, {p.groups, middle + 1, p.to}}
	}
	return nil
}

// A batch is the result of sending the slots up to mark.To.
type batch struct {
	samples int   // that the store has responded to
	refused error // the first response that rejected samples
}

// send sends the unsent samples of the slots up to mark.To, and returns their number.
func (s *Sender) send(ctx context.Context) (samples int, err error) {
	all := part{from: s.mark.Sent + 1, to: s.mark.To}
	readFailures := s.readFailures
	all.groups, err = s.feed.Groups(ctx, all.from, all.to)
	if err := s.checkRead(ctx, err); err != nil {
		return 0, err
	}
	if after := s.mark.After; after != nil {
		all.groups = slices.DeleteFunc(all.groups, func(g Group) bool { return g.Compare(*after) <= 0 })
	}
	var b batch
	err = s.sendPart(ctx, all, &b)
	s.confirm(err == nil)
	if err != nil {
		s.refused = cmp.Or(b.refused, s.refused)
		return b.samples, err
	}
	if b.samples > 0 {
		s.refused = b.refused
	}
	if s.readFailures == readFailures { // no read failed
		s.readFailures = 0
	} else {
		s.recordSkipped(s.mark.Sent, all.to, skipUnreadable)
	}
	s.mark = Mark{Store: s.id, Sent: all.to} // saved with the next batch
	return b.samples, nil
}

// sendPart sends a part in as many requests as its size needs.
func (s *Sender) sendPart(ctx context.Context, p part, b *batch) error {
	for len(p.groups) > 0 {
		s.request.reset(s.version)
		n := 0
		for ; n < len(p.groups) && (s.request.samples == 0 || s.request.Size() < s.size.bytes()); n++ {
			if err := s.checkRead(ctx, s.feed.Add(ctx, &s.request, p.groups[n], p.from, p.to)); err != nil {
				return err
			}
		}
		if s.request.samples == 0 {
			break
		}
		if err := s.flush(ctx, part{p.groups[:n], p.from, p.to}, b); err != nil {
			return err
		}
		if p.to == s.mark.To { // otherwise the group has later slots to send
			s.mark.After = &p.groups[n-1]
		}
		p.groups = p.groups[n:]
		if len(p.groups) > 0 {
			s.save()
		}
	}
	return nil
}

// flush sends the request, which holds a part, and retries while the store is unavailable. It
// splits a part that is too large. Samples that the store rejects are not sent again.
func (s *Sender) flush(ctx context.Context, p part, b *batch) error {
	err := s.store.write(ctx, &s.request, func(err error) bool {
		if s.relieved() {
			return false
		}
		if a, ok := errors.AsType[*responseError](err); ok && a.status == http.StatusTooManyRequests {
			s.pacer.throttle()
		}
		s.recordAttempt(ctx, err)
		s.retried = true
		return !s.isOutdated(p)
	})
	written := s.request.samples
	if err != nil {
		a, ok := errors.AsType[*responseError](err)
		if !ok || !a.final() {
			return err
		}
		if halves := p.split(s.slotSeconds()); a.tooLarge() && halves != nil {
			return s.sendHalves(ctx, halves, b)
		}
		written, b.refused = a.written, cmp.Or(b.refused, err)
		s.troubles.recordLoss(err)
	}
	b.samples += s.request.samples
	s.recordSamples(written, s.request.samples-written)
	return nil
}

// sendHalves sends the halves of the request, which was too large.
func (s *Sender) sendHalves(ctx context.Context, halves []part, b *batch) error {
	s.metrics.failures.Inc()
	if halves[0].to == halves[1].to { // the limit only decides how many groups share a request
		s.size.reduce(s.request.Size())
	}
	if err := s.sendPart(ctx, halves[0], b); err != nil {
		return err
	}
	s.save()
	return s.sendPart(ctx, halves[1], b)
}
