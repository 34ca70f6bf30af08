package snapshot

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// TestDirectory follows pods that start, end and move.
func TestDirectory(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b", "c")
		f.past["a"] = []string{"db/postgres-0", "jobs/done"}
		f.pods["b"] = append(f.pods["b"], "db/postgres-0")
		s := f.open(t)
		v := s.Current(t.Context())
		expect(t, "a pod that moved", candidates(v, "db", "postgres-0"), "a b")
		expect(t, "a pod that ended", candidates(v, "jobs", "done"), "a")
		expect(t, "a namespace", candidates(v, "shop", ""), "a b c")
		expect(t, "a pod that never was", candidates(v, "shop", "nobody"), "")
		expect(t, "a namespace that never was", candidates(v, "nobody", ""), "")
		expect(t, "pods of a namespace", pods(v, "db", "", ""), "db/postgres-0@b")

		// It moves on; the pod that has ended is forgotten with its samples.
		f.change(func() {
			f.past["a"] = nil
			f.pods["b"] = f.pods["b"][:1]
			f.pods["c"] = append(f.pods["c"], "db/postgres-0")
		})
		nextSlot()
		v = s.Current(t.Context())
		expect(t, "a pod that moved twice", candidates(v, "db", "postgres-0"), "a b c")
		expect(t, "who had it in this slot and the one before", fmt.Sprint(v.Candidates("db", "postgres-0", v.Slot()-15)), "[b c]")
		expect(t, "who has it in this slot", fmt.Sprint(v.Candidates("db", "postgres-0", v.Slot())), "[c]")
		expect(t, "pods of a namespace", pods(v, "db", "", ""), "db/postgres-0@c")
		for range 3 {
			time.Sleep(30 * time.Minute)
			v = s.Current(t.Context())
		}
		expect(t, "after the retention", candidates(v, "db", "postgres-0"), "c")
		expect(t, "a pod that ended, after the retention", candidates(v, "jobs", ""), "")
	})
}

// TestDirectoryOfFailingNodes: who cannot say what it has is asked, unless the
// pod is known to be elsewhere.
func TestDirectoryOfFailingNodes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b", "c")
		f.fault["c"] = errDown
		s := f.open(t)
		v := s.Current(t.Context())
		expect(t, "c has never said anything", candidates(v, "shop", "cart-a"), "a c")
		f.change(func() { delete(f.fault, "c"); f.fault["b"] = errDown })
		nextSlot()
		v = s.Current(t.Context())
		expect(t, "a pod that runs on a", candidates(v, "shop", "cart-a"), "a")
		expect(t, "a pod that nobody knows", candidates(v, "shop", "cart-x"), "b")
		expect(t, "a namespace", candidates(v, "jobs", ""), "b")
		expect(t, "a pod of a failing node", candidates(v, "shop", "cart-b"), "b")
		f.change(func() { delete(f.fault, "b"); f.part["b"] = true; f.pods["b"] = []string{"shop/new"} })
		nextSlot()
		v = s.Current(t.Context())
		expect(t, "missing", missing(v), "b stale 30")
		expect(t, "pods of a part, while there is a whole one", pods(v, "shop", "new", ""), "")
		nextSlot()
		s.Current(t.Context())
		for _, what := range []string{"pods of a part, when the whole one is too old", "pods of the next part"} {
			nextSlot()
			v = s.Current(t.Context())
			expect(t, "missing", missing(v), "b truncated 0")
			expect(t, what, pods(v, "shop", "new", ""), "shop/new@b")
		}
		expect(t, "what a part does not have", candidates(v, "shop", "cart-b"), "b")
	})
}

// TestLocatePod checks that a query about a pod that ran a slot ago starts a round
// without waiting for it. A query about any other pod waits.
func TestLocatePod(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b", "c")
		s := f.open(t)
		find := func(pod string, slots, seconds int, want string) {
			t.Helper()
			s.Current(t.Context())
			synctest.Wait()
			for range slots {
				nextSlot()
			}
			f.count()
			began := time.Now()
			v := s.Locate(t.Context(), "shop", pod, math.MaxInt64)
			expect(t, pod, candidates(v, "shop", pod), want)
			if waited := time.Since(began); waited != time.Duration(seconds)*time.Second {
				t.Errorf("%s after %d slots: waited %v, want %d s", pod, slots, waited, seconds)
			}
			time.Sleep(time.Second)
			synctest.Wait()
			if rounds, _ := f.count(); (rounds == 1) != (slots > 0) {
				t.Errorf("%s after %d slots: %d rounds", pod, slots, rounds)
			}
		}
		v := s.Locate(t.Context(), "shop", "cart-a", math.MaxInt64)
		expect(t, "a pod, at the start", candidates(v, "shop", "cart-a"), "a")
		f.change(func() { f.slow["c"] = time.Second })
		find("cart-a", 0, 0, "a")
		find("cart-a", 1, 0, "a")
		find("cart-a", 2, 1, "a") // too long ago
		find("nobody", 1, 1, "")
		f.change(func() { f.pods["a"], f.pods["b"] = nil, append(f.pods["b"], "shop/cart-a") })
		find("cart-a", 1, 0, "a") // it has moved just now
		find("cart-a", 1, 0, "a b")
		f.change(func() { f.pods["b"] = f.pods["b"][:1] })
		find("cart-a", 1, 0, "a b")
		find("cart-a", 1, 1, "a b") // it runs no more: it may be anywhere

		s.Current(t.Context())
		nextSlot()
		f.change(func() { f.expected = []string{"a", "c"} })
		expect(t, "a pod of a node that is not expected any more", candidates(s.Locate(t.Context(), "shop", "cart-b", math.MaxInt64), "shop", "cart-b"), "")
	})
}

