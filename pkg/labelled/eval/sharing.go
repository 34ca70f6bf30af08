package eval

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// The limits of a request with [Request.Shared].
const (
	// MaxSharedBytes limits the records of all operations, and maxOperationBytes those of one. An aggregator holds the
	// responses of hundreds of nodes at a time.
	MaxSharedBytes, maxOperationBytes = 512 << 10, 128 << 10
	// An operation is large once it has taken largeSteps, each a block or a series, or largeAfter. With a shorter time, a
	// busy node would stop all operations, and then repeat them.
	largeSteps, largeAfter = 1000, time.Second
	// largeTime is how long all large operations together may go on.
	largeTime = 500 * time.Millisecond
	// After sharedTime, no further operation starts.
	sharedTime = 5 * time.Second
	// maxRepeatedFor limits [Request.RepeatedFor]. An agent's server ends a response after a minute.
	maxRepeatedFor = 45 * time.Second
)

var (
	errTooLarge = errors.New("the operation is too large for a shared request")
	errTooSlow  = errors.New("the operation is too slow for a shared request")
)

// A sharing runs the operations of unrelated queries, so that none can fail or hold up the others.
type sharing struct {
	node     *Node
	progress func() // of the request; may be nil
	// began is the start of the request, and repeatedUntil the end of its repeated operations.
	began, repeatedUntil time.Time
	left                 int // bytes
	// spent is the time that large operations have taken.
	spent time.Duration

	// records has those of the running operation, and ends the end of each in it.
	records []byte
	ends    []int
}

func newSharing(n *Node) *sharing {
	return &sharing{node: n, progress: n.Progress, began: time.Now(), left: MaxSharedBytes}
}

// runOperation is like [Node.runOperation], but yields either all records or none. It then lists the operation as deferred.
func (s *sharing) runOperation(ctx context.Context, r *Request, i int, report *Report, yield func(record []byte) error) error {
	if err := s.collect(ctx, r, i, report); err != nil {
		report.Deferred = append(report.Deferred, i)
		if errors.Is(err, errTooSlow) {
			report.Slow = append(report.Slow, i)
		}
		delete(report.Origins, i)
		return ctx.Err()
	}
	s.left -= len(s.records)
	start := 0
	for _, end := range s.ends {
		if err := yield(s.records[start:end]); err != nil {
			return err
		}
		start = end
	}
	return nil
}

// collect sets the records of an operation, within the limits.
func (s *sharing) collect(ctx context.Context, r *Request, i int, report *Report) error {
	timeLeft := s.timeLeft(r, i)
	if timeLeft < 0 {
		return errTooSlow
	}
	var isOverdue func() bool
	switch {
	case i >= r.Repeated:
		isOverdue = s.limitLarge()
	case i == r.Repeated-1:
		isOverdue = limitTo(timeLeft)
	default: // It must not take all time of the following ones.
		isOverdue = limitTo(timeLeft / 2)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s.node.Progress = func() {
		if s.progress != nil {
			s.progress()
		}
		if isOverdue() {
			stop(errTooSlow)
		}
	}
	s.records = s.records[:0]
	s.ends = s.ends[:0]
	err := s.node.runOperation(labelled.WithProgress(ctx, s.node.Progress), r, i, report, func(record []byte) error {
		if len(s.records)+len(record) > min(s.left, maxOperationBytes) {
			return errTooLarge
		}
		s.records = append(s.records, record...)
		s.ends = append(s.ends, len(s.records))
		return nil
	})
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// timeLeft returns the time that remains when the operation with an index is about to start. sharedTime begins after the repeated operations.
func (s *sharing) timeLeft(r *Request, i int) time.Duration {
	if r.Repeated <= 0 {
		return sharedTime - time.Since(s.began)
	}
	left := min(r.RepeatedFor, maxRepeatedFor) - time.Since(s.began)
	if i < r.Repeated {
		return left
	}
	if i == r.Repeated {
		s.repeatedUntil = time.Now()
	}
	return min(left, sharedTime-time.Since(s.repeatedUntil))
}

// limitTo returns a function that reports whether some time has passed.
func limitTo(limit time.Duration) (isOverdue func() bool) {
	began := time.Now()
	return func() bool { return time.Since(began) > limit }
}

// limitLarge returns a function that counts the steps of an operation, and reports whether the time of large operations is up.
func (s *sharing) limitLarge() (isOverdue func() bool) {
	steps := 0
	began := time.Now()
	var last time.Time // of a step since the operation is large
	return func() bool {
		steps++
		if steps < largeSteps && time.Since(began) < largeAfter {
			return false
		}
		if !last.IsZero() {
			s.spent += time.Since(last)
		}
		last = time.Now()
		return s.spent > largeTime
	}
}
