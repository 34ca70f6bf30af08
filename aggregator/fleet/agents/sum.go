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
// [sum.Node]. If the agent cannot add them up, Sum fetches the samples and does so locally. The sample gaps,
// cancellation, reserve and errors work as in [Client.Select].
func (c *Client) Sum(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool, each func([]byte) error) (query.SampleGaps, error) {
	buffer := c.buffer()
	defer c.buffers.Put(buffer)
	var records [][]byte
	var gaps query.SampleGaps
	need := required(q)
	err := c.negotiate(node, need, func(have roster.Capabilities) (err error) {
		if c.joined() || !have.Has(need) {
			records, gaps, err = c.sumLocally(ctx, node, q, reserve)
			return err
		}
		in, err := c.fetch(ctx, node, request{
			path: sum.Path, rawQuery: c.sums.of(wire.Values, q), memory: buffer,
			limit: c.budgetFor(periodOf(q)), hint: "; select a namespace or a shorter window", reserve: reserve,
		}, func(item wire.Item) {
			if len(item.Group) > 0 {
				records = append(records, item.Group)
			}
		})
		if err == nil {
			gaps = sampleGapsOf(in)
		}
		return err
	})
	if err != nil {
		return gaps, err
	}
	for _, record := range records {
		if err := each(record); err != nil {
			return gaps, &Error{Node: node, Outcome: coverage.Truncated, Err: err}
		}
	}
	return gaps, nil
}

// sumLocally fetches a node's samples, and adds them up.
func (c *Client) sumLocally(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool) ([][]byte, query.SampleGaps, error) {
	samples := c.newPager(ctx, node, reserve)
	slots := q
	slots.Sum, slots.Step, slots.Agg = false, 0, ""
	var records [][]byte
	fits := true
	_, err := sum.Node(q, samples.chunks(slots), func(b []byte) {
		records = append(records, bytes.Clone(b))
		fits = samples.reserve(len(b)) && fits
	})
	switch {
	case samples.err != nil:
		return nil, samples.sampleGaps, samples.err
	case !fits:
		return nil, samples.sampleGaps, &Error{Node: node, Outcome: coverage.OverBudget, Err: errOverBudget}
	case err != nil:
		return nil, samples.sampleGaps, &Error{Node: node, Outcome: coverage.Truncated, Err: fmt.Errorf("add up its samples: %w", err)}
	}
	return records, samples.sampleGaps, nil
}
