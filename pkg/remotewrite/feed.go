package remotewrite

import (
	"context"
	"errors"
)

// ErrNotYet is wrapped by an error of a [Feed] whose samples will be complete later. The sender discards the
// request under construction, keeps its mark and tries again soon. It counts no failure and skips nothing.
var ErrNotYet = errors.New("the samples are not complete yet")

// A Feed provides the samples that a [Sender] sends. Times are Unix seconds, and ranges include
// both ends. A Feed must give the same samples whenever a range is read, so that a request can be
// repeated after a restart. One goroutine at a time calls its methods.
type Feed interface {
	// SlotSeconds returns the sampling interval. It is valid once Newest has succeeded.
	SlotSeconds() int64
	// Newest returns the time up to which the samples are complete.
	Newest(ctx context.Context) (slot int64, ok bool, err error)
	// First returns a time before which the range has no samples, or to+1 if it has none.
	First(ctx context.Context, from, to int64) (int64, error)
	// Groups prepares Add for a range, and returns the sorted groups into which its series divide.
	// A request holds whole groups. The range need not end at a slot. The caller may modify the result.
	Groups(ctx context.Context, from, to int64) ([]Group, error)
	// Add adds the samples and stale markers of a group, in the range of Groups or a part of it. If it
	// returns an error, it has still added those that it could read.
	Add(ctx context.Context, r *Request, group Group, from, to int64) error
}
