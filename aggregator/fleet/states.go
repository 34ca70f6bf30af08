package fleet

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// States runs a query on the change logs, and passes each record to add. node is empty for a log
// without a node. Calls to add are serialized, and a record is valid until add returns.
//
// Conditions on the label node in q.Where choose the logs. Objects in a namespace are visible to a
// caller who may see the pods there, and other objects to one who may see nodes. A query of only Namespaces
// also shows those whose pods the caller may see. A query that names a namespace outside the scope fails with
// the [query.Grant.Refusal].
//
// If add rejects the record of an agent, that node is missing. If it rejects one that was computed from
// memory, States returns its error. A ranking of namespaces may fail with [ErrCacheConflict].
func (s *Scoped) States(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error) {
	var mu sync.Mutex
	return s.ParallelStates(ctx, q, timeout, func(node string, record []byte) error {
		mu.Lock()
		defer mu.Unlock()
		return add(node, record)
	})
}

// ParallelStates is like [Scoped.States], but calls add concurrently for different nodes.
func (s *Scoped) ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error) {
	scope, err := scopeStates(ctx, s.policy.Scope(ctx), q.Filter)
	if err != nil {
		return coverage.Coverage{}, err
	}
	run := statesRun{fleet: s.fleet, recorder: s.fleet.recorder(), scope: scope, query: q, add: add}
	run.query.Filter = scope.filter
	if len(scope.filter.Kinds) > 0 {
		if err := run.execute(ctx, timeout); err != nil {
			return coverage.Coverage{}, err
		}
	}
	run.covered.Unwatched = coverage.Merge(run.covered.Unwatched)
	scope.redact(&run.covered)
	return run.covered, nil
}

// NodesIn returns the sorted names of the nodes that may have had pods or samples in a period. It ignores the scope.
func (s *Scoped) NodesIn(ctx context.Context, p period.Period, timeout time.Duration) ([]string, error) {
	run := statesRun{fleet: s.fleet, recorder: s.fleet.recorder(), elapsed: p}
	run.query.Filter = state.Filter{Period: p, Kinds: []state.Kind{state.KindPod}}
	var err error
	run.known, _, err = s.fleet.topology(ctx, timeout)
	if err != nil {
		return nil, err
	}
	return run.candidates(), nil
}

// Unrecorded returns the reason why a kind is not watched at all, or nil.
func (s *Scoped) Unrecorded(kind state.Kind) error { return s.fleet.recorder().Unrecorded(kind) }

func (f *Fleet) recorder() *changelog.Recorder {
	if f.Recorder == nil {
		return changelog.New(changelog.Config{})
	}
	return f.Recorder
}

// A statesRun is one call of [Scoped.States].
type statesRun struct {
	fleet    *Fleet
	recorder *changelog.Recorder
	scope    statesScope
	query    states.Query // within the scope
	add      func(node string, record []byte) error

	known topology
	// starting is the reason why agents cannot be queried yet, or nil.
	starting error
	// elapsed is the part of the query's period up to the current second.
	elapsed period.Period
	// recordedSince is the time from which aggregators should have recorded all logs, or the end of time if that is unknown.
	recordedSince int64
	// explained is the time that the coverage reports for a whole kind, and so for no single node.
	explained period.Set
	covered   coverage.Coverage
}

// begin prepares the run, and reads the logs without a node. It returns the rest of the timeout.
func (r *statesRun) begin(ctx context.Context, timeout time.Duration) (_ time.Duration, err error) {
	r.known, timeout, err = r.fleet.topology(ctx, timeout)
	r.elapsed = period.Period{From: max(r.query.From, 0), To: min(r.query.To, time.Now().Unix()+1)}
	if err != nil {
		if r.query.NeedsSamples() || !r.inMemory() {
			return 0, err
		}
		r.known, r.starting = r.fleet.expectedOnly(), err
	}
	r.known.kinds = []copies.Kind{copies.States}
	r.recordedSince = r.firstRecorded()
	return timeout, r.readKinds()
}

// inMemory reports whether this aggregator has watched the nodes throughout the query's period.
func (r *statesRun) inMemory() bool {
	return r.recorder.NodeLog("", &r.query.Filter).Watched.Contains(period.Of(r.elapsed))
}

// tailOf returns the changes of a node that are in memory.
func (r *statesRun) tailOf(node string) agents.Tail {
	return func(whole bool) state.Update { return r.recorder.Tail(node, &r.query.Filter, whole) }
}

