package roster

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// A tap counts the names in the packets that a member sends.
type tap struct {
	memberlist.NodeAwareTransport
	residents, newcomers atomic.Int64
}

func (t *tap) wrap(inner memberlist.NodeAwareTransport) memberlist.NodeAwareTransport {
	t.NodeAwareTransport = inner
	return t
}

func (t *tap) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	t.residents.Add(int64(bytes.Count(b, []byte("resident"))))
	t.newcomers.Add(int64(bytes.Count(b, []byte("newcomer"))))
	return t.NodeAwareTransport.WriteToAddress(b, to)
}

// startLarge starts an aggregator, which is the first result, and more agents than a small fleet has.
func (f *fleet) startLarge() []member {
	members := []member{f.start(identity.Aggregator, "aggregator", nil)}
	for i := range smallFleet + 8 {
		members = append(members, f.start(identity.Agent, fmt.Sprint("resident-", i), joining(members[0])))
	}
	awaitAll(f.t, members...)
	return members
}

func TestNewcomerBroadcastsOnlyItself(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		members := f.startLarge()
		var sent tap
		newcomer := f.start(identity.Agent, "newcomer", func(c *Config) {
			joining(members[0])(c)
			c.Timing.ProbeInterval = time.Hour // Probes have names too.
			c.Wrap = sent.wrap
		})
		awaitAll(t, append(members, newcomer)...)
		time.Sleep(time.Second)

		// One round of gossip may precede the end of the join.
		const transmits = 8
		whole := transmits * int64(len(members)-1)
		if got := sent.residents.Load(); got > whole/3 {
			t.Errorf("it sent %d messages about others; the whole roster takes %d", got, whole)
		}
		if got := sent.newcomers.Load(); got < transmits {
			t.Errorf("it sent %d messages about itself, want at least %d", got, transmits)
		}
	})
}