// TestRelist: now and then a node lists all of its pods again.
func TestRelist(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a")
		s := f.open(t)
		s.Current(t.Context())
		lists := 0
		for range 2*relistAfter/15 - 1 {
			f.count()
			nextSlot()
			s.Current(t.Context())
			if _, asked := f.count(); asked[0] == "a 0" {
				lists++
			}
		}
		if lists != 1 {
			t.Errorf("listed %d times in two hours less a slot, want once", lists)
		}
	})
}

// of is a chunk of a pod in a slot so many seconds later.
func of(pod string, later int64) func(int64) []byte {
	return func(slot int64) []byte { return rowOf(pod, slot+later) }
}

// TestUnlisted: a node that cannot read all names has its values, and counts as
// one that may have any pod.
func TestUnlisted(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b")
		f.unlisted["b"] = "bad disk"
		s := f.open(t)
		lists := 0
		for range relistFailed / 15 * 2 {
			f.count()
			v := s.Current(t.Context())
			if _, asked := f.count(); slices.Contains(asked, "b 0") {
				lists++
			}
			expect(t, "missing", missing(v), "")
			expect(t, "pods", pods(v, "", "", ""), "shop/cart-a@a shop/cart-b@b")
			expect(t, "who may have it", candidates(v, "shop", "cart-a"), "a b")
			nextSlot()
		}
		if lists != 2 {
			t.Errorf("asked %d times for all names in %v", lists, 2*relistFailed*time.Second)
		}
		f.change(func() { delete(f.unlisted, "b") })
		for range relistFailed / 15 {
			s.Current(t.Context())
			nextSlot()
		}
		expect(t, "who may have it", candidates(s.Current(t.Context()), "shop", "cart-a"), "a")
	})
}

// The index stays bounded however many pods end, and still finds them.
func TestManyNames(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b")
		s := f.open(t)
		for round := range 6 {
			var names []string
			for i := range wire.MaxListedPods * 2 / 3 {
				names = append(names, fmt.Sprintf("jobs/job-%d-%d", round, i))
			}
			f.change(func() { f.past["b"] = names })
			v := s.Current(t.Context())
			if places, _ := v.pods.Count(); places > maxEnded/2+2 {
				t.Errorf("%d places", places)
			}
			expect(t, "missing", missing(v), "")
			nextSlot()
		}
		expect(t, "who may have it", candidates(s.Current(t.Context()), "jobs", "job-5-7"), "b")
		f.change(func() { f.past["b"] = make([]string, wire.MaxListedPods+1) })
		nextSlot()
		v := s.Current(t.Context())
		expect(t, "missing after too long a list", missing(v), "")
		expect(t, "who may have any pod", candidates(v, "other", "unknown"), "b")
	})
}

// TestLies: what a node says wrong costs its own values only.
func TestLies(t *testing.T) {
	cases := map[string]struct {
		forged  func(slot int64) []byte
		missing string
		pods    string
	}{
		"not a chunk":         {func(int64) []byte { return []byte("teapot") }, "b truncated 0", "shop/cart-a@a"},
		"the same pod twice":  {of("shop/cart-b", 0), "", "shop/cart-a@a shop/cart-b@b"},
		"out of order":        {of("a/first", 0), "", "a/first@b shop/cart-a@a shop/cart-b@b"},
		"another UID":         {of("shop/cart-b/uid-2", 0), "", "shop/cart-a@a shop/cart-b@b shop/cart-b@b"},
		"a pod of the future": {of("shop/x", 7200), "b truncated 0", "shop/cart-a@a"},
		"a pod of the past":   {of("shop/x", -7200), "b truncated 0", "shop/cart-a@a"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				f := newFleet("a", "b")
				f.forged["b"] = c.forged
				v := f.open(t).Current(t.Context())
				expect(t, "missing", missing(v), c.missing)
				expect(t, "pods", pods(v, "", "", ""), c.pods)
			})
		})
	}
	t.Run("a node of the future", func(t *testing.T) {
		inBubble(t, func(t *testing.T) {
			f := newFleet("a", "b")
			f.late["b"] = -240 // an hour
			expect(t, "missing", missing(f.open(t).Current(t.Context())), "b truncated 0")
		})
	})
}

