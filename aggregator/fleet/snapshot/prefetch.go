package snapshot

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// prefetch is the state of the slot that is not visible yet. Under steady traffic, nodes
// are queried before the next slot becomes visible, so that no request waits for them.
// Snapshot.mu guards it.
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
	s.prefetch.timer = time.AfterFunc(time.Until(model.Due(next, s.resolution)), s.prefetchDue)
}

// noteRequest records a request for the visible slot. Only steady traffic justifies a
// prefetch; other clients send a single burst, or one request a minute. The caller holds
// s.mu.
func (s *Snapshot) noteRequest(slot int64) {
	now := time.Now()
	if slot > s.lastRequested()+int64(s.resolution/time.Second) {
		s.prefetch.first = now
	}
	s.prefetch.last = now
}

// lastRequested returns the slot that was visible at the last request.
func (s *Snapshot) lastRequested() int64 {
	return model.NewestVisibleSlot(s.prefetch.last, s.resolution)
}

// prefetchDue starts a round for the slot that is due, if there is a subscriber or steady
// traffic.
func (s *Snapshot) prefetchDue() {
	expected := s.expected.Nodes()
	slot := model.NewestSampledSlot(time.Now(), s.resolution)
	s.mu.Lock()
	defer s.mu.Unlock()
	lasting := s.prefetch.last.Sub(s.prefetch.first) >= s.resolution/3 && s.lastRequested() >= slot-int64(s.resolution/time.Second)
	wanted := s.prefetch.subscribers > 0 || lasting
	if s.life.Err() != nil || s.round != nil || !wanted || s.current.Load().slot >= slot {
		return
	}
	s.start(slot, expected)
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
