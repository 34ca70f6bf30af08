package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// Backfill limits how much history is sent, and how fast. An empty field has its default.
type Backfill struct {
	// Initial is the duration of history that a new store receives.
	Initial string
	// Max is the duration of history that any store receives. By default, there is no limit.
	Max string
	// Rate is the number of samples per second that all agents share while they backfill.
	Rate string
}

const (
	// defaultInitialBackfill is short, because current samples wait for the history.
	defaultInitialBackfill = "15m"
	// defaultBackfillRate is half of the samples per second that Mimir allows a tenant by default.
	defaultBackfillRate = 5000
	// probeFraction is the part of the backlog that is skipped when the store rejects samples as
	// too old. At most that part of the history that the store would accept is lost.
	probeFraction = 8
)

// The reasons for skipping history, as values of a metric's label.
const (
	skipInitial    = "initial_backfill"
	skipMax        = "max_backfill"
	skipExpired    = "expired"
	skipTooOld     = "too_old"
	skipUnreadable = "unreadable"
)

// limits is a parsed Backfill.
type limits struct {
	initial, max int64   // seconds
	rate         float64 // samples per second
}

func (b Backfill) parse() (limits, error) {
	var errs []error
	seconds := func(setting, text string) int64 {
		d, err := timetext.ParseDuration(text)
		if err != nil || d < 0 {
			errs = append(errs, invalid(setting, "is %q, not a duration such as 30m, 2h or 1d", text))
		}
		return int64(d / time.Second)
	}
	l := limits{initial: seconds("initial-backfill", cmp.Or(b.Initial, defaultInitialBackfill)), max: math.MaxInt32, rate: defaultBackfillRate}
	if b.Max != "" {
		l.max = seconds("max-backfill", b.Max)
	}
	if b.Rate != "" {
		rate, err := strconv.Atoi(b.Rate)
		l.rate = float64(rate)
		if err != nil || rate <= 0 {
			errs = append(errs, invalid("backfill-rate", "is %q, not a positive whole number such as 20000", b.Rate))
		}
	}
	return l, errors.Join(errs...)
}

// start finds the first slot to send.
func (s *Sender) start(ctx context.Context, newest int64) error {
	if s.mark.Sent == 0 {
		if err := s.skipUntil(ctx, newest-min(s.limits.initial, s.limits.max)-1, skipInitial); err != nil {
			return err
		}
	}
	// The stale markers for the last slots that were sent may still be due.
	first, err := s.firstSlot(ctx, s.mark.Sent+1-int64(s.staleAfter/time.Second), newest)
	if err != nil {
		return err
	}
	if first > max(s.mark.Sent, s.mark.To) {
		s.mark = Mark{Store: s.id, Sent: min(first, newest) - 1}
	}
	s.started = true
	return nil
}

// trim skips the history that is older than the feed's retention or the limit.
func (s *Sender) trim(ctx context.Context, newest int64) error {
	if s.mark.Sent == 0 {
		return nil
	}
	if expired := newest - int64(s.retention/time.Second); s.retention > 0 && s.mark.Sent < expired {
		s.skip(s.mark.Sent, expired, skipExpired)
	}
	// A delay of a few slots is no backfill.
	return s.skipUntil(ctx, newest-max(s.limits.max, overlap*s.slotSeconds()), skipMax)
}

// skipUntil moves the mark forward to a time, and reports the samples that this skips.
func (s *Sender) skipUntil(ctx context.Context, to int64, reason string) error {
	if to <= s.mark.Sent {
		return nil
	}
	first, err := s.firstSlot(ctx, s.mark.Sent+1, to)
	if err == nil {
		s.skip(first-1, to, reason)
	}
	return err
}

// skip moves the mark forward to a time, and reports the history after from as skipped.
func (s *Sender) skip(from, to int64, reason string) {
	if to+s.slotSeconds() <= s.mark.To { // the store has some groups up to there, and would reject them
		s.mark.Sent = to
	} else {
		to = max(to, s.mark.To) // Less than a slot of the batch would remain.
		s.mark = Mark{Store: s.id, Sent: to}
	}
	s.recordSkipped(from, to, reason)
}

// firstSlot returns a time in the range from from to to before which the range has no samples.
// It returns to+1 if the range has none.
func (s *Sender) firstSlot(ctx context.Context, from, to int64) (int64, error) {
	first, err := s.feed.First(ctx, from, to)
	return max(first, from), s.checkRead(ctx, err)
}

// isOutdated reports whether [Sender.trim] would skip a part, as of the last attempt.
func (s *Sender) isOutdated(p part) bool {
	return p.to <= s.newest-max(s.limits.max, overlap*s.slotSeconds())
}