func (r *statesRun) execute(ctx context.Context, timeout time.Duration) error {
	timeout, err := r.begin(ctx, timeout)
	if err != nil {
		return err
	}
	remote, timeout, err := r.readMemory(ctx, timeout)
	if err != nil {
		return err
	}
	if len(remote) > 0 && r.starting != nil {
		return r.starting
	}
	r.covered.KnownSince = r.known.knownSince(r.query.From)
	if len(remote) == 0 {
		return nil
	}
	return r.readRemote(ctx, remote, timeout)
}

// readKinds runs the query on the logs without a node, and reports the gaps in the watch of each kind.
func (r *statesRun) readKinds() error {
	for _, kind := range r.query.Kinds {
		gaps := r.recorder.Gaps(kind, r.elapsed)
		var gapsOnAllNodes period.Set
		if onNodes(kind) && kind != state.KindEvent {
			gapsOnAllNodes = periodsOf(gaps)
		}
		r.explained = r.explained.Union(gapsOnAllNodes)
		if kind != state.KindNode && r.scope.wants("") {
			var log state.Log
			log, gaps = r.recorder.KindLog(kind, &r.query.Filter)
			for _, p := range r.reportable(log.Watched).Subtract(periodsOf(gaps)) {
				gaps = append(gaps, changelog.Gap{Period: p, Reason: whyKindUnwatched(kind)})
			}
			if err := r.runLocally("", log); err != nil {
				return err
			}
		}
		for _, g := range gaps {
			onAllNodes := len(gapsOnAllNodes.Within(g.Period)) > 0
			r.covered.Unwatched = append(r.covered.Unwatched, coverage.Absence{Kind: string(kind), OnAllNodes: onAllNodes, From: g.From, To: g.To, Why: g.Reason})
		}
	}
	return nil
}

// runLocally runs the query on a log from memory, without samples.
func (r *statesRun) runLocally(node string, log state.Log) error {
	if isEmpty(&log) || !r.scope.wants(node) {
		return nil
	}
	source := state.Source{Node: node, Log: log, Resolution: r.fleet.Resolution, Chunks: noChunks}
	return r.query.Run(&source, func(record []byte) error { return r.add(node, record) })
}

func noChunks(model.Query) iter.Seq2[[]byte, error] { return func(func([]byte, error) bool) {} }

func isEmpty(l *state.Log) bool { return len(l.Histories)+len(l.Events) == 0 }

// onNodes reports whether the logs of nodes hold objects of a kind.
func onNodes(kind state.Kind) bool {
	return kind == state.KindPod || kind == state.KindNode || kind == state.KindEvent
}

// readAgents runs the query at the agents. It uses memory for the nodes that no agent delivers.
func (r *statesRun) readAgents(ctx context.Context, nodePeriods []statesPeriod, timeout time.Duration) error {
	if len(nodePeriods) == 0 {
		return nil
	}
	begin := r.fleet.admissionFor(ctx, periodOf(r.query.From, r.query.To-1))
	run, err := r.fleet.admit(ctx, begin, len(nodePeriods), timeout)
	if err != nil {
		return err
	}
	all, replies := make([]nodeQuery, len(nodePeriods)), make([]agents.StatesReply, len(nodePeriods))
	for i, t := range nodePeriods {
		all[i] = r.known.nodeQuery(t.NodePeriod)
		all[i].timeless = !t.sampled
	}
	release, err := run(all, func(ctx context.Context, i int, via Agents, reserve func(int) bool) (err error) {
		held, node := 0, nodePeriods[i].Node
		count := func(bytes int) bool { held += bytes; return reserve(bytes) }
		defer func() { reserve(-held) }()
		replies[i], err = via.States(ctx, node, &r.query, r.tailOf(node), count, func(record []byte) error {
			if !r.scope.wants(node) {
				return nil
			}
			all[i].merged = true
			return r.add(node, record)
		})
		return err
	})
	if err != nil {
		return err
	}
	release()
	for i, t := range nodePeriods {
		if len(all[i].pieces) == 0 && !all[i].merged {
			log := r.recorder.NodeLog(t.Node, &r.query.Filter)
			if err := r.runLocally(t.Node, log); err != nil {
				return err
			}
			replies[i] = agents.StatesReply{Watched: log.Watched}
		}
		r.report(t, &all[i], replies[i])
	}
	return nil
}
