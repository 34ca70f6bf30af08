package remotewrite

import (
	"context"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A feed provides the samples that a [Sender] sends. Times are Unix seconds, and ranges include
// both ends. A feed must give the same samples whenever a range is read, so that a request can be
// repeated after a restart.
type feed interface {
	// slotSeconds returns the sampling interval. It is valid once newest has succeeded.
	slotSeconds() int64
	// newest returns the time up to which the samples are complete.
	newest(ctx context.Context) (slot int64, ok bool, err error)
	// first returns a time before which the range has no samples, or to+1 if it has none.
	first(ctx context.Context, from, to int64) (int64, error)
	// groups prepares add for a range, and returns the sorted groups into which its series divide.
	// A request holds whole groups.
	groups(ctx context.Context, from, to int64) ([]model.PodRef, error)
	// add adds the samples and stale markers of a group. If it returns an error, it has still added
	// those that it could read.
	add(ctx context.Context, r *request, group model.PodRef, from, to int64) error
}
