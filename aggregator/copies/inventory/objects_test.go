package inventory

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
)

func TestReusedNameKeepsItsEarlierCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a", "b")
		inv, stop := f.start()
		expectCPUs := func(what, want string) {
			t.Helper()
			got := ""
			for n := range inv.Objects(f).Nodes() {
				for _, m := range append(n.Earlier, n) {
					for _, p := range m.Periods {
						got += fmt.Sprintf("%s[%d,%d)=%v ", m.Name, p.From-epoch, min(p.To-epoch, 9999), hardware.AmountOf(m.Capacity, "cpu"))
					}
				}
			}
			if got != want {
				t.Errorf("%s:\n got %q\nwant %q", what, got, want)
			}
		}
		remove := func(second int64) {
			at(second)
			f.kill("a")
			f.delete("a")
			at(second + 100)
		}
		remove(1000)
		f.add("a")
		f.change(func() { f.agents["a"].cpus = 4 })
		expectCPUs("before its agent has reported", "a[0,1000)=4 a[1100,9999)=8 ")
		at(1200)
		expectCPUs("later", "a[0,1000)=4 a[1100,9999)=8 ")
		remove(2000)
		stop()
		inv, _ = f.start()
		expectCPUs("after its deletion and a restart", "a[0,1000)=4 a[1100,2000)=8 ")
	})
}
