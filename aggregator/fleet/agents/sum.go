package agents

import (
	"bytes"
	"context"
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Sum adds up a node's pods by namespace. Once the result is whole, it calls each for every record of
// [sum.Node]. If the agent cannot add them up, Sum fetches the samples and does so locally. The silence,
// cancellation, reserve and errors work as in [Client.Select].
func (c *Client) Sum(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool, each func([]byte) error) (query.Silence, error) {
	buffer := c.buffer()
	defer c.buffers.Put(buffer)
	var records [][]byte
	var silent query.Silence
	need := required(q)
	err := c.negotiate(node, need, func(have roster.Capabilities) (err error) {
		if c.joined() || !have.Has(need) {
			records, silent, err = c.sumLocally(ctx, node, q, reserve)
			return err
		}
		in, err := c.fetch(ctx, node, request{
			path: sum.Path, rawQuery: c.sums.of(wire.Values, q), memory: buffer,
			limit: c.budget, hint: "; select a namespace or a shorter window", reserve: reserve,
		}, func(item wire.Item) {
			if len(item.Group) > 0 {
				records = append(records, item.Group)
			}
		})
		if err == nil {
			silent = silence(in)
		}
		return err
	})
	if err != nil {
		return silent, err
	}
	for _, record := range records {
		if err := each(record); err != nil {
			return silent, &Error{Node: node, Outcome: coverage.Truncated, Err: err}
		}
	}
	return silent, nil
}

// A day of a full node's slots exceeds DefaultNodeBudget. sumLocally therefore fetches them in
// about sumPages requests, each for at least sumPageBlocks blocks.
const sumPages, sumPageBlocks = 12, 8

// sumLocally fetches a node's samples page by page, and adds them up.
func (c *Client) sumLocally(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool) (all [][]byte, silent query.Silence, failed error) {
	if reserve == nil {
		reserve = func(int) bool { return true }
	}
	length := max(sumPageBlocks, (q.To-q.From)/model.BlockSeconds/sumPages) * model.BlockSeconds
	page := q
	page.Sum, page.Step, page.Agg = false, 0, ""
	fits := true
	_, err := sum.Node(q, func(yield func([]byte, error) bool) {
		for ; page.From <= q.To && failed == nil; page.From = page.To + 1 {
			page.To = min(q.To, model.BlockOf(page.From)+length-1)
			held := 0
			reply, err := c.Select(ctx, node, page, func(bytes int) bool { held += bytes; return reserve(bytes) })
			failed = err
			silent.Add(reply.Silence)
			for _, b := range reply.Chunks {
				if !yield(b, nil) {
					return
				}
			}
			reserve(-held)
		}
	}, func(b []byte) {
		all, fits = append(all, bytes.Clone(b)), reserve(len(b)) && fits
	})
	switch {
	case failed != nil:
		return nil, silent, failed
	case !fits:
		return nil, silent, &Error{Node: node, Outcome: coverage.OverBudget, Err: errOverBudget}
	case err != nil:
		return nil, silent, &Error{Node: node, Outcome: coverage.Truncated, Err: fmt.Errorf("add up its samples: %w", err)}
	}
	return all, silent, nil
}
