package inventory

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// setClocks sets the offset of the clocks of some agents.
func (f *fleet) setClocks(ahead time.Duration, agents ...string) {
	f.change(func() {
		for _, name := range agents {
			f.agents[name].ahead = ahead
		}
	})
}

func skewed(inv *Inventory, node string) period.Set { return inv.View().Register.Node(node).Skewed }

func TestWrongClockIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a", "b", "c")
		_, stop := f.start()
		at(1000)
		f.setClocks(5*time.Minute, "a")
		f.setClocks(10*time.Second, "b")
		at(1500)
		stop()
		inv, _ := f.start() // It does not know since when the clock is off, but the register does.
		at(2000)
		f.setClocks(0, "a")
		at(3000)
		// The samples of the time from 1000 to 2000 have times up to 2300. Polls are a minute apart.
		if got := skewed(inv, "a"); !got.Contains(set(1000, 2300)) || !set(900, 2400).Contains(got) {
			t.Errorf("the clock was off during %v", got)
		}
		if n := inv.View().Register.Node("a"); n.Ahead != 5*time.Minute || len(skewed(inv, "b")) > 0 {
			t.Errorf("a was %v ahead, and b was off during %v", n.Ahead, skewed(inv, "b"))
		}
	})
}

func TestClockThatWasAlwaysWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a", "b", "c")
		f.setClocks(5*time.Minute, "a")
		f.agents["b"].hangs, f.agents["c"].hangs = true, true
		at(1000)
		inv, _ := f.start()
		at(1100)
		if got := skewed(inv, "a"); len(got) > 0 {
			t.Errorf("no other agent has reported, but the clock was off during %v", got)
		}
		f.change(func() { f.agents["b"].hangs = false })
		at(1300)
		if got := skewed(inv, "a"); !got.Contains(set(0, 1200)) {
			t.Errorf("the clock was off during %v", got)
		}
	})
}

func TestOwnWrongClockIsNotRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		agents := []string{"a", "b", "c", "d", "e"}
		f := newFleet(t, agents...)
		f.setClocks(time.Hour, agents...)
		inv, _ := f.start()
		at(500)
		f.setClocks(0, agents...)
		for ahead := range time.Duration(120) { // It then drifts.
			f.setClocks(ahead*time.Second, agents...)
			time.Sleep(10 * time.Second)
		}
		if i := slices.IndexFunc(agents, func(name string) bool { return len(skewed(inv, name)) > 0 }); i >= 0 {
			t.Errorf("the clock of %s was off during %v", agents[i], skewed(inv, agents[i]))
		}
	})
}
