// Package coverage records which nodes a result covers, why the others are
// missing, and which periods of their history are lost.
package coverage

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// An Outcome classifies how a request to one node ended.
type Outcome string

const (
	// OK means that the node responded in full.
	OK Outcome = "ok"
	// Stale means that the node did not respond, and its older values are used.
	Stale Outcome = "stale"
	// NoSamples means that the node responded, but has no samples in the
	// queried range because its kubelet returns none.
	NoSamples Outcome = "no_samples"
	// Truncated means that the response was incomplete or unreadable.
	Truncated Outcome = "truncated"
	// Timeout means that the node made no progress within the per-node
	// timeout, or did not finish within the query's.
	Timeout Outcome = "timeout"
	// Refused means that the connection failed, the node returned an error, or
	// its clock is too far off to determine the age of its newest values.
	Refused Outcome = "refused"
	// Unauthorized means that one side rejected the other's certificate.
	Unauthorized Outcome = "unauthorized"
	// VersionSkew means that the node uses another version of the peer API.
	VersionSkew Outcome = "version_skew"
	// NotInRoster means that the node is expected, but its agent has not joined
	// the roster, has left it, or died before the aggregator started.
	NotInRoster Outcome = "not_in_roster"
	// Dead means that the node's agent joined and then stopped responding to
	// gossip.
	Dead Outcome = "dead"
	// OverBudget means that the response exceeded the size limit of a node or a
	// query.
	OverBudget Outcome = "over_budget"
	// Canceled means that the caller canceled the query.
	Canceled Outcome = "canceled"
)

// SuggestsDown reports whether the outcome suggests that the agent is down, rather than that only the request has failed.
func (o Outcome) SuggestsDown() bool {
	switch o {
	case Dead, NotInRoster, Timeout, Refused:
		return true
	default:
		return false
	}
}

// MaxListed limits the missing nodes that a coverage lists by name. The others
// are counted per outcome, because thousands of identical lines are not useful.
const MaxListed = 100

// A Missing is a node that did not respond.
type Missing struct {
	Node    string
	Outcome Outcome
	Elapsed time.Duration
	// Age is how far the node's newest values lag behind the queried time. It
	// is set for Stale, and for NoSamples if the node has older samples.
	Age time.Duration
	// DownSince is the slot since which the aggregator has found no values of
	// the node, in Unix seconds. It is set only for queries of the newest
	// values, and is 0 while older values are still served.
	DownSince int64
	// CopyUntil is the time up to which the result has the node's samples from
	// a copy, in Unix seconds. It is 0 if no copy was used.
	CopyUntil int64
	// GapEnd is the end of the last gap of a node in [Coverage.Gaps], in Unix seconds.
	GapEnd int64
	// Partly is set if the result may have the node in other parts of its period; see [Union.OfParts].
	Partly bool
	// WrongClock is set if the node's clock is off. Err then has the offset, unless the nodes are hidden.
	WrongClock bool
	// Err is a human-readable explanation. It may be empty.
	Err string
}

// An Unsupported is a node that cannot run the agent, with a human-readable
// reason. It is not expected to respond, so it does not count as missing.
type Unsupported struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// A Coverage records how many nodes should have responded, and which did not.
// The zero Coverage is [Coverage.Whole].
type Coverage struct {
	// Expected counts the nodes that should have responded, Asked those that
	// were queried, and Answered those that responded in full.
	// A node with a lost period is expected, and is answered unless it is in
	// Missing. So is a node whose samples all came from copies.
	Expected, Asked, Answered int
	// FromCopies counts the nodes whose samples came, at least in part, from a
	// copy on another node.
	FromCopies int
	// Nodes names the expected nodes, for a [Union]. It may be nil, and must not be
	// modified.
	Nodes []string
	// Missing lists the expected nodes that did not respond in full.
	Missing []Missing
	// Behind lists the nodes that responded but lack the last Age of the
	// queried range, because their kubelets currently return nothing. They do
	// not count as missing.
	Behind []Missing
	// Gaps lists the nodes that responded but lack samples within the queried
	// range, because their kubelet or agent was down. They do not count as
	// missing either.
	Gaps []Missing
	// GapPeriods is the time in which any node of Behind or Gaps lacks samples.
	GapPeriods period.Set
	// Lost lists the periods of the queried range that were sampled but are no
	// longer stored anywhere, or were not kept because of [NoAgent]. They make the coverage incomplete.
	Lost []Absence
	// Unwatched lists the periods of the queried range for which the states of
	// objects are unknown. It is set only for queries that read states, and makes
	// the coverage incomplete.
	Unwatched []Absence
	// Uncollected lists the periods of the queried range in which nodes or
	// their copies lack a source of labelled series that the query needs. It makes
	// the coverage incomplete.
	Uncollected []Absence
	// KnownSince is the time since which the aggregator has a record of the
	// cluster's nodes, in Unix seconds. A node that left earlier is not counted.
	// The record reaches back for the retention at most. KnownSince is set only if the
	// queried range starts before it, and does not make the coverage incomplete.
	KnownSince int64
	// Provisional is set if scraped series were computed without a node that may return. The coverage omits such a node
	// while Kubernetes reports it as down, but it may have gone on scraping. Only [Coverage.Final] and
	// [Coverage.FinalExceptGaps] depend on it, and the HTTP API omits it.
	Provisional bool
	// Unsupported lists the nodes that cannot run the agent, sorted by name. It
	// is set only for queries to all nodes. No count includes these nodes. The
	// slice must not be modified.
	Unsupported []Unsupported
	// LeftOut holds human-readable descriptions of the data that was omitted
	// because the caller is not authorized to see it.
	LeftOut []string

	// named is the coverage with its names after HideNodes, and nil before.
	named *Coverage
}

