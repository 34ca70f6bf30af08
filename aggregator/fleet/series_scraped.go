package fleet

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// narrowScraped implements [operation.narrow] for an operation with [eval.Operation.Checked]. It adds the zeros
// of a node that is down and that no agent has delivered.
func (r *seriesRun) narrowScraped(ctx context.Context, operation int, c *coverage.Coverage, from *nodeQuery) error {
	o := r.operations[operation]
	lacksData := len(c.Missing)+len(c.Lost) > 0
	if err := r.narrowToTargets(ctx, operation, c, from); err != nil {
		return err
	}
	reply := from.delivered()
	mayHaveSeries := reply == nil || o.survey == nil && !reply.isUnmatched(operation)
	if lacksData || len(c.Uncollected) > 0 || mayHaveSeries || r.scrapes.concerns(&o.whole, from.node) {
		o.concerned = append(o.concerned, from.node)
	}
	return nil
}

// isUnmatched reports whether the node has shown that it has no series of an operation.
func (r *seriesReply) isUnmatched(operation int) bool {
	return r.Scrapes != nil && slices.Contains(r.Scrapes.Unmatched, r.indexes[operation])
}

// narrowToTargets narrows the coverage of one node; see [nodeScrapes].
func (r *seriesRun) narrowToTargets(ctx context.Context, operation int, c *coverage.Coverage, from *nodeQuery) error {
	if len(c.Missing) > 0 {
		r.operations[operation].outcome.Provisional = true
	}
	n := nodeScrapes{scrapes: r.scrapes, operation: &r.operations[operation].whole, from: from, covered: c}
	reply := from.delivered()
	outage, omitted := r.scrapes.outage(from)
	n.withoutZeros = omitted
	switch {
	case reply == nil:
		n.gaps = period.Set{{To: eval.Forever}}
		if responds := from.merged || len(c.Missing) > 0 && !isOutage(c.Missing[0].Outcome); responds {
			outage = eval.Outage{}
		}
		outage.Backdate(from.replicas.Recorded(period.Period{To: eval.Forever}))
		n.down = outage.Down
		n.narrow(nil)
		return r.addZeros(ctx, r.operations[operation], outage)
	case reply.Scrapes == nil: // The agent is of ddd9cfb.
		n.addRefused()
	default:
		n.report = reply.Scrapes
		n.gaps = reply.Scrapes.Gaps
		n.down = reply.Scrapes.Down
		misses := reply.Scrapes.Misses[reply.indexes[operation]]
		n.narrow(misses)
		if slices.ContainsFunc(misses, func(m eval.Miss) bool { return m.Coarse }) {
			r.operations[operation].outcome.Coarse = true
		}
	}
	return nil
}

// addZeros runs an operation on a node without any series, for the zeros of its outage.
func (r *seriesRun) addZeros(ctx context.Context, o *seriesOperation, outage eval.Outage) error {
	if len(outage.Targets) == 0 || o.survey != nil {
		return nil
	}
	var records [][]byte
	empty := eval.Node{Resolution: r.scrapes.fleet.Resolution, Copy: true}
	request := eval.Request{Operations: []eval.Operation{o.sent}, Outage: outage}
	report, err := empty.Run(ctx, &request, func(_ int, record []byte) error {
		records = append(records, slices.Clone(record))
		return nil
	})
	if err != nil {
		return err
	}
	o.origins.add(report.Origins[0])
	return o.merger.Add(o.filter.Apply(records)...)
}
