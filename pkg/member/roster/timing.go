package roster

import (
	"math/bits"
	"time"
)

// smallFleet is the number of members up to which memberlist exchanges rosters every Timing.PushPull. Such a
// roster fills only a few packets.
const smallFleet = 32

// Timing holds the intervals and sizes of gossip. The zero value means [DefaultTiming].
// Any other value must set every field, so start from DefaultTiming or [LocalTiming].
type Timing struct {
	// GossipInterval is how often queued messages are sent, to GossipNodes
	// random members each time.
	GossipInterval time.Duration
	GossipNodes    int
	// GossipToTheDead is how long a dead member still receives gossip, so that it can refute
	// its death. memberlist then forgets it, but the roster does not.
	GossipToTheDead time.Duration
	// ProbeInterval is how often one member is probed. After ProbeTimeout without a
	// response, other members probe it too.
	ProbeInterval time.Duration
	ProbeTimeout  time.Duration
	// An unresponsive member is declared dead after SuspicionMult * log10(members) *
	// ProbeInterval. If few members confirm the suspicion, that takes up to SuspicionMaxMult
	// times as long.
	SuspicionMult    int
	SuspicionMaxMult int
	// PushPull is how often the full state is exchanged with one random member. It is
	// longer above 32 members, and most for agents; see [Timing.AgentPushPull].
	PushPull time.Duration
	// TCPTimeout bounds a join, a push/pull and a probe over TCP.
	TCPTimeout time.Duration
	// DeadNodeReclaim is how long a process must be dead before its gossip name is
	// accepted with a new address.
	DeadNodeReclaim time.Duration
	// HandoffQueueDepth is how many received messages may wait.
	HandoffQueueDepth int
	// UDPBufferSize is the size of the largest packet, in bytes.
	UDPBufferSize int

	// StartJitter is an agent's maximum delay before its first join. Aggregators never wait.
	StartJitter time.Duration
	// JoinJitter is an agent's maximum delay before it joins again, after the first join has
	// failed.
	JoinJitter time.Duration
	// Rejoin lists the times after the first join at which a member checks whether it has
	// joined, and retries if not. For an aggregator that starts alone, they count from the end of its early joins.
	Rejoin []time.Duration
	// An agent without a live aggregator joins again every RejoinAfter, plus a random time of up to
	// RejoinPerMember for each live member. A new aggregator that is alone does so every RejoinAfter.
	RejoinAfter, RejoinPerMember time.Duration
	// Heal is how often an aggregator joins missing members, and an agent that has never reached a
	// member tries again.
	Heal time.Duration
	// Exchange is how often an aggregator exchanges its roster with another aggregator,
	// while the roster changes.
	Exchange time.Duration

	// KeyPoll is how often the key file is read.
	KeyPoll time.Duration
	// Coalesce is the minimum interval between snapshots.
	Coalesce time.Duration
	// LeaveSpread is the delay between announcing a leave and leaving. A later message about
	// a member replaces an earlier one in the queue, so the announcement must reach all
	// members first.
	LeaveSpread time.Duration
	// LeaveTimeout bounds each of the two broadcasts of a leave, which take a
	// few rounds of gossip.
	LeaveTimeout time.Duration
	// Forget is how long a departed member stays in the roster.
	Forget time.Duration
}

// AgentPushPull returns how often an agent among some members exchanges its roster, unless it may have
// missed news. The interval grows as the roster does, so that an agent's traffic stays the same.
func (t Timing) AgentPushPull(members int) time.Duration {
	return max(t.frequentPushPull(members), t.PushPull*time.Duration(members/smallFleet))
}

// frequentPushPull returns memberlist's interval: one more PushPull for each doubling of a small fleet.
func (t Timing) frequentPushPull(members int) time.Duration {
	doublings := bits.Len(uint((members - 1) / smallFleet))
	return t.PushPull * time.Duration(1+doublings)
}

