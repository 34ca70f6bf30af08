package export

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/senders"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

const (
	// maxStall is how long an agent may make no progress before the aggregator does its job.
	maxStall = 3 * time.Minute
	// maxCatchUpSeconds limits how much of an agent's backlog the aggregator sends with one batch.
	maxCatchUpSeconds = 15 * minute
	// maxPodsPerSet limits the pods whose series are in memory at a time. They have about 80,000 series of states.
	maxPodsPerSet = 2000
	// minPodsPerNode is assumed for a node that has fewer, or that has gone. It also keeps the selector of a set short.
	minPodsPerNode = 20
)

// A nodeSet is some nodes whose series are read together, for some minutes.
type nodeSet struct {
	nodes []string
	at    minutes
}

// nodeWork is the part of a batch that belongs to single nodes.
type nodeWork struct {
	// states and rules have what no agent sends of the two jobs. all has each node, for the other series of containers.
	states, rules, all []nodeSet
}

// A division tracks how much of one job each agent does. The aggregator relies on an agent that responds and makes progress.
// If that ends, it sends the minutes after the agent's last report.
type division struct {
	job delegation.Job
	// nodes has the nodes whose agents have claimed the job.
	nodes map[string]*nodeProgress
	// divided is when the last batch was divided.
	divided time.Time
}

type nodeProgress struct {
	// through is the minute through which the agent or the aggregator has sent the node's series.
	through int64
	// sent is the position in the agent's last claim, and stalled the time for which that position has not changed.
	sent    int64
	stalled time.Duration
}

// claims are the agents' reports at the start of a batch.
type claims struct {
	reports map[string]senders.Report
	// key is the export's key. An agent whose last report precedes respondedSince has gone.
	key            string
	respondedSince time.Time
}

// divide returns the nodes whose series the aggregator must send with a batch, by their minutes. It must be called once for
// each batch, in order.
func (d *division) divide(nodes []string, at minutes, all claims) map[minutes][]string {
	// While the export itself waits for the store, agents do too.
	passed := min(time.Since(d.divided), time.Minute)
	d.divided = time.Now()
	before := d.nodes
	d.nodes = map[string]*nodeProgress{}
	owed := map[minutes][]string{}
	for _, node := range withBacklogs(nodes, before, at) {
		report := all.reports[node]
		claim, isClaimed := report.Claims[d.job]
		isClaimed = isClaimed && report.Key == all.key
		progress := before[node]
		if progress == nil && !isClaimed { // If a node dies just before this aggregator starts, it may lack its last minute.
			owed[at] = append(owed[at], node)
			continue
		}
		if progress == nil {
			progress = newProgress(claim, report.Error != "", at)
		}
		d.nodes[node] = progress
		last := at.Last
		if isClaimed {
			progress.observe(claim, passed)
			if progress.stalled < maxStall && !report.Received.Before(all.respondedSince) {
				last = min(last, claim.Since-minute)
			}
		}
		rest := minutes{First: progress.through + minute, Last: min(last, progress.through+maxCatchUpSeconds+at.Last-at.First+minute)}
		if !rest.Empty() {
			owed[rest] = append(owed[rest], node)
			progress.through = rest.Last
		}
	}
	return owed
}

// withBacklogs adds the nodes that have gone some time ago, and of which older minutes are still owed.
func withBacklogs(nodes []string, known map[string]*nodeProgress, at minutes) []string {
	all := slices.Clone(nodes)
	for node, progress := range known {
		if progress.through < at.First-maxCatchUpSeconds {
			all = append(all, node)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// newProgress assumes that the previous holder of the claim has sent the series of an agent that has failed for longer than maxStall.
func newProgress(claim delegation.Claim, isFailing bool, at minutes) *nodeProgress {
	takenOver := at.First - int64(maxStall/time.Second) - 2*minute
	if isFailing && claim.Sent <= takenOver {
		return &nodeProgress{through: takenOver, sent: claim.Sent, stalled: maxStall}
	}
	return &nodeProgress{through: min(claim.Since, at.First) - minute}
}

func (p *nodeProgress) observe(claim delegation.Claim, passed time.Duration) {
	if claim.Since <= p.through+minute {
		p.through = max(p.through, claim.Sent)
	}
	p.stalled += passed
	if claim.Sent != p.sent {
		p.sent = claim.Sent
		p.stalled = 0
	}
}

// setsOf divides nodes into sets that fit into memory.
func setsOf(owed map[minutes][]string, podsOn func(node string) int) (sets []nodeSet) {
	inOrder := func(a, b minutes) int { return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last)) }
	for _, at := range slices.SortedFunc(maps.Keys(owed), inOrder) {
		var set []string
		var pods int
		for _, node := range owed[at] {
			more := max(podsOn(node), minPodsPerNode)
			if len(set) > 0 && pods+more > maxPodsPerSet {
				sets = append(sets, nodeSet{set, at})
				set, pods = nil, 0
			}
			set = append(set, node)
			pods += more
		}
		if len(set) > 0 {
			sets = append(sets, nodeSet{set, at})
		}
	}
	return sets
}
