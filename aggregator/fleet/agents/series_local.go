package agents

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// seriesLocally fetches the input of a request from the read plan's agents, and runs the request on it.
func (c *Client) seriesLocally(ctx context.Context, node string, r *eval.Request, tail Tail, reserve func(int) bool) (result seriesResult, err error) {
	if reserve == nil {
		reserve = func(int) bool { return true }
	}
	history := &fetchedHistory{ctx: ctx, client: c, node: node, reserve: reserve}
	local := eval.Node{Name: node, Summary: history, Resolution: c.resolution, Progress: func() { reportAdvance(ctx) }}
	if r.ReadsSources() {
		if err := c.fetchSources(ctx, r, reserve, &local, &result.SeriesReply); err != nil {
			return result, err
		}
	}
	if filter := r.LogFilter(); filter != nil {
		local.Log, result.Outdated, err = c.mergedLog(ctx, node, filter, tail(true).Log, reserve)
		if err != nil {
			return result, err
		}
	}
	result.records = make([][][]byte, len(r.Operations))
	result.Report, err = local.Run(ctx, r, func(operation int, record []byte) error {
		if !reserve(len(record)) {
			return errOverBudget
		}
		result.records[operation] = append(result.records[operation], bytes.Clone(record))
		return nil
	})
	if _, ofAgent := errors.AsType[*Error](err); err != nil && !ofAgent {
		err = &Error{Node: node, Outcome: Outcome(err), Err: fmt.Errorf("evaluate its series: %w", err)}
	}
	result.SampleGaps.Add(history.sampleGaps)
	return result, err
}

// A fetchedHistory is a [summary.History] that fetches chunks along a read plan.
type fetchedHistory struct {
	ctx        context.Context
	client     *Client
	node       string
	reserve    func(bytes int) bool
	sampleGaps query.SampleGaps // of all responses
}

func (h *fetchedHistory) Read(q query.Request, columns []model.Metric, use func(*query.Reader) error) error {
	held := 0
	defer func() { h.reserve(-held) }()
	reserve := func(bytes int) bool {
		held += bytes
		return h.reserve(bytes)
	}
	reply, err := q.Fetch(q.Query, reserve, func(sent model.Query, reserve func(int) bool) (query.Reply, error) {
		return h.client.selectInput(h.ctx, h.node, sent, reserve)
	})
	if err != nil {
		return err
	}
	h.sampleGaps.Add(reply.SampleGaps)
	result := query.Collect(&q, []query.Reply{{Node: h.node, Chunks: reply.Chunks, Timeline: reply.Timeline}}, coverage.Coverage{})
	if err := use(query.NewReader(q, result, columns)); err != nil {
		return err
	}
	if missing := result.Coverage.Missing; len(missing) > 0 {
		return &Error{Node: h.node, Outcome: coverage.Truncated, Err: fmt.Errorf("read its samples: %s", missing[0].Err)}
	}
	return nil
}

// selectInput is like [Client.Select] for the input of an operation, which may be larger than a result.
func (c *Client) selectInput(ctx context.Context, node string, q model.Query, reserve func(int) bool) (query.Reply, error) {
	if len(q.Where.String()) > MaxWhere {
		q.Where = nil // The reader applies it.
	}
	if c.joined() {
		return c.selectJoined(ctx, node, q, reserve)
	}
	return c.selectFrom(ctx, node, q, inputBudgets*c.budgetFor(periodOf(q)), reserve)
}

// fetchSources sets the sources of local to the merged points of the read plan's agents. Each agent returns
// all that it has, because the times of points need not lie in the slot in which they were read.
func (c *Client) fetchSources(ctx context.Context, r *eval.Request, reserve func(int) bool, local *eval.Node, reply *SeriesReply) error {
	var input eval.Request
	for i := range r.Operations {
		if o := &r.Operations[i]; !o.Summary {
			input.Operations = append(input.Operations, o.Inputs(c.resolution)...)
		}
	}
	elapsed := period.Period{To: time.Now().Unix() + 1}
	pieces := c.plan.Pieces
	if len(pieces) == 0 {
		pieces = []Piece{{local.Name, elapsed}}
	}
	limit := inputBudgets * c.seriesBudget(&input)
	memory := new(eval.Memory)
	local.Sources = memory
	local.Partial = true
	local.Copy = pieces[len(pieces)-1].Agent != local.Name
	for _, agent := range c.plan.Also {
		pieces = append(slices.Clip(pieces), Piece{Agent: agent})
	}
	for i, piece := range pieces {
		if why := c.unableToServeSeries(piece.Agent, r); why != "" {
			reply.Unable = why
			local.Sampled = local.Sampled.Union(period.Of(piece.Period).Within(elapsed))
			continue
		}
		if slices.ContainsFunc(pieces[:i], func(p Piece) bool { return p.Agent == piece.Agent }) {
			continue
		}
		part, err := c.only(piece).fetchSeries(ctx, local.Name, &input, request{limit: limit, reserve: reserve})
		if err != nil {
			return err
		}
		if err := part.addTo(memory, reserve); err != nil {
			return &Error{Node: piece.Agent, Outcome: Outcome(err), Err: err}
		}
		local.Sampled = local.Sampled.Union(part.Sampled)
		reply.SampleGaps.Add(part.SampleGaps)
	}
	return nil
}

// addTo adds the series and the collections of a result.
func (r *seriesResult) addTo(memory *eval.Memory, reserve func(int) bool) error {
	for _, record := range slices.Concat(r.records...) {
		size, err := memory.Add(record)
		if err != nil {
			return err
		}
		if !reserve(size) {
			return errOverBudget
		}
	}
	for _, collection := range r.Collections {
		memory.AddCollection(collection)
	}
	return nil
}

// unableToServeSeries returns the value of [SeriesReply.Unable] for an agent. It is empty for one that is
// not alive, so that the request fails as usual.
func (c *Client) unableToServeSeries(agent string, r *eval.Request) string {
	need := roster.CanServeSeries
	if r.ReadsScraped() {
		need = roster.CanServeScraped
	}
	switch m, s := c.roster.Lookup(identity.Agent, agent); {
	case s != roster.Alive || m.Capabilities.Has(need):
		return ""
	case c.local(agent) != nil:
		return "only agents read this source, and the node has none"
	}
	return "the agent is too old to store this source; update it"
}
