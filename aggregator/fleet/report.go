package fleet

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// coverage returns the part of a plan's coverage that does not depend on its node periods.
func (p *plan) coverage() coverage.Coverage {
	c := coverage.Coverage{Expected: p.offRoute, Answered: p.offRoute, Nodes: make([]string, 0, len(p.nodePeriods)), KnownSince: p.knownSince}
	for _, u := range p.unnamed {
		c.Expected, c.Answered = c.Expected+1, c.Answered+1
		c.Lost = append(c.Lost, coverage.Absence{Node: obs.Count(u.Nodes, "unnamed node"), From: u.From, To: u.To, Why: coverage.NoRoom})
	}
	return c
}

// report adds a node period of the node to a coverage, after the run. The node is not counted if it did
// not exist in that period, unless the query names it. whole reports whether it existed, and is not missing.
func (r *nodeQuery) report(c *coverage.Coverage, t NodePeriod) (counted, whole bool) {
	if r.steady {
		c.Expected++
		c.Asked++
		c.Answered++
		c.Nodes = append(c.Nodes, r.node)
		return true, true
	}
	p := t.period()
	early := r.precedesNode(t)
	if early {
		p = t.evaluated()
	}
	unkept := r.unkept.Within(p)
	var expired period.Set
	if r.probe == "" { // Otherwise, the node has another node period for that time.
		expired = r.replicas.Expired(p)
	}
	var skewed []coverage.Absence
	if !r.timeless {
		skewed = r.replicas.Skewed(p)
	}
	if t.dated && r.direct != nil {
		skewed = append(skewed, r.direct.Skewed(r.node, t.period(), t.evaluated().To-1)...)
	}
	hasLosses := len(unkept)+len(expired)+len(skewed) > 0
	// An older agent lists no periods, so only its data shows that it has outlived an earlier Node.
	hasData := r.merged || r.returnedSamples
	absent := !hasLosses && (early || r.replicas.Absent(p))
	existed := hasLosses || r.ahead != 0 || r.replicas.Existed(p)
	if absent {
		existed = hasData || early && r.fromCopy()
	}
	if !t.named && !existed {
		return false, false
	}
	c.Expected++
	c.Nodes = append(c.Nodes, r.node)
	if r.asked {
		c.Asked++
	}
	hasOnlyLaterData := early && r.replicas.HasPeriods()
	if absent && (!hasData || hasOnlyLaterData) { // Whatever its agent reports concerns a later time.
		c.Answered++
		return true, false
	}
	served := r.replicas.Served(r.pieces)
	copied := r.fromCopy() && len(served.Intersect(r.replicas.Needed(p))) > 0
	if copied {
		c.FromCopies++
	}
	accounted := served
	if len(r.exempt) > 0 {
		accounted = served.Union(r.exempt)
	}
	rest := r.replicas.Rest(p, accounted)
	for _, e := range expired.Subtract(accounted) {
		c.Lost = append(c.Lost, coverage.Absence{Node: r.node, From: e.From, To: e.To, Why: coverage.Expired})
	}
	c.Lost = append(c.Lost, rest.Lost...)
	for _, u := range unkept {
		c.Lost = append(c.Lost, coverage.Absence{Node: r.node, From: u.From, To: u.To, Why: coverage.NoAgent})
	}
	if !r.timeless && r.ahead != 0 && r.replicas.MayBeSkewed(p, r.ahead) {
		why := query.ClockError{Ahead: r.ahead}
		c.Missing = append(c.Missing, coverage.Missing{Node: r.node, Outcome: coverage.Refused, WrongClock: true, Err: why.Error()})
		return true, false
	}
	c.Lost = append(c.Lost, skewed...)
	if len(rest.Missing) == 0 {
		c.Answered++
		return true, true
	}
	m := r.missing(rest.Agent)
	if until := rest.Missing[0].From; copied && len(served.Within(p)) > 0 && served.Within(p)[0].From < until {
		m.CopyUntil = until
	}
	c.Missing = append(c.Missing, m)
	return true, false
}

// isSteady returns the value of [nodeQuery.steady] after a response. A round then need not derive the same coverage
// for each of its operations.
func (r *nodeQuery) isSteady() bool {
	isOwn := len(r.pieces) == 1 && !r.fromCopy() && r.probe == ""
	hasAgent := len(r.unkept) == 0 && (r.direct == nil || !r.direct.Reads(r.node))
	if !isOwn || !hasAgent || r.ahead != 0 {
		return false
	}
	return r.replicas.IsSteady(r.period) && r.replicas.Served(r.pieces).Contains(period.Set{r.period})
}

// precedesNode reports whether the node existed only in the slots that a node period reads ahead.
func (r *nodeQuery) precedesNode(t NodePeriod) bool {
	p := t.evaluated()
	if p == t.period() {
		return false
	}
	absent := r.replicas.Absent(p) || r.replicas.CreatedAfter(p)
	return absent && r.replicas.Existed(t.period())
}

// missing explains why the node lacks time that agent may have. agent is empty if it is unknown.
func (r *nodeQuery) missing(agent string) coverage.Missing {
	result, failed := r.failures[agent]
	if r.abandoned != nil {
		result, failed, agent = *r.abandoned, true, r.node
	}
	m := coverage.Missing{Node: r.node, Outcome: result.Outcome, Elapsed: result.Elapsed, Err: result.Reason()}
	switch {
	case agent == "":
		m.Outcome, m.Err = coverage.Timeout, "no known copy has its samples, but some agents have not listed their copies yet"
	case !failed:
		m.Outcome, m.Err = coverage.Dead, fmt.Sprintf("its samples are on %s, whose agent is down", agent)
	case agent != r.node:
		m.Err = fmt.Sprintf("its copy on %s: %s", agent, m.Err)
	}
	return m
}
