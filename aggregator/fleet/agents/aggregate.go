package agents

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// maxBatch limits the URL parameters of a request with several aggregations, in bytes. Agents
// accept a header of 16 KiB.
const maxBatch = 12 << 10

// Aggregate evaluates aggregations on a node. Once all have succeeded, it calls each for every
// encoded group, with the index of its aggregation. The bytes are valid until each returns.
//
// The aggregations are sent in one request if the agent supports that, and otherwise one by one.
// If the agent cannot evaluate one, Aggregate fetches the samples and aggregates them locally.
// The silence is that of all aggregations. Cancellation, reserve and errors work as in
// [Client.Select].
func (c *Client) Aggregate(ctx context.Context, node string, all []aggregate.Request, reserve func(bytes int) bool, each func(int, []byte) error) (query.Silence, error) {
	size, together := 1, roster.CanBatch
	if slices.ContainsFunc(all, func(q aggregate.Request) bool { return q.Compares() }) {
		together |= roster.CanCompare
	}
	if m, _ := c.roster.Lookup(identity.Agent, c.agentFor(node)); m.Capabilities.Has(together) && !c.joined() &&
		!slices.ContainsFunc(all, isLocal) && len(c.encodings().aggregates.of(aggregate.Values, all...)) <= maxBatch {
		size = len(all)
	}
	var calls []call
	for batch := range slices.Chunk(all, size) {
		one := call{request: request{
			path: aggregate.Path, rawQuery: c.encodings().aggregates.of(aggregate.Values, batch...), reserve: reserve,
			limit: c.budget * int64(size), hint: "; aggregate by fewer labels, or use a larger step or a shorter time range",
		}, operations: size, local: func() ([][]byte, query.Silence, error) { return c.aggregateLocally(ctx, node, &batch[0], reserve) }}
		if !isLocal(batch[0]) { // An agent that gets them together meets the needs of the others too.
			one.need = roster.CanAggregate | required(batch[0].Query(c.resolution))
			if batch[0].Ends() || batch[0].Lookback > 0 || batch[0].PerSeries {
				one.need |= roster.CanBatch
			}
			if batch[0].Compares() {
				one.need |= roster.CanCompare
			}
		}
		calls = append(calls, one)
	}
	return c.groups(ctx, node, calls, each)
}

// isLocal reports whether q exceeds what any agent evaluates.
func isLocal(q aggregate.Request) bool {
	return q.Window < time.Millisecond || max(q.Window, q.Step) > maxPushdown
}

// A call is a request for the groups of some operations. If the agent lacks a capability in need,
// if need is empty or if the route is joined, local computes the groups instead.
type call struct {
	request
	operations int
	need       roster.Capabilities
	local      func() ([][]byte, query.Silence, error)
}

// A groupBuffer holds the groups of one node, and the memory of its first response. An empty group
// ends an operation.
type groupBuffer struct {
	memory []byte
	groups [][]byte
}

// groups makes the calls in turn. Once all have succeeded, it calls each for every group, with the
// index of its operation.
func (c *Client) groups(ctx context.Context, node string, calls []call, each func(int, []byte) error) (silent query.Silence, _ error) {
	// Buffers are reused: a query of one hour reads thousands of responses of about 40 KB.
	r, ok := c.buffers.Get().(*groupBuffer)
	if !ok {
		r = &groupBuffer{}
	}
	defer c.buffers.Put(r)
	clear(r.groups) // release the memory of earlier responses
	r.groups, calls[0].memory = r.groups[:0], &r.memory
	for _, q := range calls {
		operations := 1
		err := c.negotiate(node, q.need, func(have roster.Capabilities) error {
			if c.joined() || q.need == 0 || !have.Has(q.need) {
				groups, more, err := q.local()
				silent.Add(more)
				r.groups = append(r.groups, groups...)
				return err
			}
			in, err := c.fetch(ctx, node, q.request, func(item wire.Item) {
				if item.Group != nil {
					if r.groups = append(r.groups, item.Group); len(item.Group) == 0 {
						operations++
					}
				}
			})
			if err == nil {
				silent.Add(silence(in))
			}
			return err
		})
		if err != nil {
			return silent, err
		}
		if operations != q.operations {
			return silent, &Error{Node: node, Outcome: coverage.Truncated, Err: fmt.Errorf("received the results of %d operations, not %d", operations, q.operations)}
		}
		r.groups = append(r.groups, nil)
	}
	operation := 0
	for _, b := range r.groups {
		if len(b) == 0 {
			operation++
		} else if err := each(operation, b); err != nil {
			return silent, &Error{Node: node, Outcome: coverage.Truncated, Err: err}
		}
	}
	return silent, nil
}

// aggregateLocally fetches a node's samples and aggregates them.
func (c *Client) aggregateLocally(ctx context.Context, node string, q *aggregate.Request, reserve func(bytes int) bool) (all [][]byte, _ query.Silence, err error) {
	req := q.Select(c.resolution)
	reply, err := req.Fetch(req.Query, reserve, func(q model.Query, reserve func(int) bool) (query.Reply, error) {
		return c.Select(ctx, node, q, reserve)
	})
	if err != nil {
		return nil, reply.Silence, err
	}
	result := query.Collect(&req, []query.Reply{{Node: node, Chunks: reply.Chunks, Timeline: reply.Timeline}}, coverage.Coverage{})
	failed := aggregate.Node(q, query.NewReader(req, result, aggregate.Columns(q.Metric)), c.resolution, func(b []byte) error {
		if reserve != nil && !reserve(len(b)) {
			return errOverBudget
		}
		all = append(all, bytes.Clone(b))
		return nil
	})
	if errors.Is(failed, errOverBudget) {
		return nil, reply.Silence, &Error{Node: node, Outcome: coverage.OverBudget, Err: failed}
	}
	if missing := result.Coverage.Missing; failed == nil && len(missing) > 0 {
		failed = errors.New(missing[0].Err)
	}
	if failed != nil {
		return nil, reply.Silence, &Error{Node: node, Outcome: coverage.Truncated, Err: fmt.Errorf("aggregate its samples: %w", failed)}
	}
	return all, reply.Silence, nil
}
