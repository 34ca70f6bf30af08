package agents

import (
	"cmp"
	"context"
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A pager divides a period into about pages requests, each for at least pageBlocks blocks. A page of two
// weeks of a full node takes about 3 MB.
const pages, pageBlocks = 32, 8

// A pager fetches the samples of a node for an operation that the client runs. It holds one page at a
// time, because the samples of a long period exceed the budget of a query.
type pager struct {
	ctx     context.Context
	client  *Client
	node    string
	reserve func(bytes int) bool

	sampleGaps query.SampleGaps // of all responses
	err        error            // of the first request that failed
}

// newPager returns a pager along the client's read plan. reserve may be nil.
func (c *Client) newPager(ctx context.Context, node string, reserve func(bytes int) bool) *pager {
	if reserve == nil {
		reserve = func(int) bool { return true }
	}
	return &pager{ctx: ctx, client: c, node: node, reserve: reserve}
}

// chunks yields the chunks of a query without a step, in the order of their blocks. An error is yielded last.
func (p *pager) chunks(q model.Query) iter.Seq2[[]byte, error] {
	length := max(pageBlocks, (q.To-q.From)/model.BlockSeconds/pages) * model.BlockSeconds
	return func(yield func([]byte, error) bool) {
		for page := q; page.From <= q.To; page.From = page.To + 1 {
			page.To = min(q.To, model.BlockOf(page.From)+length-1)
			if !p.fetch(page, yield) {
				return
			}
		}
	}
}

// fetch yields the chunks of one page, and reports whether to continue.
func (p *pager) fetch(page model.Query, yield func([]byte, error) bool) bool {
	held := 0
	defer func() { p.reserve(-held) }()
	reply, err := p.client.selectInput(p.ctx, p.node, page, func(bytes int) bool {
		held += bytes
		return p.reserve(bytes)
	})
	p.sampleGaps.Add(reply.SampleGaps)
	if err != nil {
		p.err = cmp.Or(p.err, err)
		yield(nil, err)
		return false
	}
	reportAdvance(p.ctx) // The response may be too short to count as progress.
	for _, b := range reply.Chunks {
		if !yield(b, nil) {
			return false
		}
	}
	return true
}
