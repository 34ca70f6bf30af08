package fleet

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A round sends the operations of several calls to each node in one request, and equal ones once. It chooses the replicas of
// each node once. A round of rules repeats the operations for which a node had no time. Each call then sends its own requests
// for what remains: nodes that no single agent can serve, and other operations that an agent has deferred.
type round struct {
	calls []*call
	// period and total cover all calls.
	period period.Period
	total  load
	// loads has the load on each node of the first calls, and loaded counts those calls.
	loads  map[string]load
	loaded int
	// index numbers the nodes, or is nil until they are final. extra has the nodes whose request is an extra one; see [requestQuota].
	index map[string]int
	extra map[string]bool
}

// accepts reports whether a call fits into a round that has others. Agents have a queue for each length of period, so a
// long operation must not take short ones with it.
func (r *round) accepts(c *call) bool {
	length := wire.LengthOf(span(r.period, c.period))
	return length == wire.LengthOf(r.period) && length == wire.LengthOf(c.period) && r.hasRoomFor(c)
}

func (r *round) add(c *call) {
	if len(r.calls) == 0 {
		r.period = c.period
	}
	r.calls = append(r.calls, c)
	r.period = span(r.period, c.period)
	r.total = r.total.plus(c.load())
}

// numberNodes sets r.index, unless it is set.
func (r *round) numberNodes() {
	if r.index != nil {
		return
	}
	var plans []plan
	for _, c := range r.calls {
		plans = append(plans, c.planned...)
	}
	r.index = numberNodes(plans)
}

// send sends the requests. It returns nil if there were none. In either case, the caller must call [releaseCalls].
func (r *round) send(ctx context.Context, begin admission, timeout time.Duration) (sent *roundRun) {
	if len(r.calls) == 1 {
		return nil
	}
	guardCalls(r.calls, func() error {
		r.numberNodes()
		q, err := begin(ctx, len(r.index), timeout)
		if err != nil {
			return err
		}
		defer q.End()
		run := newRoundRun(ctx, r.calls, r.index)
		run.run(ctx, q)
		sent = run
		return nil
	})
	return sent
}

// guardCalls calls work, and fails the calls if it fails or panics.
func guardCalls(calls []*call, work func() error) {
	err := obs.Guard(calls[0].merging.fleet.Log, work)
	for _, c := range calls {
		c.update(func() error { return err })
	}
}

// releaseCalls lets calls continue after their round.
func releaseCalls(calls []*call) {
	for _, c := range calls {
		close(c.done)
	}
}