// Bytes estimates the memory of the coverage. It omits the strings.
func (c *Coverage) Bytes() int64 {
	const nodeBytes, missingBytes = 16, 88
	missing := cap(c.Missing) + cap(c.Behind) + cap(c.Gaps)
	absences := cap(c.Lost) + cap(c.Unwatched) + cap(c.Uncollected)
	bytes := int64(cap(c.Nodes)*nodeBytes + missing*missingBytes + absences*absenceBytes)
	if c.named != nil {
		bytes += c.named.Bytes()
	}
	return bytes
}

// Add adds the coverage of other nodes. Neither may have hidden nodes.
func (c *Coverage) Add(other *Coverage) {
	c.Expected += other.Expected
	c.Asked += other.Asked
	c.Answered += other.Answered
	c.FromCopies += other.FromCopies
	c.Provisional = c.Provisional || other.Provisional
	c.Nodes = append(c.Nodes, other.Nodes...)
	c.Missing = append(c.Missing, other.Missing...)
	c.Behind = append(c.Behind, other.Behind...)
	c.Gaps = append(c.Gaps, other.Gaps...)
	c.Lost = append(c.Lost, other.Lost...)
	c.Unwatched = append(c.Unwatched, other.Unwatched...)
	c.Uncollected = append(c.Uncollected, other.Uncollected...)
	if len(other.GapPeriods) > 0 {
		c.AddGapPeriods(other.GapPeriods...)
	}
}

// HideNodes removes node names and per-node details, for a caller who may not see
// nodes. The number of missing nodes, their outcomes, and the lost, unwatched and uncollected
// periods remain. It also applies to nodes that [Coverage.MarkMissing] adds later.
func (c *Coverage) HideNodes() {
	c.Unsupported = nil
	if c.named != nil {
		return
	}
	c.named = new(*c)
	strip := func(all []Missing) []Missing {
		stripped := make([]Missing, len(all))
		for i, m := range all {
			stripped[i] = Missing{Outcome: m.Outcome, Age: m.Age, GapEnd: m.GapEnd, Partly: m.Partly, WrongClock: m.WrongClock}
		}
		return stripped
	}
	c.Nodes = nil
	c.Missing = strip(c.Missing)
	c.Behind = strip(c.Behind)
	c.Gaps = strip(c.Gaps)
	c.Lost = withoutNodes(c.Lost)
	c.Unwatched = Merge(withoutNodes(c.Unwatched))
	c.Uncollected = Merge(withoutNodes(c.Uncollected))
}

// Lacking returns the nodes that lack samples for some or all of the queried
// range, except for those in Lost. A node may occur twice.
func (c *Coverage) Lacking() []Missing { return slices.Concat(c.Missing, c.Behind, c.Gaps) }

// Share returns the share of the expected nodes that responded and have no lost,
// unwatched or uncollected period, from 0 to 1.
func (c *Coverage) Share() float64 {
	if c.Expected == 0 {
		return 1
	}
	return float64(c.Covered()) / float64(c.Expected)
}

// MarkMissing marks a node that responded as missing, because its response turned out
// to be unreadable. It does nothing if the node is already missing.
func (c *Coverage) MarkMissing(m Missing) {
	named := cmp.Or(c.named, c)
	if slices.ContainsFunc(named.Missing, func(o Missing) bool { return o.Node == m.Node }) {
		return
	}
	if c.named != nil {
		c.named.MarkMissing(m)
		m = Missing{Outcome: m.Outcome, Age: m.Age, WrongClock: m.WrongClock}
	}
	c.Answered--
	c.Missing = append(c.Missing, m)
}

// AddGapPeriods adds to [Coverage.GapPeriods]. Beyond [MaxListed] periods, it joins those that are closest.
func (c *Coverage) AddGapPeriods(more ...period.Period) {
	all := c.GapPeriods.Union(period.Of(more...))
	if excess := len(all) - MaxListed; excess > 0 {
		between := period.Set{all.Bounds()}.Subtract(all)
		slices.SortFunc(between, func(a, b period.Period) int { return cmp.Compare(a.To-a.From, b.To-b.From) })
		all = all.Union(period.Of(between[:excess]...))
	}
	c.GapPeriods = all
}
