package simulated

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

// A network is where agents are and who reaches them. It is safe for concurrent use.
type network struct {
	mu      *sync.Mutex
	members map[string]roster.Member // by node; those that are gone, too
	// aggregators holds those that run, by name.
	aggregators map[string]roster.Member
	listeners   map[netip.AddrPort]*memnet.Listener
	// departed holds the agents that gossip reports as gone to everyone, by node.
	departed  map[string]departure
	unplugged map[netip.Addr]bool
	links     []*link
	changed   chan struct{} // closed when gossip reports a change
}

type departure struct {
	state roster.State
	at    time.Time
}

func newNetwork() network {
	return network{
		mu: new(sync.Mutex), members: map[string]roster.Member{}, aggregators: map[string]roster.Member{}, listeners: map[netip.AddrPort]*memnet.Listener{},
		departed: map[string]departure{}, unplugged: map[netip.Addr]bool{}, changed: make(chan struct{}),
	}
}

// notify wakes those who watch the roster. The caller holds n.mu.
func (n *network) notify() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// enter has an agent answer, and gossip know of it.
func (n *network) enter(m roster.Member, l *memnet.Listener) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.members[m.Name], n.listeners[netip.AddrPortFrom(m.Addr, m.PeerPort)] = m, l
	delete(n.departed, m.Name)
	n.notify()
}

// listen returns a listener that all members can dial.
func (n *network) listen(at netip.AddrPort) *memnet.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[at] = memnet.Listen(at)
	return n.listeners[at]
}

// enterAggregator lets gossip report an aggregator.
func (n *network) enterAggregator(m roster.Member) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.aggregators[m.Name] = m
	n.notify()
}

// removeAggregator lets gossip forget an aggregator.
func (n *network) removeAggregator(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.aggregators, name)
	n.notify()
}

// announceStop lets gossip report that a node's agent is stopping.
func (n *network) announceStop(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.members[node]
	m.Stopping = true
	n.members[node] = m
	n.notify()
}

// depart lets gossip report that the agent at an address is gone, unless its node has a new one.
func (n *network) depart(node string, at netip.Addr, state roster.State) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.members[node].Addr == at {
		n.departed[node] = departure{state, time.Now()}
		n.notify()
	}
}

// unplug silently drops all packets from and to an address, for good.
func (n *network) unplug(at netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unplugged[at] = true
	for _, l := range n.links {
		for c, to := range l.conns {
			if to == at || l.from == at {
				memnet.Sever(c)
				delete(l.conns, c)
			}
		}
	}
}

// leave has a node's agent answer no more. Gossip says nothing yet.
func (n *network) leave(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.members[node]
	delete(n.listeners, netip.AddrPortFrom(m.Addr, m.PeerPort))
}

// isListening reports whether a node's agent runs. Another goroutine may be stopping it.
func (n *network) isListening(node string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.members[node]
	return n.listeners[netip.AddrPortFrom(m.Addr, m.PeerPort)] != nil
}

// A link is one member's view of the network. It implements [app.Gossip], and is safe for concurrent use.
type link struct {
	*network
	cut   map[netip.Addr]bool  // nothing passes there
	heard map[string]departure // by node: what gossip reports to this member alone
	conns map[net.Conn]netip.Addr
	from  netip.Addr // the member's address, if it is an agent
	// resets closes the connections that sever has interrupted, by address.
	resets map[netip.Addr][]func()
	// snapshot is the roster for as long as the network's channel changed equals snapshotOf.
	snapshot   *roster.Snapshot
	snapshotOf chan struct{}
}

func (n *network) link(from netip.Addr) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &link{
		network: n, from: from, cut: map[netip.Addr]bool{}, heard: map[string]departure{},
		conns: map[net.Conn]netip.Addr{}, resets: map[netip.Addr][]func(){},
	}
	n.links = append(n.links, l)
	return l
}

func (l *link) Joined() bool     { return true }
func (l *link) KeyIDs() []string { return nil }

func (l *link) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

func (l *link) Snapshot() *roster.Snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.snapshotOf != l.changed {
		l.snapshot, l.snapshotOf = roster.NewSnapshot(l.allMembers), l.changed
	}
	return l.snapshot
}

// allMembers yields the aggregators and agents with their states. The caller holds l.mu.
func (l *link) allMembers(yield func(roster.Departure, roster.State) bool) {
	for _, m := range l.aggregators {
		if !yield(roster.Departure{Member: m}, roster.Alive) {
			return
		}
	}
	for node, m := range l.members {
		d := l.stateOf(node)
		if !yield(roster.Departure{Member: m, At: d.at}, d.state) {
			return
		}
	}
}

// stateOf returns the state of a node's agent. The caller holds l.mu.
func (l *link) stateOf(node string) departure {
	if d, ok := l.heard[node]; ok {
		return d
	}
	if d, ok := l.departed[node]; ok {
		return d
	}
	return departure{state: roster.Alive}
}

func (l *link) lookup(role identity.Role, name string) (roster.Departure, roster.State) {
	return l.Snapshot().Lookup(role, name)
}

// dial is a net.Dialer's.
func (l *link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	at := netip.MustParseAddrPort(address)
	l.mu.Lock()
	agent, cut := l.listeners[at], l.cut[at.Addr()] || l.unplugged[at.Addr()] || l.unplugged[l.from]
	l.mu.Unlock()
	switch to := net.TCPAddrFromAddrPort(at); {
	case cut:
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: to, Err: ctx.Err()}
	case agent == nil:
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: to, Err: syscall.ECONNREFUSED}
	}
	c, err := agent.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[c] = at.Addr()
	return c, nil
}

// lose has nothing pass between the aggregator and a node's agent, or everything
// again. Gossip does not notice.
func (l *link) lose(node string, lost bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := l.members[node].Addr
	l.cut[at] = lost
	for c, to := range l.conns {
		if lost && to == at {
			_ = c.Close()
			delete(l.conns, c)
		}
	}
}

// sever is like lose, but open connections hang until the link is restored.
func (l *link) sever(node string, severed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := l.members[node].Addr
	for _, reset := range l.resets[at] {
		reset()
	}
	l.cut[at], l.resets[at] = severed, nil
	for c, to := range l.conns {
		if severed && to == at {
			l.resets[at] = append(l.resets[at], memnet.Sever(c))
			delete(l.conns, c)
		}
	}
}

// hear lets gossip report to this member that a node's agent has a state.
func (l *link) hear(node string, state roster.State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heard[node] = departure{state, time.Now()}
	if state == roster.Alive {
		delete(l.heard, node)
	}
	l.notify()
}
