package fleet

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// report implements [operation.report]. It adds the input of a node to the outcome of an operation. The coverage also describes the
// nodes that the operation's conditions exclude; see [query.Grant.Routing].
func (r *seriesRun) report(operation int, c *coverage.Coverage, from *nodeQuery, sampleGaps query.SampleGaps) query.SampleGaps {
	o := r.operations[operation]
	unsampled := reportUnsampled(c, from, &o.sent)
	reply := from.delivered()
	o.addHoles(from.node, sampleGaps.Gaps, reply)
	if reply == nil {
		return sampleGaps
	}
	if r.logs != nil {
		c.Unwatched = append(c.Unwatched, r.logs.unwatched(from, true, reply.Watched, reply.Outdated)...)
	}
	if o.sent.Summary {
		return sampleGaps
	}
	isStored := reply.IsStored(&o.sent) // the usual case for a rule
	if !isStored {
		o.reportUncollected(c, from, unsampled)
	}
	if o.where.Match(model.NodeLabel, from.node) {
		sentAs := reply.indexes[operation]
		if slices.Contains(reply.Skipped, sentAs) {
			o.outcome.Skipped = append(o.outcome.Skipped, from.node)
		}
		o.origins.add(reply.Origins[sentAs])
	}
	// The series of /proc and of targets go on while the kubelet is down.
	if isStored || o.sent.Checked && reply.Scrapes != nil || reply.Complete(&o.sent) {
		return query.SampleGaps{}
	}
	return sampleGaps
}

// reportUncollected reports the time in which a node that has delivered lacks a source. unsampled is the result of [reportUnsampled].
func (o *seriesOperation) reportUncollected(c *coverage.Coverage, from *nodeQuery, unsampled period.Set) {
	reply := from.series
	// Sampled time that was not served is already reported as missing or lost.
	served := from.replicas.Needed(o.sent.Period()).Intersect(from.replicas.Served(from.pieces)).Subtract(from.unkept)
	reply.Unsynced = from.replicas.Unsynced(reply.Resolution)
	if reply.Enabled == nil {
		reply.Enabled = map[labelled.Source]period.Set{}
	}
	for _, source := range o.sent.Sources {
		reply.Enabled[source] = from.replicas.Enabled(string(source))
	}
	c.Uncollected = append(c.Uncollected, reply.Uncollected(&o.sent, from.node, served.Union(unsampled), reply.Unable)...)
	if len(unsampled) > 0 && !o.sent.Optional {
		for _, source := range o.sent.Sources {
			off := unsampled.Intersect(from.replicas.Disabled(string(source)))
			c.Uncollected = append(c.Uncollected, reply.Off(source, from.node, off)...)
		}
	}
	if disabled := reply.Disabled(&o.sent); len(disabled) > 0 && o.where.Match(model.NodeLabel, from.node) {
		if o.outcome.Disabled == nil {
			o.outcome.Disabled = map[string]map[labelled.Source]period.Set{}
		}
		o.outcome.Disabled[from.node] = disabled
	}
}

// whyUnserved is the reason for the time that [reportUnsampled] reports.
const whyUnserved = "the node had no samples, and no agent that responded has its series; the source was off, or the series were lost or exceeded --max-series-disk"

// reportUnsampled reports the time in which a node had only series, and which no responding agent has. It
// returns the rest of that time.
//
// A source that the register records as off is reported too, because an unseen agent may have read it. An
// optional operation omits it: otherwise, a node that leaves without a copy could stop the autoscalers that
// read approximated series.
func reportUnsampled(c *coverage.Coverage, from *nodeQuery, o *eval.Operation) (served period.Set) {
	unsampled := from.replicas.Unsampled(o.Period())
	if len(unsampled) == 0 {
		return nil
	}
	has := from.replicas.Has(copies.Series, from.agents())
	unserved := unsampled.Subtract(has)
	for _, source := range o.Sources {
		absent := unserved
		if o.Optional {
			absent = unserved.Subtract(from.replicas.Disabled(string(source)))
		}
		for _, p := range absent {
			c.Uncollected = append(c.Uncollected, coverage.Absence{Source: string(source), Node: from.node, From: p.From, To: p.To, Why: whyUnserved})
		}
	}
	return unsampled.Intersect(has)
}
