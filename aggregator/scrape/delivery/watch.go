package delivery

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// Watch returns a function that waits until a time, or until the targets, the agents or the result of an update have changed
// since the call of Watch. That function waits at least until the next whole second, and returns false if ctx has ended.
func (s *Sender) Watch() (await func(ctx context.Context, until time.Time) bool) {
	revised := s.cfg.Discovery.Revised()
	updated := s.updated.Changed()
	_, rosterChanged := s.cfg.Members()
	mustPoll := rosterChanged == nil || s.cfg.Discovery.Err() != nil
	return func(ctx context.Context, until time.Time) bool {
		if mustPoll || time.Until(until) <= checkEvery {
			return sleep.UntilTick(ctx, checkEvery)
		}
		select {
		case <-time.After(time.Until(until)):
			return true
		case <-ctx.Done():
		case <-revised:
		case <-updated:
		case <-rosterChanged:
		}
		return sleep.UntilTick(ctx, checkEvery)
	}
}

// WatchAgents returns a function that reports whether the agents or the result of an update may have changed since the call of WatchAgents.
func (s *Sender) WatchAgents() (haveChanged func() bool) {
	updated := s.updated.Changed()
	_, rosterChanged := s.cfg.Members()
	return func() bool { return rosterChanged == nil || isClosed(rosterChanged) || isClosed(updated) }
}
