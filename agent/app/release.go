package app

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// aggregatorRestart is how long a stopping agent waits for an aggregator to return, if its stop timeout is longer.
// Transfers continue without an aggregator.
const aggregatorRestart = time.Minute

// awaitRelease waits until an aggregator releases the agent. It does not wait if a successor has
// taken over, or if no aggregator is left.
func (a *Agent) awaitRelease(ctx context.Context) {
	r := a.roster.Load()
	if r == nil || ctx.Err() != nil || !a.holder.Managed() {
		return
	}
	watch := stopWatcher{timeout: a.cfg.StopTimeout, changed: r.Changed, relieved: a.isRelieved, hasAggregator: func() bool {
		staying := func(m roster.Member) bool { return !m.Stopping }
		return slices.ContainsFunc(r.Snapshot().ByRole(identity.Aggregator), staying)
	}}
	if watch.needless() {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		defer cancel()
		a.holder.AwaitRelease(ctx)
	})
	r.AnnounceStop() // aggregators then fetch the report
	watch.wait(ctx)
	cancel()
	waiting.Wait()
}

// A stopWatcher watches the roster for a reason to stop without a release.
type stopWatcher struct {
	timeout                 time.Duration // [Config.StopTimeout]
	changed                 func() <-chan struct{}
	relieved, hasAggregator func() bool
}

// needless reports whether the agent should stop at once.
func (w stopWatcher) needless() bool {
	return w.relieved() || w.timeout <= aggregatorRestart && !w.hasAggregator()
}

// wait returns when the agent should stop, or when ctx is done.
func (w stopWatcher) wait(ctx context.Context) {
	var abandoned <-chan time.Time // nil while there is an aggregator
	for {
		changed := w.changed()
		switch {
		case w.needless():
			return
		case w.hasAggregator():
			abandoned = nil
		case abandoned == nil:
			abandoned = time.After(aggregatorRestart)
		}
		select {
		case <-changed:
		case <-abandoned:
			return
		case <-ctx.Done():
			return
		}
	}
}
