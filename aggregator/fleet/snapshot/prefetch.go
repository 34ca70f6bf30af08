package snapshot

import (
	"cmp"
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// prefetch is the state of the slot that is not visible yet. Under steady traffic, nodes are queried before the next
// slot becomes visible, so that no request waits for them. Snapshot.mu guards it.
type prefetch struct {
	first, last time.Time // first and last request of a run of slots that all had requests
	subscribers int       // running loops over Slots
	timer       *time.Timer
	view        *View // not visible yet; may be nil
	never       bool  // disables prefetching, for tests
}

func (a *prefetch) stop() {
	if a.timer != nil {
		a.timer.Stop()
	}
}

// schedule sets the timer. If a view was prefetched, the timer publishes it when it
// becomes visible, which frees the previous view. Otherwise the timer prefetches the next
// slot when that is due. The caller holds s.mu.
func (s *Snapshot) schedule(slot int64) {
	s.prefetch.stop()
	if s.life.Err() != nil || s.prefetch.never {
		return
	}
	if s.prefetch.view != nil {
		s.prefetch.timer = time.AfterFunc(time.Until(model.VisibleFrom(slot, s.resolution)), func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.reveal(s.shown())
			s.schedule(slot)
		})
		return
	}
	next := slot + int64(s.resolution/time.Second)
	s.prefetch.timer = time.AfterFunc(time.Until(model.Due(next, s.resolution)), func() {
		if s.hasSteadyTraffic() {
			s.prefetchDue()
		}
	})
}

// noteRequest records a request for the visible slot. The caller holds s.mu.
func (s *Snapshot) noteRequest(slot int64) {
	now := time.Now()
	if !s.wasRequestedBefore(slot) {
		s.prefetch.first = now
	}
	s.prefetch.last = now
}

// wasRequestedBefore reports whether the last request was for the slot before this one, or later. The caller holds s.mu.
func (s *Snapshot) wasRequestedBefore(slot int64) bool {
	return model.NewestVisibleSlot(s.prefetch.last, s.resolution) >= slot-int64(s.resolution/time.Second)
}

// hasSteadyTraffic reports whether the slot that is due will be requested. Other clients send a single burst, or one
// request a minute.
func (s *Snapshot) hasSteadyTraffic() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.prefetch.subscribers > 0 {
		return true
	}
	isBurst := s.prefetch.last.Sub(s.prefetch.first) < s.resolution/3
	return !isBurst && s.wasRequestedBefore(model.NewestSampledSlot(time.Now(), s.resolution))
}

// prefetchDue starts a round for the slot that is due, if that needs one. It returns the newest view, and the
// running round or nil.
func (s *Snapshot) prefetchDue() (*View, *round) {
	expected := s.expected.Nodes()
	isPaused := s.Paused != nil && s.Paused()
	slot := model.NewestSampledSlot(time.Now(), s.resolution)
	s.mu.Lock()
	defer s.mu.Unlock()
	v := cmp.Or(s.prefetch.view, s.current.Load())
	canStart := s.life.Err() == nil && s.round == nil && !isPaused
	if canStart && v.slot < slot {
		s.start(slot, expected)
	}
	return v, s.round
}

// Sampled is like [Snapshot.Current] for the newest sampled slot, which may not be visible yet; see
// [model.NewestSampledSlot]. It is for queries of history, in which agents return that slot too.
func (s *Snapshot) Sampled(ctx context.Context) *View {
	slot := model.NewestSampledSlot(time.Now(), s.resolution)
	for {
		v, f := s.prefetchDue()
		if f == nil || (v.slot >= slot && v.whole) {
			return v
		}
		select {
		case <-f.done:
		case <-ctx.Done():
			return s.Current(ctx)
		}
	}
}

// publish makes v the current view, or holds it back until its slot is visible. The caller
// holds s.mu.
func (s *Snapshot) publish(v *View) {
	if v.slot > s.shown() {
		s.prefetch.view = v
		return
	}
	s.prefetch.view = nil
	s.current.Store(v)
}

// reveal publishes the prefetched view, unless it is later than slot. The caller holds
// s.mu.
func (s *Snapshot) reveal(slot int64) {
	if v := s.prefetch.view; v != nil && v.slot <= slot {
		s.prefetch.view = nil
		s.current.Store(v)
	}
}
