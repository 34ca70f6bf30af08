package fanout

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

var errStalled = errors.New("the request made no progress")

// A watchdog is the context of one request. It ends like an expired deadline if the request
// stops making progress.
type watchdog struct {
	context.Context

	cancel     context.CancelCauseFunc
	timer      *time.Timer
	patience   time.Duration
	bytes      int // received since the last progress
	progressed bool
}

// watch returns a context that ends after first, unless the request makes progress. After each
// progress, the request has patience for the next. The caller must call stop.
func watch(ctx context.Context, first, patience time.Duration) *watchdog {
	w := &watchdog{patience: patience}
	w.Context, w.cancel = context.WithCancelCause(ctx)
	w.timer = time.AfterFunc(first, func() { w.cancel(errStalled) })
	return w
}

// received counts bytes of the response. A response that arrives byte by byte makes no progress.
func (w *watchdog) received(bytes int) {
	w.bytes += max(0, bytes)
	if w.bytes >= wire.ProgressBytes {
		w.advance()
	}
}

// advance records a step of progress.
func (w *watchdog) advance() {
	w.bytes = 0
	w.progressed = true
	w.timer.Reset(w.patience)
}

func (w *watchdog) stalled() bool { return errors.Is(context.Cause(w.Context), errStalled) }

// Err implements [context.Context].
func (w *watchdog) Err() error {
	err := w.Context.Err()
	if err != nil && w.stalled() {
		return context.DeadlineExceeded
	}
	return err
}

func (w *watchdog) stop() {
	w.timer.Stop()
	w.cancel(nil)
}
