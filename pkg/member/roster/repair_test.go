package roster

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestExchangesInThreeHours(t *testing.T) {
	for name, c := range map[string]struct {
		members, health int
		during          func(*repairer) // each exchange
		err             error
		startsInDoubt   bool
		want            int
	}{
		"alone":          {members: 1, want: 0},
		"small fleet":    {members: 3, want: 359},
		"large fleet":    {members: 5000, want: 3},
		"early doubt":    {members: 5000, startsInDoubt: true, want: 4},
		"probes fail":    {members: 5000, health: 1, want: 40},
		"exchanges fail": {members: 5000, err: errors.New("refused"), want: 40},
		"news is missed": {members: 5000, during: func(r *repairer) { r.table.changes++ }, want: 40},
		"lasting doubt":  {members: 5000, during: func(r *repairer) { r.inDoubt.Store(true) }, want: 40},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &repairer{timing: DefaultTiming(), table: new(table), inDoubt: new(atomic.Bool), health: func() int { return c.health }}
			for i := range c.members {
				r.self = netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i))
				r.table.entries = append(r.table.entries, &entry{state: Alive, gossip: r.self})
			}
			r.table.met.Store(c.members > 1)
			r.inDoubt.Store(c.startsInDoubt)
			exchanges := 0
			r.join = func(string) (int, error) {
				exchanges++
				if c.during != nil {
					c.during(r)
				}
				return 1, c.err
			}
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour)
			defer cancel()
			r.run(ctx)
			if exchanges != c.want {
				t.Errorf("%s: got %d exchanges, want %d", name, exchanges, c.want)
			}
		})
	}
}
