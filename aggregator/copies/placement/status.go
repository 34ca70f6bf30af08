package placement

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// maxListed limits each list of /debug/copies.
const maxListed = 100

// A Status is the state of all copies at the last round.
type Status struct {
	obs.Problems `json:"problems"`
	// Round is zero before the first round.
	Round time.Time `json:"round"`
	// Wanted is the value of --copies.
	Wanted int `json:"wanted"`
	// Reachable counts the agents on staying nodes that report, and Silent those that should.
	Reachable int `json:"reachable"`
	Silent    int `json:"silent"`
	// Living and Departed count the nodes whose history some agent has. Short counts those with
	// fewer complete copies on staying agents than wanted, and Uncopied those with none.
	Living   int `json:"living"`
	Departed int `json:"departed"`
	Short    int `json:"short"`
	Uncopied int `json:"uncopied"`
	// These count copies. Surplus ones are no longer wanted, and Rejected ones have no valid grant.
	Complete int `json:"complete"`
	Making   int `json:"making"`
	Stalled  int `json:"stalled"`
	Trimmed  int `json:"trimmed"`
	Surplus  int `json:"surplus"`
	Rejected int `json:"rejected"`
	// UsedBytes is the size of all copies, BudgetBytes the space for them on staying holders, and
	// NeededBytes the size of the copies and blocks for which there is no room.
	UsedBytes   int64 `json:"usedBytes"`
	BudgetBytes int64 `json:"budgetBytes"`
	NeededBytes int64 `json:"neededBytes"`
	// ClusterHolders lists the best agents for the cluster log.
	ClusterHolders []string `json:"clusterHolders,omitempty"`
	// Nodes lists up to 100 nodes. Those with too few copies come first.
	Nodes []NodeStatus `json:"nodes"`
}

// A NodeStatus lists the copies of one node.
type NodeStatus struct {
	Node     string       `json:"node"`
	Departed bool         `json:"departed,omitempty"`
	Leaving  string       `json:"leaving,omitempty"`
	Copies   []CopyStatus `json:"copies"`
}

// A CopyStatus describes one copy.
type CopyStatus struct {
	Holder string `json:"holder"`
	// State is complete, making, stalled, trimmed or surplus.
	State string `json:"state"`
	// Leaving is set if the copy does not count because of its holder.
	Leaving bool   `json:"leaving,omitempty"`
	Bytes   int64  `json:"bytes"`
	Error   string `json:"error,omitempty"`
}

// causes holds the nodes and agents that each problem concerns.
type causes struct {
	noRoom, fewHolders, stalled, trimmed, rejected, noBudget []string
	holders                                                  int
	lastError                                                string
}

// summarize fills in the round's status.
func (r *round) summarize() {
	s := &r.status
	s.Round, s.Wanted, s.Nodes = r.now, r.copies, []NodeStatus{}
	var why causes
	for _, a := range r.agents {
		s.UsedBytes, s.Rejected = s.UsedBytes+a.Used, s.Rejected+len(a.Rejected)
		if len(a.Rejected) > 0 {
			why.rejected = append(why.rejected, a.Name)
		}
		if a.eligible && a.stays {
			s.BudgetBytes += a.Budget
			why.holders++
		} else if a.Budget == 0 && !a.excluded {
			why.noBudget = append(why.noBudget, a.Name)
		}
	}
	var others []NodeStatus
	for _, h := range r.histories {
		switch short := r.tally(h, &why); {
		case short && len(s.Nodes) < maxListed:
			s.Nodes = append(s.Nodes, r.describe(h))
		case !short && len(others) < maxListed:
			others = append(others, r.describe(h))
		}
	}
	s.Nodes = append(s.Nodes, others[:min(len(others), maxListed-len(s.Nodes))]...)
	s.Problems = r.problems(&why)
}

