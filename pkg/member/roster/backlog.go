package roster

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// sinkAddress receives the packets that a [sink] discards. No member can have it.
	sinkAddress = "0.0.0.0:0"
	// maxTransmits is how often memberlist sends a message among up to 99,999 members.
	maxTransmits = 20
)

// A sink returns an error for each packet that it discards, so that a ping does not wait for a response.
var (
	errFullPacket = errors.New("discarded a full packet")
	errLastPacket = errors.New("discarded a packet with room for more messages")
)

// A quietJoin joins an agent to a fleet without broadcasting that fleet's roster.
//
// memberlist queues a message about each member that is new to this process, although the others have
// it already. Among 5000 members, that backlog fills about 10,000 packets.
type quietJoin struct {
	list       *memberlist.Memberlist
	updateNode func(timeout time.Duration) error
	gossiper   *gossiper
	tried      atomic.Bool
}

// join exchanges rosters with the member at addr. It is safe for concurrent use.
func (q *quietJoin) join(ctx context.Context, addr string) (int, error) {
	// An aggregator may have joined this agent just before its first attempt.
	isFirst := !q.tried.Swap(true)
	// What a member of a large fleet receives is news to that fleet, as after a partition.
	isNewcomer := isFirst || q.list.NumMembers() <= smallFleet
	n, err := q.list.Join([]string{addr})
	if isNewcomer && q.list.NumMembers() > smallFleet {
		q.discardBacklog(ctx)
		q.announce()
	}
	return n, err
}

// discardBacklog empties memberlist's queue, apart from half a packet. memberlist has no method for
// that, but it fills each ping with queued messages, and counts them as sent.
func (q *quietJoin) discardBacklog(ctx context.Context) {
	to := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(sinkAddress))
	for range maxTransmits * q.list.NumMembers() {
		_, err := q.list.Ping("", to)
		if !errors.Is(err, errFullPacket) || ctx.Err() != nil {
			return
		}
	}
}

// announce broadcasts this member's state. It replaces any discarded message about this member, such as
// the refutation of its death.
func (q *quietJoin) announce() {
	_ = q.updateNode(time.Millisecond) // after the timeout, the broadcast is still queued
	q.gossiper.wake()
}

// A sink is a transport that discards the packets to [sinkAddress].
type sink struct {
	memberlist.NodeAwareTransport
	packetBytes int // see [Timing.UDPBufferSize]
}

func (s sink) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	switch {
	case to.Addr != sinkAddress:
		return s.NodeAwareTransport.WriteToAddress(b, to)
	case len(b) > s.packetBytes/2: // Any message would fit in the other half.
		return time.Time{}, errFullPacket
	default:
		return time.Time{}, errLastPacket
	}
}