// DefaultTiming returns the timing for up to 5000 members in one network. The figures in
// its comments assume that size. A message about a member has 130 bytes, and 8 fit in a
// packet.
func DefaultTiming() Timing {
	return Timing{
		// A message is forwarded to 6 members every 200 ms. Since 7^5 > 5000, it reaches all
		// members in five rounds, or one second. memberlist's default of 3 needs seven rounds.
		// This also limits bursts to 5 rounds * 6 packets * 8 = 240 messages a second. Each
		// member sends each message 4 * ceil(log10(5001)) = 16 times.
		GossipInterval: 200 * time.Millisecond,
		GossipNodes:    6,
		// memberlist's default. A partition that heals within it heals by gossip.
		GossipToTheDead: 30 * time.Second,
		// Twice the default interval, because probes cause most of the idle cost: one ping and
		// one ack per interval. A member needs 10,000 s to probe all others, but on average
		// some member probes a dead one every 2 s.
		ProbeInterval: 2 * time.Second,
		// Twice the default, so that a member that gets no CPU for half a second is not
		// suspected. The other half of the interval is for indirect probes.
		ProbeTimeout: time.Second,
		// memberlist's defaults. A member that does not refute is dead after 4 * log10(5000) *
		// 2 s = 30 s if two others confirm the suspicion, which takes a few probe intervals.
		// Without confirmation it takes 6 times as long, 178 s.
		SuspicionMult:    4,
		SuspicionMaxMult: 6,
		// memberlist's default, which it multiplies by 1 + ceil(log2(5000/32)) = 9. An aggregator
		// then starts an exchange every 270 s, and an agent every 78 minutes. Each transfers up to 1 MB each way.
		PushPull: 30 * time.Second,
		// Long enough for a join to wait in a seed's queue during a mass start.
		TCPTimeout: 10 * time.Second,
		// A longer time would protect nothing, because a holder of the key can declare any name
		// dead. Only members without a start time in their name (see life) reuse a name.
		DeadNodeReclaim: time.Second,
		// Four times the default: a mass start brings thousands of messages at
		// once. 4096 of them are 0.5 MB.
		HandoffQueueDepth: 4096,
		// Below the default of 1400, for overlay networks with an MTU of 1280 to
		// 1450 and their headers.
		UDPBufferSize: 1200,
		// If a tenth of 5000 agents restart together, this gives 250 joins a second, which two
		// aggregators with one core each can serve. With JoinJitter's value, those agents would
		// be missing for longer than a slot.
		StartJitter: 2 * time.Second,
		// 5000 joins in 30 s are 170 a second, which two aggregators can also serve.
		JoinJitter: 30 * time.Second,
		// A backoff for an agent whose joins fail or whose seed dies at once. It also lets a
		// new aggregator find the others soon after they appear in DNS.
		Rejoin: []time.Duration{5 * time.Second, 10 * time.Second, 20 * time.Second, 40 * time.Second, 60 * time.Second},
		// One agent tries every 2 to 2.5 s, and a hundred together four times a second.
		RejoinAfter:     2 * time.Second,
		RejoinPerMember: 500 * time.Millisecond,
		// Half of the 60 s in which both sides of a partition should find each other.
		Heal: 30 * time.Second,
		// A third of a slot, so that a member that joins one aggregator soon appears on all.
		Exchange: 5 * time.Second,
		// A Secret takes up to a minute to reach a pod, and reading the file is cheap.
		KeyPoll: 10 * time.Second,
		// Each snapshot copies the member list, so there are at most four a second.
		Coalesce: 250 * time.Millisecond,
		// Ten rounds of gossip, twice as many as a message needs.
		LeaveSpread: 2 * time.Second,
		// Three rounds send a message 16 times. The remaining time allows for a queue.
		LeaveTimeout: 5 * time.Second,
		Forget:       24 * time.Hour, // as long as history is kept by default
	}
}

// LocalTiming returns the timing for tests and for a small fleet on one machine. A killed
// member is declared dead within about 3 s.
func LocalTiming() Timing {
	t := DefaultTiming()
	t.GossipInterval = 50 * time.Millisecond
	t.ProbeInterval = 250 * time.Millisecond
	t.ProbeTimeout = 100 * time.Millisecond
	t.SuspicionMult = 3
	t.SuspicionMaxMult = 2
	t.PushPull = 5 * time.Second
	t.TCPTimeout = 2 * time.Second
	t.DeadNodeReclaim = 250 * time.Millisecond
	t.StartJitter, t.JoinJitter = 0, 0
	t.Rejoin = []time.Duration{250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 3 * time.Second}
	t.RejoinAfter, t.RejoinPerMember = 500*time.Millisecond, 50*time.Millisecond
	t.Heal, t.Exchange = time.Second, 250*time.Millisecond
	t.KeyPoll = 100 * time.Millisecond
	t.Coalesce = 50 * time.Millisecond
	t.LeaveSpread = 200 * time.Millisecond
	t.LeaveTimeout = 2 * time.Second // reached only on a busy machine
	return t
}
