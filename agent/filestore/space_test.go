package filestore

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 9), newAgent(t, "holder", ample)
		holder.mustFetch("n", node)
		holder.Expire(start + block + 1)
		holder.has("n", 3, 9)
		if got := holder.report("n").Namespaces; !slices.Equal(got, []string{"ns1", "ns2"}) {
			t.Errorf("namespaces %v", got)
		}
		if n := holder.mustFetch("n", node); n != headerSize {
			t.Errorf("%d bytes were fetched again", n)
		}
		time.Sleep(expireAlone)
		holder.has("n", 3, 9)
		time.Sleep(block * time.Second)
		holder.has("n", 6, 9)
	})
}

func TestExpireWithoutAggregators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holder := newAgent(t, "holder", ample)
		holder.mustFetch("n", newAgent(t, "n", ample).sample(0, 3))
		must(t, holder.Hold("empty", "grant"))
		time.Sleep(holder.cfg.Retention + block*time.Second)
		holder.has("n", 0, 3)
		time.Sleep(expireAlone + tidyEvery)
		if names := holder.disk.list("copies"); len(holder.Copies()) > 0 || len(names) > 1 {
			t.Errorf("left: %v, files %v", holder.Copies(), names)
		}
	})
}

func TestBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const budget = 3*copyOverhead + 6*pageSize // three copies, six blocks
		a, b := newAgent(t, "a", ample).sample(0, 12), newAgent(t, "b", ample).sample(0, 12)
		holder := newAgent(t, "holder", budget)
		holder.mustFetch("holder", newAgent(t, "holder", ample).sample(0, 6))
		holder.mustFetch("a", a)
		holder.mustFetch("b", b)
		for range 2 {
			holder.has("holder", 0, 6)
			holder.has("a", 6, 12)
			holder.has("b", 6, 12)
			if got := holder.report("a").EvictedBefore; got != start+2*block {
				t.Errorf("EvictedBefore is %d", got-start)
			}
			if n := holder.mustFetch("a", a) + holder.mustFetch("b", b); n != 2*headerSize {
				t.Errorf("%d bytes were fetched again", n)
			}
			if used := holder.disk.used("copies"); used > budget {
				t.Errorf("%d bytes are used", used)
			}
			holder.restart(func() {})
		}
		holder.Drop("b")
		holder.Drop("holder")
		time.Sleep(refetchAfter + tidyEvery)
		holder.mustFetch("a", a)
		holder.has("a", 0, 12)
	})
}

func TestRingKeepsItsSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 12), newAgent(t, "holder", ample)
		stop := holder.follow(node)
		holder.disk.capacity.Store(holder.cfg.Ring.Reserve() + 3*pageSize) // the state and two blocks
		time.Sleep(tidyEvery)
		holder.has("n", 6, 12)
		if got := holder.Budget(); got != copyOverhead+2*pageSize {
			t.Errorf("the budget is %d", got)
		}
		holder.disk.capacity.Store(1)
		time.Sleep(tidyEvery)
		node.sample(12, 13)
		if err := stop(); !errors.Is(err, ErrNoRoom) {
			t.Errorf("the transfer ended with %v", err)
		}
		holder.has("n", 0, 0)
	})
}

func TestNoBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgent(t, "holder", 0)
		if err := a.Hold("n", "grant"); !errors.Is(err, ErrNoRoom) || len(a.disk.list("")) > 0 {
			t.Errorf("%v, files %v", err, a.disk.list(""))
		}
	})
}
