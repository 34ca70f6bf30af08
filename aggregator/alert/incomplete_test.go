package alert

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAlertsAreIncompleteWithoutTheStore(t *testing.T) {
	for name, c := range map[string]struct{ readableAt, completeAt int }{
		"until it is read":                 {readableAt: 10, completeAt: 10},
		"until the rules have waited anew": {readableAt: 100, completeAt: 13},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env := scenario("x")
				_, kill := start(t, Config{}, env, new(inbox))
				after(7)
				kill()
				env.Store = link{env.Store, func() bool { return minuteOf(time.Now()) < c.readableAt }}
				m, _ := start(t, Config{}, env, new(inbox))
				for n := 7; n <= c.completeAt; n++ {
					after(n)
					firing := m.view.Load().count(Firing) == 1
					if complete := n == c.completeAt; m.Incomplete() == complete || firing != complete {
						t.Errorf("minute %d: incomplete is %v, and firing is %v", n, m.Incomplete(), firing)
					}
				}
			})
		})
	}
}
