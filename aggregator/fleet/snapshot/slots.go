package snapshot

import (
	"context"
	"iter"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// Slots yields the view of each slot once, as soon as the slot is visible. It starts with
// the current slot, and ends when ctx ends or the snapshot is closed. While a loop runs,
// nodes are queried in every slot.
//
// Loops are independent and block nothing. A loop whose body is slow skips to the newest
// slot, which [View.Slot] shows. A response that arrives after its view was yielded is not
// yielded later. [View.Coverage] lists the nodes concerned, and their history has the
// samples.
func (s *Snapshot) Slots(ctx context.Context) iter.Seq[*View] {
	return func(yield func(*View) bool) {
		s.subscribe(1)
		defer s.subscribe(-1)
		var last int64
		for {
			v := s.inTime(ctx)
			if ctx.Err() != nil || s.life.Err() != nil {
				return
			}
			// The slot can be earlier than the last one if the clock was set back.
			if v.slot != last && !yield(v) {
				return
			}
			last = v.slot
			next := time.NewTimer(time.Until(model.VisibleFrom(min(last, s.shown())+int64(s.resolution/time.Second), s.resolution)))
			select {
			case <-next.C:
			case <-ctx.Done():
			case <-s.life.Done():
			}
			next.Stop()
		}
	}
}

// maxIdleTime is a little more than the usual interval of rules, whose rounds then suffice.
const maxIdleTime = 75 * time.Second

// Run starts a round whenever there has been none for [maxIdleTime], until ctx ends. The first request after an idle time
// can then report since when a node has been down.
func (s *Snapshot) Run(ctx context.Context) {
	for sleep.For(ctx, max(maxIdleTime-s.idleTime(), s.resolution)) {
		if s.idleTime() >= maxIdleTime {
			s.inTime(ctx)
		}
	}
}

// idleTime returns the time since the newest view became visible.
func (s *Snapshot) idleTime() time.Duration {
	return time.Since(model.VisibleFrom(s.current.Load().slot, s.resolution))
}

// inTime calls Current, and waits for at most one slot.
func (s *Snapshot) inTime(ctx context.Context) *View {
	ctx, cancel := context.WithTimeout(ctx, s.resolution)
	defer cancel()
	return s.Current(ctx)
}

func (s *Snapshot) subscribe(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.prefetch.subscribers += n
}
