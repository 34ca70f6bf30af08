package fleet

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// maxRoundWeight limits the operations of a round, so that agents accept any request of it; see [call.weight].
const maxRoundWeight = eval.MaxPatternSize

// A round sends the operations of several calls to each node in one request, and equal ones once. It chooses the replicas of
// each node once. Each call then sends its own requests for what remains: nodes that no single agent can serve, and
// operations that an agent has deferred.
type round struct {
	calls []*call
	// period, operations and weight are those of all calls.
	period             period.Period
	operations, weight int
}

// accepts reports whether a call fits into a round that has others. Agents have a queue for each length of period, so a
// long operation must not take short ones with it.
func (r *round) accepts(c *call) bool {
	length := wire.LengthOf(span(r.period, c.period))
	hasRoom := r.operations+len(c.operations) <= eval.MaxOperations && r.weight+c.weight <= maxRoundWeight
	return hasRoom && length == wire.LengthOf(r.period) && length == wire.LengthOf(c.period)
}

func (r *round) add(c *call) {
	if len(r.calls) == 0 {
		r.period = c.period
	}
	r.calls = append(r.calls, c)
	r.period = span(r.period, c.period)
	r.operations += len(c.operations)
	r.weight += c.weight
}

// run sends the requests, and then lets all calls continue.
func (r *round) run(ctx context.Context, begin admission, timeout time.Duration) {
	log := r.calls[0].merging.fleet.Log
	err := obs.Guard(log, func() error { return r.send(ctx, begin, timeout) })
	for _, c := range r.calls {
		c.update(func() error { return err })
		close(c.done)
	}
}

func (r *round) send(ctx context.Context, begin admission, timeout time.Duration) error {
	if len(r.calls) == 1 {
		return nil
	}
	var plans []plan
	for _, c := range r.calls {
		plans = append(plans, c.planned...)
	}
	index := numberNodes(plans)
	q, err := begin(ctx, len(index), timeout)
	if err != nil {
		return err
	}
	defer q.End()
	newRoundRun(ctx, r.calls, index).run(ctx, q)
	return nil
}
