package fleet

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// narrowScraped implements [operation.narrow] for an operation with [eval.Operation.Checked]. add receives the records
// of a node that is down and that no agent has delivered.
func (r *seriesRun) narrowScraped(ctx context.Context, operation int, c *coverage.Coverage, from *nodeQuery, add func([][]byte) error) error {
	if len(c.Missing) > 0 {
		r.operations[operation].outcome.Provisional = true
	}
	n := nodeScrapes{scrapes: r.scrapes, operation: &r.operations[operation].whole, from: from, covered: c}
	reply := r.delivered(from)
	outage, omitted := r.scrapes.outage(from.node, from.sources.Deleted())
	n.withoutZeros = omitted
	switch {
	case reply == nil:
		n.gaps = period.Set{{To: eval.Forever}}
		if responds := from.merged || len(c.Missing) > 0 && !isOutage(c.Missing[0].Outcome); responds {
			outage = eval.Outage{}
		}
		outage.Backdate(from.sources.Recorded(period.Period{To: eval.Forever}))
		n.down = outage.Down
		n.narrow(nil)
		return r.addZeros(ctx, operation, outage, add)
	case reply.Scrapes == nil: // The agent is of ddd9cfb.
		n.addRefused()
	default:
		n.report = reply.Scrapes
		n.gaps = reply.Scrapes.Gaps
		n.down = reply.Scrapes.Down
		misses := reply.Scrapes.Misses[reply.indexOf(operation)]
		n.narrow(misses)
		if slices.ContainsFunc(misses, func(m eval.Miss) bool { return m.Coarse }) {
			r.operations[operation].outcome.Coarse = true
		}
	}
	return nil
}

// addZeros runs an operation on a node without any series, for the zeros of its outage.
func (r *seriesRun) addZeros(ctx context.Context, operation int, outage eval.Outage, add func([][]byte) error) error {
	if len(outage.Targets) == 0 {
		return nil
	}
	var records [][]byte
	empty := eval.Node{Resolution: r.scrapes.fleet.Resolution, Copy: true}
	request := eval.Request{Operations: r.sent[operation : operation+1], Outage: outage}
	report, err := empty.Run(ctx, &request, func(_ int, record []byte) error {
		records = append(records, slices.Clone(record))
		return nil
	})
	if err != nil {
		return err
	}
	r.operations[operation].addOrigins(report.Origins[0])
	return add(records)
}