// tally counts a node and its copies, and reports whether it has too few.
func (r *round) tally(h *history, why *causes) (short bool) {
	s := &r.status
	for _, c := range h.all() {
		switch {
		case !c.wanted || r.copies == 0:
			s.Surplus++
		case c.state == complete:
			s.Complete++
		case c.state == making:
			s.Making++
		case c.state == trimmed:
			s.Trimmed++
		default:
			s.Stalled++
			why.stalled = append(why.stalled, c.Node+" on "+c.Holder)
			if c.Error != "" {
				why.lastError = fmt.Sprintf(" %s reports: %.200q.", c.Holder, c.Error)
			}
		}
		if c.EvictedBefore > h.window.From && c.wanted {
			why.trimmed = append(why.trimmed, c.Node+" on "+c.Holder)
		}
	}
	switch {
	case h.empty():
		return false
	case h.own != nil:
		s.Living++
	default:
		s.Departed++
	}
	have := h.count(func(c *holding) bool { return c.lasts() && c.state == complete })
	if have >= r.copies {
		return false
	}
	s.Short++
	s.Uncopied += int(bit(have == 0))
	planned := h.count(func(c *holding) bool { return c.lasts() && c.state != stalled })
	switch {
	case h.noRoom && planned < r.copies:
		s.NeededBytes += int64(r.copies-planned) * h.size
		why.noRoom = append(why.noRoom, h.node)
	case why.holders-int(bit(h.own != nil && h.own.eligible && h.own.stays)) < r.copies:
		why.fewHolders = append(why.fewHolders, h.node)
	}
	for _, c := range h.holdings {
		if c.lasts() && c.state == trimmed {
			s.NeededBytes += max(0, h.size-c.Bytes)
		}
	}
	return true
}

func (r *round) describe(h *history) NodeStatus {
	n := NodeStatus{Node: h.node, Departed: h.own == nil, Leaving: r.nodes[h.node].Leaving, Copies: []CopyStatus{}}
	for _, c := range h.all() {
		state := [...]string{complete: "complete", making: "making", trimmed: "trimmed", stalled: "stalled"}[c.state]
		if !c.wanted || r.copies == 0 {
			state = "surplus"
		}
		n.Copies = append(n.Copies, CopyStatus{Holder: c.Holder, State: state, Leaving: !c.lasts(), Bytes: c.Bytes, Error: c.Error})
	}
	return n
}

// problems describes each cause, with a remedy.
func (r *round) problems(why *causes) obs.Problems {
	s, problems := &r.status, obs.Problems{}
	if r.copies == 0 {
		return problems
	}
	add := func(names []string, one, format string, args ...any) {
		if len(names) > 0 {
			problems = append(problems, fmt.Sprintf(format, append([]any{obs.Count(len(names), one), obs.Some(names, len(names))}, args...)...))
		}
	}
	if !r.memory.minority.IsZero() {
		problems = append(problems, fmt.Sprintf("This aggregator reaches only %d of %d agents, so it drops no copies. See the page roster.", s.Reachable, s.Reachable+s.Silent))
	}
	if !r.listed && !r.holders.Empty() {
		problems = append(problems, "The nodes have not been listed, so --holders matches none and no copies are made. See the page roster.")
	}
	add(why.fewHolders, "node", "There are too few copies of %s (%s): --copies is %d, but only %s can hold copies, and none counts for its own node. "+
		"Leaving nodes, older agents and nodes that --holders excludes do not count. Add nodes, widen --holders or lower --copies.", r.copies, obs.Count(why.holders, "agent"))
	add(why.noRoom, "node", "There is no room for all copies of %s (%s). They need %s more, which is %s on each holder, and one holder keeps at most %d nodes, %d of them living. "+
		"Raise the agents' --max-copies-disk, or allow more holders.", obs.Bytes(s.NeededBytes), obs.Bytes(s.NeededBytes/int64(max(1, why.holders))), copies.MaxCopies, maxFollows)
	add(why.trimmed, "time", "Holders have deleted the oldest blocks of a copy for lack of room, %s (%s). Raise the agents' --max-copies-disk.")
	add(why.stalled, "transfer", "There is no progress in %s (%s).%s Check whether agents can connect to each other's peer port, and the holder's disk.", why.lastError)
	add(why.rejected, "agent", "There are copies without a valid grant on %s (%s). They are not used, and will be deleted. This is normal after the CA was replaced.")
	add(why.noBudget, "agent", "No copies can be stored on %s (%s). Check --max-copies-disk and the disk there.")
	return problems
}
