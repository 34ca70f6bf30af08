package snapshot

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// TestSlots: whoever subscribes gets each slot once, when it is shown, and has all nodes
// asked for it before.
func TestSlots(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b")
		f.slow["b"] = 400 * time.Millisecond
		s := f.eager(t)
		slot := s.shown()
		n := int64(0)
		for v := range s.Slots(t.Context()) {
			if want := slot + 15*n; v.slot != want || missing(v) != "" {
				t.Errorf("slot +%d, want +%d; missing: %s", v.slot-slot, want-slot, missing(v))
			}
			if late := time.Since(time.Unix(v.slot, 0)); n > 0 && late != 10*time.Second {
				t.Errorf("slot +%d is there %v after it began", v.slot-slot, late)
			}
			if rounds, asked := f.count(); rounds != 1 {
				t.Errorf("%d rounds for one slot: %v", rounds, asked)
			}
			if n++; n == 10 {
				break
			}
		}
		until(slot, 300*time.Second)
		if rounds, _ := f.count(); rounds > 1 { // the one that had been planned
			t.Errorf("%d rounds after the last subscription", rounds)
		}
	})
}

// TestSlotsOfTheSlow: a subscriber that is busy skips slots, and disturbs no other. The
// nodes are asked for them all the same.
func TestSlotsOfTheSlow(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a")
		s := f.eager(t)
		slot := s.shown()
		loop := func(busy time.Duration) <-chan string {
			done := make(chan string, 1)
			go func() {
				var got []int64
				for v := range s.Slots(t.Context()) {
					if got = append(got, (v.slot-slot)/15); len(got) == 4 {
						break
					}
					time.Sleep(busy)
				}
				done <- fmt.Sprint(got)
			}()
			return done
		}
		slow, quick := loop(40*time.Second), loop(0)
		expect(t, "slots of the quick", <-quick, "[0 1 2 3]")
		expect(t, "slots of the slow", <-slow, "[0 3 5 8]")
		if rounds, _ := f.count(); rounds != 9 {
			t.Errorf("%d rounds in 9 slots", rounds)
		}
	})
}

// TestSlotsOfSlowNodes: nobody waits for a node longer than until the next slot.
func TestSlotsOfSlowNodes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b")
		f.slow["b"] = time.Minute
		began := time.Now()
		for v := range f.eager(t).Slots(t.Context()) {
			expect(t, "pods", pods(v, "", "", ""), "shop/cart-a@a")
			expect(t, "missing", missing(v), "b timeout 0")
			break
		}
		if waited := time.Since(began); waited != resolution {
			t.Errorf("waited %v", waited)
		}
	})
}

// TestSlotsEnd: a loop ends with its context, also while nodes are being asked, and with
// the snapshot.
func TestSlotsEnd(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a")
		f.slow["a"] = time.Second
		s := f.eager(t)
		loop := func(ctx context.Context) <-chan int {
			done := make(chan int, 1)
			go func() {
				n := 0
				for range s.Slots(ctx) {
					n++
				}
				done <- n
			}()
			synctest.Wait()
			return done
		}
		ctx, stop := context.WithCancel(t.Context())
		asking := loop(ctx)
		stop()
		if n := <-asking; n != 0 {
			t.Errorf("%d slots, although it was over before any node answered", n)
		}
		waiting := loop(t.Context())
		time.Sleep(2 * time.Second)
		s.Close()
		if n := <-waiting; n != 1 {
			t.Errorf("%d slots, want 1", n)
		}
		if n := <-loop(t.Context()); n != 0 {
			t.Errorf("%d slots of a closed snapshot", n)
		}
	})
}
