package placement

import (
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

const (
	// oldAge is the age from which a node is likely to stay: it has outlasted a night.
	oldAge = 24 * time.Hour
	// staleFor is how long the last report of a live agent counts while newer polls fail. It
	// allows two polls to fail.
	staleFor = 3 * time.Minute
	// restFor is how long an agent gets no orders after a request to it has failed.
	restFor = 15 * time.Second
	// startFor is how long a new aggregator waits for silent agents before it replaces their copies.
	startFor = 30 * time.Second
	// dropAfter is the age from which an aggregator drops copies. By then it has polled all agents
	// twice, and has seen the grants that other aggregators renew.
	dropAfter = 2 * time.Minute
	// minorityFor is how long an aggregator that reaches only a minority of the agents assumes a
	// partition. After that, the others are probably gone.
	minorityFor = 5 * time.Minute
	// silentFor is how long a dead agent counts as silent if no list shows that its node is gone.
	silentFor = time.Hour
)

// An input is all that a round depends on, except for the memory of earlier rounds.
type input struct {
	now     time.Time
	started time.Time // of the first round
	copies  int
	holders labels.Selector
	// nodes holds the expected nodes. Unless listed is set, only their names are known.
	nodes  map[string]Node
	listed bool
	view   *inventory.View
	// renewBefore is when the aggregator's CA changed. Older grants are replaced at once.
	renewBefore time.Time
	// restoring is set until this aggregator has restored the cluster log.
	restoring bool
}

// A copyID identifies the copy of a node on a holder.
type copyID struct{ node, holder string }

// A memory is what a round leaves for the next one. The zero value is that of a new aggregator.
type memory struct {
	transfers map[string][]transfer // the unfinished copies, by node
	kept      map[copyID]time.Time  // when this aggregator last sent Keep
	rejected  map[copyID]time.Time  // since when the grant has been invalid
	ordered   map[string]time.Time  // when the agent's running process last got orders
	failed    map[string]time.Time  // when a request to the agent last failed
	received  map[string]time.Time  // when any unfinished copy of the agent last gained a period
	minority  time.Time             // since when most agents have been silent, or zero
}

// A result is the outcome of a round.
type result struct {
	// orders is keyed by agent. Its grants are not signed yet. Empty orders only fetch a report.
	orders map[string]*copies.Orders
	// memory assumes that all orders are delivered. See [result.undelivered].
	memory memory
	// pending is set if the next round should follow soon.
	pending bool
	status  Status
}

// undelivered corrects the memory for orders that an agent has not confirmed.
func (r *result) undelivered(agent string) {
	delete(r.memory.ordered, agent)
	for _, node := range r.orders[agent].Keep {
		delete(r.memory.kept, copyID{node, agent})
	}
	for _, h := range r.orders[agent].Hold {
		r.memory.transfers[h.Node] = slices.DeleteFunc(r.memory.transfers[h.Node], func(t transfer) bool { return t.holder == agent && !t.exists })
	}
}

// An agent is a live agent with a recent report.
type agent struct {
	*inventory.Agent
	hash uint64
	zone string
	old  bool
	// stays is set if the node is expected and not leaving, and the agent is not stopping.
	stays bool
	// excluded is set if --holders does not match the node.
	excluded bool
	// allowed is set if the node is expected, and is known to match --holders.
	allowed bool
	// reachable is set if the report is current. Only such an agent gets orders.
	reachable bool
	// eligible is set if the agent may get new copies.
	eligible bool

	holdings []*holding
	// load is the size of the copies once all transfers have finished. spare is the part of it
	// that belongs to departed nodes and that other holders have too. Both are in bytes.
	load, spare int64
	// seriesLoad is like load for the series, which take only the room that is left.
	seriesLoad int64
	// follows counts the copies of living nodes. taking and giving count transfers.
	follows, taking, giving int
	// troubled is set if one of the agent's transfers makes no progress.
	troubled bool
	// needed is set if the agent has history that too few staying agents have. It is valid only for a stopping agent.
	needed bool
}

// A round holds the state of one call of plan.
type round struct {
	input
	last memory
	result

	agents    []*agent // sorted by name
	byName    map[string]*agent
	histories []*history
}

// plan computes the orders of one round. It changes neither argument. Its cost is proportional to
// the number of agents and copies, apart from sorting.
func plan(in input, last memory) result {
	r := &round{input: in, last: last, result: result{orders: map[string]*copies.Orders{}, memory: memory{
		transfers: map[string][]transfer{}, kept: map[copyID]time.Time{}, rejected: map[copyID]time.Time{},
		ordered: map[string]time.Time{}, failed: map[string]time.Time{}, received: map[string]time.Time{},
	}}}
	r.readAgents()
	r.readHistories()
	want, mayDrop := r.caution()
	if in.copies > 0 {
		for _, h := range r.histories {
			r.continueTransfers(h)
		}
		r.addCopies(want)
	}
	r.keepClusterHolders()
	r.release() // also without copies, because an agent that has had orders waits for it
	if mayDrop {
		r.drop()
	}
	if in.copies > 0 {
		r.renew()
	}
	r.rememberRejected()
	r.summarize()
	r.status.ClusterHolders = r.rankClusterHolders()
	return r.result
}

func (r *round) readAgents() {
	r.byName = make(map[string]*agent, len(r.view.Agents()))
	for _, report := range r.view.Agents() {
		if !report.Alive || report.At.IsZero() || report.Stale && r.since(report.At) > staleFor {
			continue
		}
		node, expected := r.nodes[report.Name]
		a := &agent{
			Agent: report, hash: hash(report.Name), zone: node.Zone, load: report.Used, reachable: !report.Stale,
			old:   !node.Created.IsZero() && r.since(node.Created) > oldAge,
			stays: expected && node.Leaving == "" && !report.Stopping,
		}
		if at := r.last.failed[a.Name]; r.since(at) < restFor {
			r.memory.failed[a.Name], a.reachable, r.pending = at, false, true
		}
		if at := r.last.received[a.Name]; r.since(at) < stallAfter {
			r.memory.received[a.Name] = at
		}
		matches := r.holders.Empty() || r.listed && node.matches(r.holders)
		a.excluded = r.listed && !matches
		a.allowed = expected && matches
		a.eligible = a.allowed && a.reachable && !a.Stopping && a.Budget > 0
		r.agents, r.byName[a.Name] = append(r.agents, a), a
	}
}

// caution returns the number of copies to order, and whether copies may be dropped. Both are
// limited while the aggregator's view may be much poorer than that of the others.
func (r *round) caution() (want int, mayDrop bool) {
	for name, node := range r.nodes {
		switch a := r.byName[name]; {
		case node.Leaving != "":
		case a != nil && !a.Stale:
			r.status.Reachable++
		case r.silent(name):
			r.status.Silent++
		}
	}
	if r.status.Silent > r.status.Reachable {
		r.memory.minority = r.last.minority
		if r.memory.minority.IsZero() {
			r.memory.minority = r.now
		}
	}
	want = r.copies
	if starting := r.since(r.started) < startFor && r.status.Silent > 0; starting || r.since(r.memory.minority) < minorityFor {
		want, r.pending = min(want, 1), r.pending || starting
	}
	return want, r.since(r.started) >= dropAfter && r.memory.minority.IsZero()
}

// silent reports whether a node without a current report may have an agent that holds copies.
func (r *round) silent(node string) bool {
	if a := r.view.Agent(node); a != nil && a.Alive {
		return true
	}
	n := r.view.Register.Node(node)
	return n != nil && !n.Unreported && (r.listed || n.Periods.Bounds().To > r.now.Add(-silentFor).Unix())
}

// readHistories lists the nodes that have a live agent or a copy, in a fixed order.
func (r *round) readHistories() {
	names := make(map[string]struct{}, len(r.view.Register.Nodes()))
	for _, a := range r.agents {
		if _, expected := r.nodes[a.Name]; expected || r.view.Register.Node(a.Name) != nil {
			names[a.Name] = struct{}{}
		}
		for _, c := range a.Copies {
			names[c.Node] = struct{}{}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		r.histories = append(r.histories, r.readHistory(name))
	}
}

// to returns the orders for an agent, and makes sure that they are sent even if they stay empty.
func (r *round) to(a *agent) *copies.Orders {
	o := r.orders[a.Name]
	if o == nil {
		o = &copies.Orders{}
		r.orders[a.Name] = o
	}
	return o
}

// since returns the time since t, which is centuries for the zero time.
func (r *round) since(t time.Time) time.Duration { return r.now.Sub(t) }

// retention returns how long a node's history is kept, in seconds.
func (r *round) retention(node string) int64 {
	if n := r.view.Register.Node(node); n != nil {
		return n.Retention
	}
	return max(register.DefaultRetention, r.view.Register.Retention())
}
