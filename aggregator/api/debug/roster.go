package debug

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/expected"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// fullRosterPath serves the roster page with complete lists.
const fullRosterPath = "/debug/roster/all"

// rosterPage is /debug/roster. It compares the expected nodes with the live agents.
type rosterPage struct {
	obs.Problems `json:"problems"`
	// Source describes the source of the expected nodes.
	Source expected.Status `json:"source"`
	Counts rosterCount     `json:"counts"`
	// Missing lists the expected nodes without a live agent: first the dead, then those that left,
	// then the unknown. Within each group, the most recent come first.
	Missing []missingNode `json:"missing"`
	// Unexpected lists the agents whose nodes are not expected. They are not queried.
	Unexpected []roster.Member `json:"unexpected"`
	// Unsupported are nodes that cannot run the agent.
	Unsupported []coverage.Unsupported `json:"unsupported"`
	// Aggregators and Agents list the live members, including this aggregator.
	Aggregators []roster.Member `json:"aggregators"`
	Agents      []roster.Member `json:"agents,omitempty"`
	// All is the path of the complete lists. It is set if the lists may be truncated.
	All string `json:"all,omitempty"`

	now time.Time
}

// rosterCount counts all entries, including those of truncated lists.
type rosterCount struct {
	// Expected nodes are Found, or Dead, Left or Unknown.
	Expected int `json:"expected"`
	Found    int `json:"found"`
	Dead     int `json:"dead"`
	Left     int `json:"left"`
	Unknown  int `json:"unknown"`
	// Agents alive are Found, or Unexpected.
	Agents      int `json:"agents"`
	Unexpected  int `json:"unexpected"`
	Aggregators int `json:"aggregators"`
	Unsupported int `json:"unsupported"`
}

// missingNode is an expected node without a live agent.
type missingNode struct {
	Node string `json:"node"`
	// Why is "dead", "left" or "unknown". Since is when this aggregator observed the change, and is
	// zero for an unknown node.
	Why   string    `json:"why"`
	Since time.Time `json:"since,omitzero"`
	// Last is the agent's last entry in the roster.
	Last *roster.Member `json:"last,omitempty"`

	state roster.State
}

// members lists current and former members. [roster.Snapshot] implements it.
type members interface {
	// ByRole returns the live members, sorted by name.
	ByRole(role identity.Role) []roster.Member
	// Departed returns the dead members, and Left those that left gracefully.
	Departed() []roster.Departure
	Left() []roster.Departure
}

// compare builds the page with complete lists.
func compare(e Expected, known members, now time.Time) rosterPage {
	agents, nodes := known.ByRole(identity.Agent), e.Nodes()
	p := rosterPage{
		Source: e.Status(), Missing: []missingNode{}, Unexpected: []roster.Member{}, Unsupported: append([]coverage.Unsupported{}, e.Unsupported()...),
		Aggregators: known.ByRole(identity.Aggregator), Agents: agents, now: now,
	}
	here := make(map[string]bool, len(agents))
	for _, m := range agents {
		here[m.Name] = true
	}
	gone := map[string]missingNode{}
	for state, list := range map[roster.State][]roster.Departure{roster.Dead: known.Departed(), roster.Left: known.Left()} {
		for _, d := range list {
			if d.Role == identity.Agent {
				gone[d.Name] = missingNode{Node: d.Name, Since: d.At, Last: &d.Member, state: state}
			}
		}
	}
	counts := map[roster.State]int{}
	for _, node := range nodes {
		if here[node] {
			continue
		}
		m, ok := gone[node]
		if !ok {
			m = missingNode{Node: node, state: roster.Unknown}
		}
		m.Why = m.state.String()
		p.Missing = append(p.Missing, m)
		counts[m.state]++
	}
	for _, m := range agents {
		if _, wanted := slices.BinarySearch(nodes, m.Name); !wanted {
			p.Unexpected = append(p.Unexpected, m)
		}
	}
	slices.SortStableFunc(p.Missing, func(a, b missingNode) int {
		return cmp.Or(cmp.Compare(order(a.state), order(b.state)), b.Since.Compare(a.Since), cmp.Compare(a.Node, b.Node))
	})
	p.Counts = rosterCount{
		Expected: len(nodes), Found: len(nodes) - len(p.Missing), Dead: counts[roster.Dead], Left: counts[roster.Left], Unknown: counts[roster.Unknown],
		Agents: len(agents), Unexpected: len(p.Unexpected), Aggregators: len(p.Aggregators), Unsupported: len(p.Unsupported),
	}
	p.Problems = p.diagnose()
	return p
}

// order ranks states so that the likeliest recent failure comes first.
func order(s roster.State) int {
	return slices.Index([]roster.State{roster.Dead, roster.Left, roster.Unknown}, s)
}

// cut truncates each list to [coverage.MaxListed] entries, and omits the live agents.
func (p rosterPage) cut() rosterPage {
	n := min(len(p.Missing), coverage.MaxListed)
	u := min(len(p.Unexpected), coverage.MaxListed)
	s := min(len(p.Unsupported), coverage.MaxListed)
	p.Missing, p.Unexpected, p.Unsupported, p.Agents, p.All = p.Missing[:n:n], p.Unexpected[:u:u], p.Unsupported[:s:s], nil, fullRosterPath
	return p
}

// fullRoster serves the page as JSON with complete lists, which is a megabyte for 5000 nodes.
func (p *Pages) fullRoster(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, compare(p.Expected, p.Roster(), time.Now()))
}
