package agents

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// An agent is a live agent in the roster.
type agent struct {
	Endpoint
	start int64
}

// An Incarnation identifies one agent process by its address and start time.
type Incarnation struct {
	At netip.AddrPort
	// Start is the start time by the agent's clock, in Unix seconds.
	Start int64
}

func (a agent) incarnation() Incarnation { return Incarnation{At: a.At, Start: a.start} }

// Incarnation returns a node's live agent, or the zero value if the roster has none.
func (c *Client) Incarnation(node string) Incarnation {
	m, state := c.roster.Lookup(identity.Agent, node)
	if state != roster.Alive {
		return Incarnation{}
	}
	return agentOf(m.Member).incarnation()
}

// locate finds a node's agent in the roster.
func (c *Client) locate(node string) (agent, error) {
	m, state := c.roster.Lookup(identity.Agent, node)
	switch state {
	case roster.Alive:
		return agentOf(m.Member), nil
	case roster.Dead:
		return agent{}, &Error{Node: node, Outcome: coverage.Dead, Err: fmt.Errorf("its agent at %v stopped answering gossip %s", m.Addr, obs.Ago(time.Now(), m.At))}
	case roster.Left:
		return agent{}, &Error{Node: node, Outcome: coverage.NotInRoster, Err: fmt.Errorf("its agent at %v has left", m.Addr)}
	}
	// The roster lacks an agent that died before this aggregator started, or long ago.
	return agent{}, &Error{Node: node, Outcome: coverage.NotInRoster, Err: errors.New("its agent is down, or has not joined the roster")}
}

func agentOf(m roster.Member) agent {
	return agent{Endpoint: Endpoint{Node: m.Name, At: netip.AddrPortFrom(m.Addr, m.PeerPort)}, start: m.Start.Unix()}
}
