package replicas

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// registered returns the node's entry in the register even if that has no periods, or nil.
func (n *Node) registered() *register.Node {
	if n.entry != nil {
		return n.entry
	}
	return n.view.Register.Node(n.name)
}

// Unsampled returns the unexpired time in p for which the node has labelled series but no samples. It is
// empty unless the query reads series.
func (n *Node) Unsampled(p period.Period) period.Set {
	r := n.registered()
	if r == nil || !slices.Contains(n.kinds, copies.Series) {
		return nil
	}
	p.From = max(p.From, time.Now().Unix()-r.Retention+expirySkew)
	return r.Unsampled.Within(p)
}

// Recorded returns the unexpired time in p for which the node has had samples or labelled series.
func (n *Node) Recorded(p period.Period) period.Set {
	if n.entry == nil {
		return n.Unsampled(p)
	}
	return n.entry.Within(p).Union(n.Unsampled(p))
}

// Deleted returns the time after each deletion of the node's Node, until another had its name.
func (n *Node) Deleted() period.Set {
	r := n.registered()
	switch {
	case r != nil && len(r.Listed) > 0:
		// The register lists a new Node only once its agent runs.
		return period.Of(period.Period{From: r.Listed[0].From, To: cmp.Or(n.created, register.Forever)}).Subtract(r.Listed)
	case n.End() != 0:
		return period.Set{{From: n.End(), To: register.Forever}}
	}
	return nil
}

// Vacancies returns the time from the last sample of each deleted Node until the creation of the next with its name. All series of
// the earlier Node end where such a period begins, as they did before the name returned.
func (n *Node) Vacancies() (found period.Set) {
	r := n.registered()
	if r == nil {
		return nil
	}
	for _, deleted := range n.Deleted() {
		vacancy := period.Period{To: deleted.To}
		for _, sampled := range r.Periods {
			// The next Node's first slot may begin before its creation.
			if sampled.From < deleted.From || sampled.To < deleted.To {
				vacancy.From = sampled.To
			} else {
				vacancy.To = min(vacancy.To, sampled.From)
			}
		}
		if vacancy.From != 0 && deleted.To != register.Forever {
			found = found.Union(period.Set{vacancy})
		}
	}
	return found
}

// Enabled returns the time in which the register has a source as on.
func (n *Node) Enabled(source string) period.Set {
	if r := n.registered(); r != nil {
		return r.Enabled(source)
	}
	return nil
}

// Disabled returns the time in which the register has a source as off.
func (n *Node) Disabled(source string) period.Set {
	if r := n.registered(); r != nil {
		return r.Disabled(source)
	}
	return nil
}

// Skewed returns the parts of p that a wrong clock of the node has affected, as far as the register has them.
func (n *Node) Skewed(p period.Period) (all []coverage.Absence) {
	r := n.registered()
	if r == nil {
		return nil
	}
	p.To = min(p.To, time.Now().Unix()+1)
	for _, q := range r.Skewed.Within(p) {
		offset := fmt.Sprintf("its clock was wrong, most recently %s the aggregators'", query.DescribeOffset(r.Ahead))
		all = append(all, coverage.Absence{Node: n.name, From: q.From, To: q.To, Why: coverage.WrongClock, Err: offset})
	}
	return all
}

// MayBeSkewed reports whether a clock that is off now may have affected more of p than [Node.Skewed] returns.
func (n *Node) MayBeSkewed(p period.Period, ahead time.Duration) bool {
	r := n.registered()
	return r == nil || len(r.Skewed) == 0 || p.To > time.Now().Add(-ahead.Abs()-unpolled).Unix()
}

// unpolled is the time that the register may lack of a running agent: two polls.
const unpolled = 2 * time.Minute

// Supplements returns the agents that have more of the query's other kinds in p than the agents of pieces.
func (n *Node) Supplements(p period.Period, pieces []agents.Piece) (more []string) {
	if len(n.kinds) == 0 {
		return nil
	}
	if r := n.registered(); r != nil { // Holders expire blocks later than the node's agent.
		p.From = max(p.From, time.Now().Unix()-r.Retention+expirySkew)
	}
	var offering []string
	if n.alive(n.name) && !n.own.failed {
		offering = append(offering, n.name)
	}
	for _, c := range n.usable() {
		offering = append(offering, c.Holder)
	}
	chosen := agentsOf(pieces)
	for _, kind := range n.kinds {
		has := n.Has(kind, slices.Concat(chosen, more))
		for _, agent := range offering {
			reported, assumed := n.blocks(agent, kind)
			if !slices.Contains(chosen, agent) && !slices.Contains(more, agent) && !has.Contains(reported.Within(p)) {
				more, has = append(more, agent), has.Union(assumed)
			}
		}
	}
	return more
}

func agentsOf(pieces []agents.Piece) []string {
	names := make([]string, len(pieces))
	for i, piece := range pieces {
		names[i] = piece.Agent
	}
	return names
}

// Has returns the time for which some agents are assumed to have the node's blocks of a kind.
func (n *Node) Has(kind copies.Kind, some []string) (has period.Set) {
	for _, agent := range some {
		_, assumed := n.blocks(agent, kind)
		has = has.Union(assumed)
	}
	return has
}

// blocks returns the periods of a kind that an agent has reported of the node, and the periods that it is assumed to
// have now. An agent that cannot report them is assumed to have all.
func (n *Node) blocks(agent string, kind copies.Kind) (reported, assumed period.Set) {
	a := n.view.Agent(agent)
	switch {
	case a == nil, !a.At.IsZero() && !a.Kinds.Known:
		return nil, period.Set{always}
	case agent == n.name && a.Stale: // It may have lost its disk.
		return a.Kinds.Of(kind).Periods, nil
	case agent == n.name:
		reported, assumed = a.Kinds.Of(kind).Periods, a.Has(kind)
	}
	for _, c := range n.copies() {
		if c.Holder == agent {
			reported, assumed = reported.Union(c.Kinds.Of(kind).Periods), assumed.Union(c.Has(kind))
		}
	}
	return reported, assumed
}
