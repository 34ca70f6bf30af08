package expected

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A Snapshot is the state of the roster at one time. [*roster.Snapshot] implements it.
type Snapshot interface {
	// ByRole returns the live members with that role.
	ByRole(role identity.Role) []roster.Member
	// Departed returns the members that died and have not returned.
	Departed() []roster.Departure
}

// A Roster expects the nodes whose agents are alive or have died. It does not expect nodes
// whose agents left gracefully. The roster drops dead members after 24 h, and an
// aggregator that starts after their death has no record of them; use a [File] if that
// matters. A Roster is safe for concurrent use.
type Roster struct {
	snapshot func() Snapshot
}

// FromRoster returns a Roster that calls snapshot for the current members.
func FromRoster[S Snapshot](snapshot func() S) *Roster {
	return &Roster{func() Snapshot { return snapshot() }}
}

// Nodes returns the sorted names of the expected nodes. The caller owns the slice.
func (r *Roster) Nodes() []string {
	s := r.snapshot()
	alive, dead := s.ByRole(identity.Agent), s.Departed()
	nodes := make([]string, 0, len(alive)+len(dead))
	for _, m := range alive {
		nodes = append(nodes, m.Name)
	}
	for _, d := range dead {
		if d.Role == identity.Agent {
			nodes = append(nodes, d.Name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Unsupported returns nil, because every node in the roster runs the agent.
func (r *Roster) Unsupported() []coverage.Unsupported { return nil }

// Status names the roster.
func (r *Roster) Status() Status {
	return Status{Source: "the roster: agents that are alive or unreachable"}
}

// LastSeen returns the last addresses of the dead agents of nodes, for
// roster.Config.Missing. nodes must be sorted. Agents of other nodes are omitted.
func LastSeen(nodes []string, s Snapshot) []string {
	var addresses []string
	for _, d := range s.Departed() {
		if _, found := slices.BinarySearch(nodes, d.Name); found && d.Role == identity.Agent {
			addresses = append(addresses, d.Addr.String())
		}
	}
	return addresses
}
