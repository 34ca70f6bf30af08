package promql

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAllowanceFallsWithTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for nodes, want := range map[int]int{3: 7200, 100: 7200, 5000: 144} {
			a := newAllowances()
			allowed := 0
			for a.charge(allowanceKey{}, 1, 0, nodes) == nil {
				allowed++
			}
			if allowed < want || allowed > want+1 { // The last one may exceed it.
				t.Errorf("%d nodes: %d selectors are allowed at once, want %d", nodes, allowed, want)
			}
		}
	})
}

func TestDebtOfOneQueryIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAllowances()
		charge := func() error { return a.charge(allowanceKey{}, 256, 14*24*time.Hour, 5000) }
		if first, second := charge(), charge(); first != nil || second == nil {
			t.Errorf("got the errors %v and %v, want only the second", first, second)
		}
		time.Sleep(maxDebt + time.Second)
		if err := charge(); err != nil {
			t.Error(err)
		}
	})
}
