// Package fleet runs queries on the agents of all nodes.
//
// Every query takes the same three steps. Its [query.Scope] limits it to the data that the
// request may read. The planner turns its selection and time range into a list of [NodePeriod].
// The fan-out then runs an operation (select, sum, states or series) on each node period, and reports
// the coverage. Several operations on series share one request to each node. A query for the newest
// values skips the fan-out and reads the snapshot.
//
// The node periods of a query about the past include the nodes that have departed since. Package replicas
// chooses the agents that serve each node period: the node's own, the holder of a copy, or several. If one fails,
// the fan-out runs again with the next choice. The newest values never come from a copy.
//
// The operations on series of several queries share one request to each node, if they are in a batch or arrive together;
// see [batch.Run] and [Coalesced].
//
// A query of states reads the change logs of objects. It goes only to the nodes for which it needs
// samples, or changes that are no longer in memory. The [Cache] stands in for most nodes in the queries of the page's first view.
package fleet

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Expected lists the nodes that should respond. Callers must not modify the returned slices.
// *expected.File and *expected.Roster implement it.
type Expected interface {
	// Nodes returns the names of the nodes, sorted.
	Nodes() []string
	// Unsupported returns the nodes that cannot run the agent, sorted by name.
	Unsupported() []coverage.Unsupported
}

// Fanout admits queries to many nodes. *fanout.Fanout implements it.
type Fanout interface {
	Begin(ctx context.Context, nodes int, timeout time.Duration) (*fanout.Query, error)
	BeginLong(ctx context.Context, nodes int, timeout time.Duration) (*fanout.Query, error)
	Reserve(class fanout.Class) *fanout.Reserved
	FewNodes() int
}

// Agents sends a request to the agent of one node. *agents.Client implements it.
type Agents interface {
	Select(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool) (query.Reply, error)
	Sum(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool, each func([]byte) error) (query.SampleGaps, error)
	States(ctx context.Context, node string, q *states.Query, tail agents.Tail, reserve func(bytes int) bool, each func([]byte) error) (agents.StatesReply, error)
	Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(bytes int) bool, each agents.RecordsFunc) (agents.SeriesReply, error)
}

// A Snapshot holds the newest values of all nodes, and the index of their pods.
// *snapshot.Snapshot implements it.
type Snapshot interface {
	Current(ctx context.Context) *snapshot.View
	Locate(ctx context.Context, namespace, pod string, to int64) *snapshot.View
}

// PodLocations records on which nodes the pods of each namespace have run. *pods.Store implements it.
type PodLocations interface {
	// RuleOut is given nodes, each with a time in Unix seconds. It deletes every node on which a
	// pod of a matching namespace may have run at or after that time.
	RuleOut(nodes map[string]int64, matches func(namespace string) bool)
	// KnownSince reports whether all locations from a time until now are known. Otherwise RuleOut deletes any node with that time.
	KnownSince(from int64) bool
}

// An Inventory lists the nodes of the retention period, and the agents that have their history.
// *inventory.Inventory implements it.
type Inventory interface {
	View() *inventory.View
	// Wait returns once the view is ready, or with the error of ctx.
	Wait(ctx context.Context) error
}

// A Fleet holds the collaborators that all ports share. They are required unless their comments say otherwise. See [Fleet.Scoped].
type Fleet struct {
	Expected Expected
	// Joined reports whether the roster has a member other than this process. Until then,
	// queries fail if no node is expected: an empty result would count as complete.
	Joined func() bool
	// Searching returns an error while the agents may not have found this aggregator yet. Queries then
	// fail, instead of reporting healthy nodes as missing. It may be nil.
	Searching func() error
	Fanout    Fanout
	Snapshot  Snapshot
	// PodLocations may be nil. The queries of all namespaces then need a failed node.
	PodLocations PodLocations
	// Recorder holds the changes of objects that are in memory. If it is nil, no kind is watched.
	Recorder *changelog.Recorder
	// Resolution is the sampling interval.
	Resolution time.Duration
	Inventory  Inventory
	// Via returns the agents of a read plan; see [agents.Client.Via].
	Via func(agents.ReadPlan) Agents
	// Direct may be nil.
	Direct Direct
	// Targets and Jobs must be set together. Without them, a result of scraped series needs all of every node.
	Targets missed.TargetHistory
	Jobs    routing.Jobs
	// Router may be nil, and needs Targets. Without it, an operation on scraped series goes to all nodes.
	Router *routing.Router
	// Cache may be nil.
	Cache *Cache
	// Log receives the panics of rounds. It may be nil.
	Log *slog.Logger

	podSurvey      atomic.Pointer[podSurvey]
	lastIndexGaps  atomic.Pointer[indexGapCache]
	revision       revision
	batchShares    batchShares
	coalescer      coalescer
	sentOperations sentOperations
}

// Scoped is the fleet as one port serves it. Each query is limited to the scope of its request.
// It is safe for concurrent use.
type Scoped struct {
	fleet  *Fleet
	policy query.Policy
}

// Scoped returns the fleet under a policy. There is no other way to query a Fleet.
func (f *Fleet) Scoped(p query.Policy) *Scoped { return &Scoped{f, p} }

// Policy returns the policy that limits the queries of s.
func (s *Scoped) Policy() query.Policy { return s.policy }
