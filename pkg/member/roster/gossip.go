package roster

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"
	_ "unsafe" // for linkname

	"github.com/hashicorp/memberlist"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// A gossiper makes memberlist send gossip only while messages are queued. memberlist's
// own timer would wake an idle process five times a second, which costs more than all
// other gossip work, and was most of an idle agent's CPU time. Every node pays that cost,
// and the agents' total is what limits Rollcall in a large cluster (docs/performance.md).
type gossiper struct {
	pending chan struct{} // holds a token after a packet or an event, which may queue messages
	sent    atomic.Uint64 // packets
}

func newGossiper() *gossiper { return &gossiper{pending: make(chan struct{}, 1)} }

// wake signals that messages may be queued. It never blocks.
func (g *gossiper) wake() {
	select {
	case g.pending <- struct{}{}:
	default:
	}
}

// run sends gossip until ctx ends. After each wake, it sends at once and then at each
// interval until the queue is empty.
func (g *gossiper) run(ctx context.Context, list *memberlist.Memberlist, interval time.Duration) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.pending:
		}
		// Let memberlist process the packet first. If it does not, the next packet, such as a
		// probe, comes soon enough. Urgent messages cause an event, which wakes the gossiper
		// too.
		runtime.Gosched()
		for before := g.sent.Load(); ; before = g.sent.Load() {
			gossip(list)
			if g.sent.Load() == before || !sleep.For(ctx, interval) {
				break
			}
		}
	}
}

// gossip sends the queued messages to some members. memberlist does not export it, and
// offers no other way to send only those messages.
//
//go:linkname gossip github.com/hashicorp/memberlist.(*Memberlist).gossip
func gossip(*memberlist.Memberlist)
