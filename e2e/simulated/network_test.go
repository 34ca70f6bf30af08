package simulated

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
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
	agents  map[netip.AddrPort]*memnet.Listener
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
		mu: new(sync.Mutex), members: map[string]roster.Member{}, agents: map[netip.AddrPort]*memnet.Listener{},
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
	n.members[m.Name], n.agents[netip.AddrPortFrom(m.Addr, m.PeerPort)] = m, l
	delete(n.departed, m.Name)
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
	delete(n.agents, netip.AddrPortFrom(m.Addr, m.PeerPort))
}

// A link is a member's way to the agents. It is safe for concurrent use.
type link struct {
	*network
	cut   map[netip.Addr]bool     // nothing passes there
	says  map[string]roster.State // by node: what gossip says, unless that it is alive
	conns map[net.Conn]netip.Addr
	from  netip.Addr // the member's address, if it is an agent
	// resets closes the connections that sever has interrupted, by address.
	resets map[netip.Addr][]func()
}

func (n *network) link(from netip.Addr) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &link{n, map[netip.Addr]bool{}, map[string]roster.State{}, map[net.Conn]netip.Addr{}, from, map[netip.Addr][]func(){}}
	n.links = append(n.links, l)
	return l
}

// watch returns the live agents sorted by name, and a channel that is closed when they change.
func (l *link) watch() (alive []roster.Member, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(l.members)) {
		_, said := l.says[node]
		if _, gone := l.departed[node]; !said && !gone {
			alive = append(alive, l.members[node])
		}
	}
	return alive, l.changed
}

// lookup is the roster's. Who is gone is so since a minute ago.
func (l *link) lookup(_ identity.Role, node string) (roster.Departure, roster.State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	member, known := l.members[node]
	state, said := l.says[node]
	m := roster.Departure{Member: member, At: time.Now().Add(-time.Minute)}
	switch d, gone := l.departed[node]; {
	case said:
		return m, state
	case gone:
		return roster.Departure{Member: member, At: d.at}, d.state
	case known:
		return m, roster.Alive
	}
	return m, roster.Unknown
}

// dial is a net.Dialer's.
func (l *link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	at := netip.MustParseAddrPort(address)
	l.mu.Lock()
	agent, cut := l.agents[at], l.cut[at.Addr()] || l.unplugged[at.Addr()] || l.unplugged[l.from]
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

// hear has gossip tell the aggregator what became of a node's agent.
func (l *link) hear(node string, state roster.State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.says[node] = state
	if state == roster.Alive {
		delete(l.says, node)
	}
	l.notify()
}
