package app

import (
	"context"
	"time"
)

// flushTimeout limits a flush of remote write. With the 4 s that a last request may take, it fits into the 12 s that the
// termination grace period has beyond [Config.StopTimeout].
const flushTimeout = 6 * time.Second

// A shutdown has the stages of an agent's stop. Each is done when its stage is reached.
type shutdown struct {
	// begun is the request to stop. The agent still collects, until it is released.
	begun context.Context
	// collected is the end of sampling, collecting and scraping.
	collected context.Context
	// overdue follows collected after flushTimeout.
	overdue context.Context
}

// A shutdownControl has a function for each stage of a shutdown, which reaches that stage.
type shutdownControl struct{ begun, collected, overdue context.CancelFunc }

// newShutdown returns stages that have the values of ctx, but not its end.
func newShutdown(ctx context.Context) (stages shutdown, reach shutdownControl) {
	ctx = context.WithoutCancel(ctx)
	stages.begun, reach.begun = context.WithCancel(ctx)
	stages.collected, reach.collected = context.WithCancel(ctx)
	stages.overdue, reach.overdue = context.WithCancel(ctx)
	return stages, reach
}

// runRemoteWrite sends samples until the agent stops, and then flushes them.
func (a *Agent) runRemoteWrite(stages shutdown, crashed func() bool) {
	select {
	case <-a.handoverDone: // otherwise both agents would send
	case <-stages.begun.Done():
		return
	}
	a.remote.Run(stages.begun)
	if crashed() {
		return
	}
	// The shutdown of a node may kill the agent before its release, so there is a first flush at once.
	first, cancel := context.WithTimeout(stages.overdue, flushTimeout)
	defer cancel()
	_ = a.remote.Flush(first) // The second flush repeats what fails.
	a.remote.Run(stages.collected)
	if err := a.remote.Flush(stages.overdue); err != nil {
		a.log.Warn("stopping before the store has all samples; they are sent only if the agent restarts with this disk", "err", err)
	}
}
