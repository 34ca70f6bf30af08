package roster

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// Each side is more than a small fleet, and one has no aggregator.
func TestLargePartitionHeals(t *testing.T) {
	const half = 35
	simulate(t, func(t *testing.T, f *fleet) {
		var cut atomic.Bool
		sideOf := func(addr netip.Addr) byte { return addr.As4()[3] % 2 }
		divide := func(c *Config) {
			side := sideOf(c.Bind)
			isFar := func(host string) bool { return sideOf(netip.MustParseAddr(host)) != side }
			c.Timing.GossipToTheDead = 0
			c.Wrap = func(t memberlist.NodeAwareTransport) memberlist.NodeAwareTransport { return &split{t, &cut, isFar} }
		}
		members := []member{f.start(identity.Aggregator, "aggregator", divide)}
		for i := range 2*half - 1 {
			members = append(members, f.start(identity.Agent, fmt.Sprint("node-", i), func(c *Config) {
				joining(members[0])(c)
				divide(c)
			}))
		}
		awaitAll(t, members...)

		cut.Store(true)
		for _, m := range members {
			await(t, m, "only its side", func(s *Snapshot) bool { return len(s.Members()) == half })
		}
		cut.Store(false)
		awaitAll(t, members...)
	})
}