// Who asks for samples that cannot all be read finds out while they are being sent,
// when it is too late to say that they are not to be cached.
func TestNoTagOfUnreadableRows(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f := newFleet("a", "b")
		s := f.open(t)
		if s.Current(t.Context()).Tag() == "" {
			t.Error("no tag although all can be read")
		}
		f.change(func() {
			f.forged["b"] = func(slot int64) []byte {
				row := rowOf("shop/x", slot)
				return row[:len(row)-1]
			}
		})
		nextSlot()
		v := s.Current(t.Context())
		if v.Tag() != "" {
			t.Errorf("tag %s", v.Tag())
		}
		expect(t, "pods", pods(v, "", "", ""), "shop/cart-a@a shop/cart-b@b shop/x@b")
	})
}

// TestLocatePast checks when a query about the past can do without a round.
func TestLocatePast(t *testing.T) {
	down := func(f *fleet) { f.fault["b"] = errDown }
	cases := map[string]struct {
		before, after  func(*fleet) // change the fleet before and after the last round
		idle           time.Duration
		namespace, pod string
		to             int64 // seconds after the last round's slot
		rounds         int
		want           string
	}{
		"covered namespace":          {namespace: "db", want: "a"},
		"covered pod":                {namespace: "db", pod: "pg", want: "a"},
		"later period":               {namespace: "db", to: 15, rounds: 1, want: "a c"},
		"unknown namespace":          {namespace: "new", rounds: 1, want: "c"},
		"expired lists":              {namespace: "db", idle: time.Hour, rounds: 1, want: "a c"},
		"failed node":                {before: down, namespace: "db", want: "a b"},
		"failed node and a pod":      {before: down, namespace: "db", pod: "pg", rounds: 1, want: "a"},
		"late kubelet":               {before: func(f *fleet) { f.late["b"] = 1 }, namespace: "db", want: "a b"},
		"unlisted node":              {before: func(f *fleet) { f.unlisted["b"] = "bad disk" }, namespace: "db", want: "a b"},
		"node that is new":           {after: func(f *fleet) { f.expected = append(f.expected, "d") }, namespace: "db", rounds: 1, want: "a c"},
		"node that has failed since": {after: down, namespace: "db", want: "a"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				f := newFleet("a", "b", "c")
				f.pods["a"] = []string{"db/pg"}
				s := f.open(t)
				s.Current(t.Context())
				if c.before != nil {
					f.change(func() { c.before(f) })
				}
				nextSlot()
				slot := s.Current(t.Context()).Slot()
				f.change(func() {
					f.pods["c"] = []string{"db/replica", "new/pod"}
					if c.after != nil {
						c.after(f)
					}
				})
				time.Sleep(time.Minute + c.idle)
				f.count()
				v := s.Locate(t.Context(), c.namespace, c.pod, slot+c.to)
				expect(t, "candidates", candidates(v, c.namespace, c.pod), c.want)
				if rounds, _ := f.count(); rounds != c.rounds {
					t.Errorf("%d rounds, want %d", rounds, c.rounds)
				}
			})
		})
	}
}

func TestRestoredHistoryIsListed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f, now := newFleet("a"), time.Now().Unix()
		s := f.open(t)
		ring, restored := period.Period{From: now - 60, To: now + 600}, period.Period{From: now - 1800, To: now - 120}
		for _, c := range []struct {
			name           string
			periods        period.Set
			lists, indexed bool
		}{
			{"a new ring", period.Set{ring}, true, false},
			{"the next slot", period.Set{ring}, false, false},
			{"restored", period.Set{restored, ring}, true, true},
			{"lost again", period.Set{ring}, false, true},
			{"restored again", period.Set{restored, ring}, false, true},
		} {
			f.change(func() { f.periods, f.asked = c.periods, nil })
			nextSlot()
			n, _ := s.Current(t.Context()).On("a")
			if slices.Contains(f.asked, "a 0") != c.lists || n.Indexed().Contains(period.Set{restored}) != c.indexed {
				t.Errorf("%s: requests %q, indexed %v", c.name, f.asked, n.Indexed())
			}
		}
	})
}
