package agents

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query/usage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Usage summarizes the usage of a node's containers and calls each for every container,
// with the encoding that [usage.Use.Read] decodes. If the agent cannot summarize usage,
// Usage fetches the samples and summarizes them locally. The silence, cancellation, reserve
// and errors work as in [Client.Select].
func (c *Client) Usage(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool, each func([]byte) error) (query.Silence, error) {
	var need roster.Capabilities
	if uint64(q.To-q.From) <= uint64(maxPushdown/time.Second) {
		need = roster.CanSumUsage | required(q)
	}
	return c.groups(ctx, node, []call{{
		request: request{
			path: usage.Path, rawQuery: c.usages.of(wire.Values, q),
			limit: c.budget, hint: "; select a namespace or a shorter window", reserve: reserve,
		},
		operations: 1, need: need, local: func() ([][]byte, query.Silence, error) { return c.usageLocally(ctx, node, q, reserve) },
	}}, func(_ int, b []byte) error { return each(b) })
}

// usageLocally fetches a node's samples and summarizes them.
func (c *Client) usageLocally(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool) (all [][]byte, _ query.Silence, err error) {
	reply, err := c.Select(ctx, node, q, reserve)
	if err != nil {
		return nil, reply.Silence, err
	}
	_, err = usage.Node(q, func(yield func([]byte, error) bool) {
		for _, b := range reply.Chunks {
			if !yield(b, nil) {
				return
			}
		}
	}, func(b []byte) bool {
		all = append(all, bytes.Clone(b))
		return true
	})
	if err != nil {
		return nil, reply.Silence, &Error{Node: node, Outcome: coverage.Truncated, Err: fmt.Errorf("summarize its samples: %w", err)}
	}
	return all, reply.Silence, nil
}
