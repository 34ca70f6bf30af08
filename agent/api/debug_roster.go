package api

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// joinWithin is how long an agent may take to join. It waits for up to half of that time,
// so that agents do not all join at once.
const joinWithin = time.Minute

// A Roster lists the members of the fleet. *roster.Snapshot implements it.
type Roster interface {
	Members() []roster.Member
	Departed() []roster.Departure
	Left() []roster.Departure
}

// rosterPage is /debug/roster.
type rosterPage struct {
	obs.Problems `json:"problems"`
	// Counts holds the number of members by role and state.
	Counts map[identity.Role]roleCounts `json:"counts"`
	// Members lists the live members, aggregators first.
	Members []roster.Member    `json:"members"`
	Dead    []roster.Departure `json:"dead"`
	Left    []roster.Departure `json:"left"`
	now     time.Time
	node    string
	waiting error // why this agent is not in the roster yet
}

type roleCounts struct {
	Alive int `json:"alive"`
	Dead  int `json:"dead"`
	Left  int `json:"left"`
}

func (p *Pages) roster() any {
	r := p.Roster()
	page := rosterPage{
		Members: notNil(r.Members()), Dead: notNil(r.Departed()), Left: notNil(r.Left()),
		now: time.Now(), node: p.Node,
	}
	slices.SortStableFunc(page.Members, func(a, b roster.Member) int { return cmp.Compare(rank(a.Role), rank(b.Role)) })
	slices.SortStableFunc(page.Dead, compareDeparture)
	slices.SortStableFunc(page.Left, compareDeparture)
	page.count()
	if p.Waiting != nil {
		page.waiting = p.Waiting()
	}
	page.Problems = page.findProblems()
	return page
}

func notNil[T any](list []T) []T { return append([]T{}, list...) }

// rank orders roles on the page. Aggregators come first, because they are few and matter
// most.
func rank(r identity.Role) int {
	if r == identity.Aggregator {
		return 0
	}
	return 1
}

// compareDeparture sorts aggregators first, and then by departure, newest first.
func compareDeparture(a, b roster.Departure) int {
	return cmp.Or(cmp.Compare(rank(a.Role), rank(b.Role)), b.At.Compare(a.At))
}

func (p *rosterPage) count() {
	p.Counts = map[identity.Role]roleCounts{identity.Agent: {}, identity.Aggregator: {}}
	add := func(role identity.Role, alive, dead, left int) {
		c := p.Counts[role]
		p.Counts[role] = roleCounts{c.Alive + alive, c.Dead + dead, c.Left + left}
	}
	for _, m := range p.Members {
		add(m.Role, 1, 0, 0)
	}
	for _, d := range p.Dead {
		add(d.Role, 0, 1, 0)
	}
	for _, d := range p.Left {
		add(d.Role, 0, 0, 1)
	}
}

// findProblems describes the roster problems that affect this node. Missing agents do not
// affect it, but without an aggregator it is not queried.
func (p *rosterPage) findProblems() []string {
	problems := []string{}
	if p.waiting != nil {
		return append(problems, "This agent is not in the roster yet, so this node is not queried and is missing from results: "+sentence(p.waiting.Error()))
	}
	if p.Counts[identity.Aggregator].Alive > 0 {
		return problems
	}
	// Date the problem from the last aggregator's departure, or else from the process's
	// start.
	var last *roster.Departure
	for _, list := range [][]roster.Departure{p.Dead, p.Left} {
		for i := range list {
			if d := &list[i]; d.Role == identity.Aggregator && (last == nil || d.At.After(last.At)) {
				last = d
			}
		}
	}
	const then = "so this node is not queried and is missing from results"
	if last != nil {
		how := "stopped responding"
		if slices.Contains(p.Left, *last) {
			how = "left"
		}
		return append(problems, fmt.Sprintf("No aggregator is in the roster%s, when %s %s, %s. See whether one is running, "+
			"and whether port 7946 (TCP and UDP, --gossip-port) is open between it and this node, both ways.", since(last.At), last.Name, how, then))
	}
	what, start := "No aggregator has been seen", p.start()
	if age := p.now.Sub(start); age >= 0 && age < joinWithin {
		return append(problems, fmt.Sprintf("%s yet: this agent started %s ago, and joins within a minute.", what, obs.Span(age)))
	}
	if !start.IsZero() {
		what += since(start) + ", when this agent started"
	}
	if len(p.Members) > 1 {
		what += fmt.Sprintf(" (but %s)", obs.Count(len(p.Members)-1, "other member"))
	}
	return append(problems, what+", "+then+". See, on page config, whether --join names the aggregators, --cluster-label is theirs, "+
		"and the file of --gossip-key-file has their key; whether one is running; and whether port 7946 (TCP and UDP, --gossip-port) is open "+
		`between it and this node, both ways. The agent's log says why joining fails ("roster not joined").`)
}

// start returns the start time of this process, or the zero time if it is unknown.
func (p *rosterPage) start() time.Time {
	for _, m := range p.Members {
		if len(p.Members) == 1 || m.Role == identity.Agent && m.Name == p.node {
			return m.Start
		}
	}
	return time.Time{}
}

// keys is /debug/keys. Aggregators read it while they rotate the gossip keys.
func (p *Pages) keys() any {
	page := roster.KeysInUse{Keys: []string{}}
	if p.Keys != nil {
		page.Keys = append(page.Keys, p.Keys()...)
	}
	return page
}
