package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// watchDelay is the time after the start of a node, or of the first aggregator, in which a log may be
// absent, in seconds. A sample's slot begins before the sample is taken, and the first list takes time.
// A real loss of that time is therefore not reported.
const watchDelay = 60

// count adds a node that memory has served to the coverage.
func (r *statesRun) count(node string) {
	r.covered.Expected++
	r.covered.Answered++
	r.covered.Nodes = append(r.covered.Nodes, node)
}

// report adds a node period to the coverage. reply describes the log on which the query has run.
func (r *statesRun) report(t statesPeriod, from *nodeQuery, reply agents.StatesReply) {
	start := r.start(t.Node)
	delivered := len(from.pieces) > 0
	if !t.sampled && (delivered || !from.merged) {
		from.exempt = reply.Watched.Union(period.Of(period.Period{From: -register.Forever, To: start}, period.Period{From: r.elapsed.To, To: register.Forever}))
	}
	if !t.sampled {
		from.unkept = nil
	}
	counted, whole := from.report(&r.covered, t.NodePeriod)
	if whole && t.sampled {
		asked := query.Request{AnyDelay: true}
		asked.From, asked.To = t.From, t.To
		reply.SampleGaps.Gaps = from.replicas.Gaps(t.period(), r.fleet.Resolution, reply.SampleGaps.Gaps)
		reply.SampleGaps.Record(&r.covered, t.Node, &asked)
	}
	stored := counted || r.hasAgent(t.Node)
	if !stored {
		r.count(t.Node)
	}
	r.covered.Unwatched = append(r.covered.Unwatched, r.unwatched(from, stored, reply.Watched, reply.Outdated)...)
}

// unwatched returns the time that the log of a node lacks. stored is set if the node has or had an agent, and
// outdated if that stores no logs.
func (r *statesRun) unwatched(from *nodeQuery, stored bool, watched period.Set, outdated bool) (all []coverage.Absence) {
	lacking := r.reportable(watched).Subtract(r.explained)
	if len(lacking) == 0 { // the usual case
		return nil
	}
	sampled := from.replicas.Needed(r.elapsed)
	const unrecorded = "no aggregator recorded them, or the record is lost"
	why := unrecorded
	switch {
	case r.recorder.Off():
		why = "the history of states is not recorded; turn on --record-states"
	case r.known.direct != nil && r.known.direct.Reads(from.node):
		why = "it has no agent that could store them"
	case outdated:
		why = agents.ErrCannotRecord.Error() + "; update it"
	}
	// Sampled time that was not served is already reported as missing or lost. A node also has
	// changes in time without samples.
	needed := sampled.Intersect(from.replicas.Served(from.pieces)).Union(r.dropped(from.node).Union(r.unobserved(from.node)).Subtract(sampled))
	if !stored {
		needed, why = period.Of(r.elapsed), "it has no agent that could store them"
	}
	needed = needed.Within(period.Period{From: r.start(from.node), To: register.Forever})
	for _, p := range lacking.Intersect(needed) {
		gap := coverage.Absence{Node: from.node, From: p.From, To: p.To, Why: why}
		if why == unrecorded && r.recorder.Evicted(from.node, p.From) {
			gap.Why += "; changes that its agent had not stored exceeded an aggregator's fixed limit for one node, or their share of --state-budget"
		}
		all = append(all, gap)
	}
	return all
}

// dropped returns the watched time of a node that memory no longer covers.
func (r *statesRun) dropped(node string) period.Set {
	return r.recorder.Watched("", &r.query.Filter).Subtract(r.recorder.Watched(node, &r.query.Filter))
}

// unobserved returns the time in which a Node may have existed, and which memory does not cover.
func (r *statesRun) unobserved(node string) period.Set {
	watched, possible := r.recorder.Lifetime(node)
	unwatched := period.Set{{To: r.elapsed.To}}.Subtract(watched)
	n := r.known.registered(node)
	switch {
	case n == nil:
	case len(n.Listed) > 0:
		for _, p := range n.Listed {
			// An end with the samples is a guess, made for a Node that was deleted while no aggregator ran.
			if slices.ContainsFunc(n.Periods, func(sampled period.Period) bool { return sampled.To == p.To }) {
				p.To = max(p.To, r.nodesWatchedSince())
			}
			possible = possible.Union(period.Set{{From: p.From, To: p.To + 1}}) // with the second of the deletion
		}
	default: // The Node is assumed to outlast its samples until memory shows otherwise.
		for _, p := range n.Periods {
			if rest := unwatched.Within(period.Period{From: p.To, To: register.Forever}); len(rest) > 0 && rest[0].From == p.To {
				possible = possible.Union(rest[:1])
			}
		}
	}
	return unwatched.Intersect(possible).Within(r.elapsed)
}

// nodesWatchedSince returns the first time at which an aggregator is known to have watched Nodes, or 0. Later
// gaps are reported for the whole kind.
func (r *statesRun) nodesWatchedSince() int64 {
	return r.recorder.KindWatched(state.KindNode).Bounds().From
}

// hasAgent reports whether a node has had an agent during the retention, or should have one.
func (r *statesRun) hasAgent(node string) bool {
	return r.known.expects(node) || r.known.registered(node) != nil
}

// start returns the time from which a node should have a log, or 0 if it is unknown.
func (r *statesRun) start(node string) int64 {
	if n := r.known.registered(node); n != nil && !n.Unreported && len(n.Periods) > 0 {
		return min(n.Periods[0].From+watchDelay, cmp.Or(n.Listed.Bounds().From, register.Forever))
	}
	if _, o, ok := r.recorder.Current(state.KindNode, "", node); ok && o.Created != 0 {
		return o.Created + watchDelay
	}
	return 0
}

// firstRecorded returns the value of [statesRun.recordedSince].
func (r *statesRun) firstRecorded() int64 {
	if !r.known.inventory.Ready {
		return register.Forever
	}
	since := r.known.inventory.Register.Since()
	// Without a store, the register begins anew with each aggregator, but the watched time is handed over.
	if watchedSince := r.nodesWatchedSince(); watchedSince != 0 {
		since = min(since, watchedSince)
	}
	return since + watchDelay
}

// reportable returns the elapsed time that a log should cover and does not. That excludes the time
// that has expired, and the time before any aggregator ran.
func (r *statesRun) reportable(watched period.Set) period.Set {
	retention := r.known.inventory.Register.Retention()
	since := r.recordedSince
	if len(watched) > 0 {
		since = min(since, watched[0].From)
	}
	return period.Of(r.elapsed).Within(period.Period{From: max(since, time.Now().Unix()-retention+watchDelay), To: register.Forever}).Subtract(watched)
}

// whyKindUnwatched explains why the log of a kind begins after the first aggregator did.
func whyKindUnwatched(kind state.Kind) string {
	objects := "their changes"
	switch kind {
	case state.KindPod:
		objects = "the changes of unscheduled pods"
	case state.KindEvent:
		objects = "events without a node"
	}
	return "no aggregator recorded " + objects + ", or the agents that stored the cluster log are gone"
}

func periodsOf(gaps []changelog.Gap) period.Set {
	all := make([]period.Period, len(gaps))
	for i, g := range gaps {
		all[i] = g.Period
	}
	return period.Of(all...)
}
