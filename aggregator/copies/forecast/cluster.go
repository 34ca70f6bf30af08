package forecast

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// minSpan is the time that a growing history must cover before its size counts, in seconds. An open block is
// several times as large as a closed one.
const minSpan = 3600

// A cluster holds the totals by which the limits of the whole cluster are judged.
type cluster struct {
	view *inventory.View
	// retention is the median of the agents, in seconds, and window the time that it covers.
	retention int64
	window    period.Period
	// holders includes the agents that are down or leaving, so that a rollout changes nothing.
	holders []*inventory.Agent
	// noSpace is set if other agents may hold a copy of some node, but none of them has a budget.
	noSpace bool
	// growth is the retention divided by the age of the oldest history. It is at least 1.
	growth float64

	living, departed nodeTotals
}

// nodeTotals counts some nodes, the copies that they should have, and the seconds that these copies cover.
type nodeTotals struct{ nodes, copies, seconds float64 }

func newCluster(view *inventory.View, wanted int, excluded map[string]bool) *cluster {
	c := &cluster{view: view}
	c.retention = median(view.Agents(), func(a *inventory.Agent) int64 { return a.Retention })
	allowed, isHolder := map[string]bool{}, map[string]bool{}
	for _, a := range view.Agents() {
		if excluded[a.Name] || a.At.IsZero() {
			continue
		}
		allowed[a.Name] = true
		if a.Budget > 0 {
			c.holders = append(c.holders, a)
			isHolder[a.Name] = true
		}
	}
	now := time.Now().Unix()
	c.window = period.Period{From: now - c.retention, To: now}
	oldest := now
	for _, n := range view.Register.Nodes() {
		sampled := n.Within(c.window)
		if len(sampled) == 0 {
			continue
		}
		oldest = min(oldest, sampled[0].From)
		others := countOthers(isHolder, n.Name)
		if wanted > 0 && others == 0 && countOthers(allowed, n.Name) > 0 {
			c.noSpace = true
		}
		totals := &c.departed
		if n.Open || view.Agent(n.Name) != nil {
			totals = &c.living
		}
		count := float64(min(wanted, others))
		totals.nodes++
		totals.copies += count
		totals.seconds += count * float64(sampled.Seconds())
	}
	c.growth = max(1, ratio(c.retention, now-oldest))
	return c
}

// countOthers returns the size of a set without one name.
func countOthers(set map[string]bool, name string) int {
	if set[name] {
		return len(set) - 1
	}
	return len(set)
}

// reported returns the agents' positive values in ascending order.
func reported(agents []*inventory.Agent, value func(*inventory.Agent) int64) (values []int64) {
	for _, a := range agents {
		if v := value(a); v > 0 {
			values = append(values, v)
		}
	}
	slices.Sort(values)
	return values
}

// median returns the lower median of the agents' positive values, or 0 if there is none.
func median(agents []*inventory.Agent, value func(*inventory.Agent) int64) int64 {
	values := reported(agents, value)
	if len(values) == 0 {
		return 0
	}
	return values[(len(values)-1)/2]
}

// copiesCount returns the fill of [copies.MaxCopies] on all holders.
func (c *cluster) copiesCount() fill {
	places := float64(len(c.holders) * copies.MaxCopies)
	return fill{now: ratio(c.living.copies+c.departed.copies, places), expected: ratio(c.living.copies+c.departed.copies*c.growth, places)}
}

// register returns the fill of a stored register of that size.
func (c *cluster) register(bytes int) fill {
	used := ratio(bytes, sharedstate.MaxContent)
	f := fill{now: used, expected: used * ratio(c.living.nodes+c.departed.nodes*c.growth, c.living.nodes+c.departed.nodes)}
	if len(c.view.Register.Unnamed(c.window)) > 0 {
		return f.reached(problems.NamesDropped)
	}
	return f
}

// clusterFile returns the fill of the limit for a file of the cluster log.
func (c *cluster) clusterFile(bytes int64) fill {
	used := ratio(bytes, median(c.view.Agents(), func(a *inventory.Agent) int64 { return a.Space.ClusterFile }))
	f := fill{now: used, expected: used, evidence: problems.CurrentSize}
	if c.growth > 1 {
		f.expected *= clusterFileGrowth
	}
	return f
}

// copiesBudget returns the sum of the holders' budgets. The largest counts only as much as the second, so that one
// agent cannot hide a shortage. A median would misjudge a cluster with a pool of large disks.
func (c *cluster) copiesBudget() (sum float64) {
	budgets := reported(c.holders, func(a *inventory.Agent) int64 { return a.Budget })
	second := max(0, len(budgets)-2)
	for _, budget := range budgets {
		sum += float64(min(budget, budgets[second]))
	}
	return sum
}

// copiesDisk returns the fill of all holders' budgets. It uses the size that the wanted copies should have, because
// the actual copies may be incomplete or surplus.
func (c *cluster) copiesDisk() fill {
	if c.noSpace {
		return fill{}.reached(problems.NoSpace)
	}
	var restored float64
	for _, a := range c.holders {
		for _, held := range a.Copies {
			if held.Node == a.Name {
				restored += float64(held.Bytes + held.SeriesBytes)
			}
		}
	}
	budget, perSecond := c.copiesBudget(), c.bytesPerSecond()
	bytes := perSecond * (c.living.seconds + c.departed.seconds)
	// A cluster that has grown will need more than its past suggests.
	expected := max(bytes*c.growth, perSecond*c.living.copies*float64(c.retention))
	f := fill{now: ratio(restored+bytes, budget), expected: ratio(restored+expected, budget)}
	wantsCopies := c.living.copies+c.departed.copies > 0
	if wantsCopies && slices.ContainsFunc(c.view.Register.Nodes(), c.endangered) {
		return f.reached(problems.CopiesEvicted)
	}
	return f
}

// A rate holds the size of some blocks, and the time that they cover.
type rate struct{ bytes, seconds float64 }

func (r *rate) add(bytes int64, stored period.Set, growing bool) {
	if seconds := stored.Seconds(); seconds >= minSpan || !growing {
		r.bytes += float64(bytes)
		r.seconds += float64(seconds)
	}
}

// bytesPerSecond returns the average growth of a copy.
func (c *cluster) bytesPerSecond() float64 {
	var samples, series rate
	for _, a := range c.holders {
		for _, held := range a.Copies {
			n := c.view.Register.Node(held.Node)
			growing := n == nil || n.Open
			samples.add(held.Bytes, held.Reported, growing)
			series.add(held.SeriesBytes, held.Kinds.Series.Periods, growing)
		}
	}
	return ratio(samples.bytes, samples.seconds) + ratio(series.bytes, series.seconds)
}

// endangered reports whether evictions have left some of a node's history on at most one agent. That can happen
// on a few full holders while the others have room.
func (c *cluster) endangered(n *register.Node) bool {
	whole, trimmed := 0, 0
	if c.view.Agent(n.Name) != nil {
		whole++
	}
	for _, held := range c.view.Copies(n.Name) {
		if held.Holder != n.Name { // A restored copy is a part of the node's own history.
			whole++
		}
		if max(held.EvictedBefore, held.Kinds.Series.EvictedBefore) > c.window.To-n.Retention {
			whole--
			trimmed++
		}
	}
	return trimmed > 0 && whole < 2
}
