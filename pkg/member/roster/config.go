package roster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/netip"

	"github.com/hashicorp/memberlist"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// A Config configures a [Roster].
type Config struct {
	// Name is an agent's node name or an aggregator's pod name. An agent and an aggregator
	// may have the same name.
	Name string
	Role identity.Role
	// Bind is the listen address. Advertise is the address announced to other members, which
	// in Kubernetes is the pod's. Advertise defaults to Bind, because memberlist would
	// otherwise pick any private address of the machine.
	Bind, Advertise netip.Addr
	// Port is the gossip port, UDP and TCP. It is also the default port for Join and
	// Missing.
	Port int
	// PeerPort is the port of an agent's peer API. It is 0 for an aggregator.
	PeerPort uint16
	// Version is the program's version. It is announced as at most 24 bytes of printable
	// ASCII.
	Version string
	// Capabilities are announced to the other members.
	Capabilities Capabilities
	// Join lists the aggregators as addresses or DNS names, with optional ports. A name
	// stands for all its addresses. If Join is empty, the member waits for others to join
	// it.
	Join []string
	// Label identifies the cluster, in at most 255 bytes. Members with different labels
	// ignore each other.
	Label string
	// KeyFile holds the gossip keys (see [identity.GossipKeys]) and is reloaded when it
	// changes. Without KeyFile and Keys, gossip is neither encrypted nor authenticated.
	KeyFile string
	// Keys, if not nil, replaces KeyFile. It returns the current gossip keys, primary first,
	// and is polled for changes.
	Keys func() ([][]byte, error)
	// Missing returns the addresses, with optional ports, of expected members that are not
	// in the roster. An aggregator calls it every Timing.Heal, and more often after its start, from one
	// goroutine, and joins up to five of them. It may be nil.
	Missing func() []string
	// Resolve looks up a DNS name. The default is the system's resolver.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	// Timing defaults to DefaultTiming.
	Timing Timing

	// Wrap, if not nil, wraps memberlist's transport, for example to inject faults.
	Wrap func(memberlist.NodeAwareTransport) memberlist.NodeAwareTransport

	podIP string // POD_IP, for errors
}

// Validate returns all errors in the configuration.
func (c *Config) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if err := (identity.Peer{Role: c.Role, Name: c.Name}).Validate(); err != nil {
		errs = append(errs, err)
	}
	if !c.Bind.IsValid() || c.Bind.IsMulticast() {
		bad("--gossip-bind %v is not a valid listen address", c.Bind)
	}
	if a := c.Address(); a.Is4In6() || unroutable(a) {
		bad("--gossip-advertise %v is not an address that others can reach; in Kubernetes set POD_IP", a)
		if c.podIP != "" && !c.Advertise.IsValid() {
			bad("POD_IP %q is not one IP address (status.podIP)", c.podIP)
		}
	}
	if c.Port < 1 || c.Port > 65535 {
		bad("--gossip-port %d is not in 1 to 65535", c.Port)
	}
	if c.Role == identity.Agent && c.PeerPort == 0 {
		bad("an agent needs a peer port")
	}
	if len(c.Label) > memberlist.LabelMaxSize {
		bad("--cluster-label has %d bytes, at most %d", len(c.Label), memberlist.LabelMaxSize)
	}
	for _, entry := range c.Join {
		if _, _, err := splitTarget(entry, c.Port); err != nil {
			bad("--join: %w", err)
		}
	}
	return errors.Join(errs...)
}

// Address returns the address that is announced to other members.
func (c *Config) Address() netip.Addr {
	if c.Advertise.IsValid() {
		return c.Advertise
	}
	return c.Bind
}

// self returns this member's announced gossip address and port.
func (c *Config) self() netip.AddrPort { return netip.AddrPortFrom(c.Address(), uint16(c.Port)) }

// timing returns c.Timing or its default.
func (c *Config) timing() Timing {
	if c.Timing.ProbeInterval == 0 {
		return DefaultTiming()
	}
	return c.Timing
}

// memberlist returns memberlist's configuration, without delegates, keys and transport.
func (c *Config) memberlist(self life, logTo io.Writer) *memberlist.Config {
	t := c.timing()
	m := memberlist.DefaultLANConfig()
	m.Name = self.gossipName()
	m.BindAddr, m.BindPort = c.Bind.String(), c.Port
	m.AdvertiseAddr, m.AdvertisePort = c.Address().String(), c.Port
	m.Label = c.Label
	m.Logger = log.New(logTo, "", 0)
	// Compression allocates 64 KiB for every message, and messages have about 100 bytes.
	m.EnableCompression = false
	m.GossipInterval = 0 // the gossiper schedules gossip
	m.GossipNodes, m.GossipToTheDeadTime = t.GossipNodes, t.GossipToTheDead
	m.ProbeInterval, m.ProbeTimeout = t.ProbeInterval, t.ProbeTimeout
	m.SuspicionMult, m.SuspicionMaxTimeoutMult = t.SuspicionMult, t.SuspicionMaxMult
	m.PushPullInterval, m.TCPTimeout = t.PushPull, t.TCPTimeout
	if c.Role == identity.Agent {
		m.PushPullInterval = 0 // the repairer schedules exchanges
	}
	m.DeadNodeReclaimTime = t.DeadNodeReclaim
	m.HandoffQueueDepth, m.UDPBufferSize = t.HandoffQueueDepth, t.UDPBufferSize
	return m
}
