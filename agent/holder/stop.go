package holder

import (
	"cmp"
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// DefaultStopTimeout is the default of [Config.StopTimeout]. A pod's termination grace period is 30 s, and
	// leaving the roster and stopping the servers need the rest.
	DefaultStopTimeout = 18 * time.Second
	// lastChangesWait is the least time from the announcement of a stop to the stop. Aggregators send the changes that
	// they have collected within a second after gossip has brought them the announcement. A shutdown of the whole cluster
	// can still lose these changes: without copies, without the aggregators' preStop delay, or if gossip is slower.
	lastChangesWait = 2 * time.Second
	// finishTimeout limits the time to send the last slot. If the connections to all holders hang, no copy gets it.
	finishTimeout = time.Second
	// flushTimeout limits the wait for the open block of series to be written.
	flushTimeout = time.Second
)

// Managed reports whether aggregators place copies, as far as this agent can tell: it has received
// an order, or a holder has fetched from it.
func (h *Holder) Managed() bool { return h.managed.Load() }

// AwaitRelease reports that the agent is stopping, and waits until an aggregator releases it. It
// returns at once unless the agent is [Holder.Managed], and otherwise after 2 s to [Config.StopTimeout], or when
// ctx is done. Meanwhile the agent must keep sampling and serving.
func (h *Holder) AwaitRelease(ctx context.Context) {
	if !h.Managed() {
		return
	}
	began := time.Now()
	h.stopping.Store(true)
	h.log.Info("waiting until the history is stored on other agents")
	select {
	case <-h.released:
		h.log.Info("released by an aggregator", "tookMs", time.Since(began).Milliseconds())
		sleep.For(ctx, lastChangesWait-time.Since(began))
	case <-time.After(cmp.Or(h.cfg.StopTimeout, DefaultStopTimeout)):
		h.log.Warn("stopping without a release; the history may have fewer copies than wanted")
	case <-ctx.Done():
	}
}

// stopSeries writes the last series. A failure does not delay or fail the shutdown, and the store logs it.
func (h *Holder) stopSeries(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	_ = h.series.Stop(ctx)
}

// Finish closes the change log and the series to updates, sends the last slot, changes and series to the
// followers, and ends their streams. Call it after the sampler and the collector have stopped. It returns
// after two seconds or when ctx is done at the latest.
func (h *Holder) Finish(ctx context.Context) {
	h.stopSeries(ctx)
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	h.changes.Stop(ctx)
	followers := h.streams.finish()
	for _, s := range followers {
		s.cancel()
	}
	for _, s := range followers {
		select {
		case <-s.done:
		case <-ctx.Done():
		}
	}
}
