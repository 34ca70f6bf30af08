package sampler

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Whenever the ring gets another history, which ends with the sample before, each slot is
// sampled once, and never is it just before or while a sample is taken.
func TestBetween(t *testing.T) {
	for after := time.Duration(0); after < 15*time.Second; after += time.Second / 2 {
		synctest.Test(t, func(t *testing.T) {
			ring := &fakeRing{}
			s := newTest(&fakeKubelet{answer: good, delay: 100 * time.Millisecond}, ring, nil)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go s.Run(ctx)
			time.Sleep(time.Minute + after)
			err := s.Between(ctx, func() error {
				next := s.next(time.Now())
				if left := time.Until(next); left < gossipDelay || left > 15*time.Second-kubeletLatency {
					t.Errorf("%v after a slot's start: called %v before the next sample", after, left)
				}
				return nil
			})
			if err != nil {
				t.Error(err)
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			first := ring.slots[0]
			for i, slot := range ring.slots {
				if slot != first+15*int64(i) {
					t.Fatalf("%v after a slot's start: slots %v", after, ring.slots)
				}
			}
		})
	}
}

// If that took so long that a sample is missing, it is taken at once.
func TestBetweenCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := &fakeRing{}
		s := newTest(&fakeKubelet{answer: good}, ring, nil)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.Run(ctx)
		time.Sleep(time.Minute)
		if err := s.Between(ctx, func() error { time.Sleep(14 * time.Second); return nil }); err != nil {
			t.Error(err)
		}
		if now := model.SlotOf(time.Now(), 15*time.Second); !slices.Contains(ring.slots, now) {
			t.Errorf("slot %d is not there: %v", now, ring.slots)
		}
	})
}

func TestBetweenEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTest(&fakeKubelet{answer: good}, &fakeRing{}, nil)
		time.Sleep(time.Until(s.next(time.Now())))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := s.Between(ctx, func() error { t.Error("called"); return nil }); err == nil {
			t.Error("no error")
		}
	})
}
