package agents

import (
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// MaxWhere limits the conditions that are sent to agents, in bytes. A list of thousands of pods would
// otherwise be sent to thousands of nodes. The aggregator applies longer ones.
const MaxWhere = 4 << 10

// negotiate calls send with those of the wanted capabilities that the node's agent has.
//
// Older agents announce no capabilities, and their version is an arbitrary string.
// Such an agent first gets the full request. If it rejects that, send is called again
// without capabilities.
func (c *Client) negotiate(node string, want roster.Capabilities, send func(roster.Capabilities) error) error {
	if want == 0 {
		return send(0)
	}
	m, _ := c.roster.Lookup(identity.Agent, c.agentFor(node))
	have := m.Capabilities
	if have.Has(roster.CanBatch) {
		have |= roster.CanSum
	}
	if have != 0 {
		return send(want & have)
	}
	if err := send(want); Outcome(err) != coverage.VersionSkew {
		return err
	}
	return send(0)
}

// canAbridge reports whether an agent announces [roster.CanAbridge].
func (c *Client) canAbridge(agent string) bool {
	m, state := c.roster.Lookup(identity.Agent, agent)
	return state == roster.Alive && m.Capabilities.Has(roster.CanAbridge)
}

// required returns the capabilities that an agent needs to accept q.
func required(q model.Query) (need roster.Capabilities) {
	if q.Volumes || q.Metrics&model.Extended != 0 {
		need |= roster.CanSelectExtended
	}
	if q.Where != nil {
		need |= roster.CanFilter
	}
	if q.Sum {
		need |= roster.CanSum
	}
	return need
}

// restrict removes the parts of q that need other capabilities than have. It returns
// false if such an agent stores none of the requested data.
func restrict(q model.Query, have roster.Capabilities) (_ model.Query, ok bool) {
	if !have.Has(roster.CanFilter) {
		q.Where = nil // the aggregator filters the larger response
	}
	if q.Sum && !have.Has(roster.CanSum) {
		q.Sum, q.Step, q.Agg = false, 0, "" // the aggregator needs the slots to add them up
	}
	if have.Has(roster.CanSelectExtended) || !required(q).Has(roster.CanSelectExtended) {
		return q, true
	}
	q.Metrics &^= model.Extended
	return q, !q.Volumes && q.Metrics&^(1<<model.Measured) != 0
}
