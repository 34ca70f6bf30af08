package agents

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A SeriesReply describes the input from which the records of [Client.Series] were computed.
type SeriesReply struct {
	eval.Report
	// Unable is the reason why an agent of the read plan has no sources at all, with the remedy. It
	// is empty if all agents were queried.
	Unable string
	// Outdated is set if the request has a join, and an agent of the read plan is too old to store logs.
	Outdated   bool
	SampleGaps query.SampleGaps
}

// A RecordsFunc receives all records of the operation with an index, of which there is at least one. It may
// modify the slice, and must not retain the bytes.
type RecordsFunc func(operation int, records [][]byte) error

// A seriesResult is the result of a request on one node.
type seriesResult struct {
	SeriesReply
	records [][][]byte // by operation
}

// Series runs a valid request on a node, and calls each once the result is whole. tail is needed only for
// a join. If the read plan is joined, or if the agent cannot run the request, Series fetches its input and runs
// it locally, unless it is shared. An agent without [roster.CanServeSeries] counts as one whose sources are off. Cancellation,
// reserve and errors work as in [Client.Select].
func (c *Client) Series(ctx context.Context, node string, r *eval.Request, tail Tail, reserve func(bytes int) bool, each RecordsFunc) (SeriesReply, error) {
	buffer := c.buffer()
	defer c.buffers.Put(buffer)
	unbundled := c.buffer()
	defer c.buffers.Put(unbundled)
	var result seriesResult
	var err error
	local := !c.canRun(node, r)
	if !local {
		limit := c.seriesBudget(r)
		result, err = c.sendSeries(ctx, node, *r, tail, request{limit: limit, reserve: reserve, memory: buffer, unbundled: unbundled})
		local = r.ReadsSummary() && Outcome(err) == coverage.VersionSkew // The agent may not know the metric's name.
	}
	if local && r.Shared {
		return SeriesReply{}, &Error{Node: node, Outcome: coverage.VersionSkew, Err: errors.New("no single agent can run the shared request")}
	}
	if local {
		result, err = c.seriesLocally(ctx, node, r, tail, reserve)
	}
	if err != nil {
		return SeriesReply{}, err
	}
	for operation, records := range result.records {
		if len(records) == 0 {
			continue
		}
		if err := each(operation, records); err != nil {
			return SeriesReply{}, &Error{Node: node, Outcome: coverage.Truncated, Err: err}
		}
	}
	return result.SeriesReply, nil
}

// canRun reports whether the read plan has one agent, which can run a request. That is true for one that is not
// alive, so that the request fails as usual.
func (c *Client) canRun(node string, r *eval.Request) bool {
	if c.joined() {
		return false
	}
	var need roster.Capabilities
	if r.ReadsSources() {
		need |= roster.CanServeSeries
	}
	if r.ReadsScraped() {
		need |= roster.CanServeScraped
	}
	if r.ComputesQuantiles() || r.HasSubsets() {
		need |= roster.CanComputeQuantiles
	}
	if r.ReadsSummary() {
		need |= roster.CanEvaluate
	}
	if r.Operations[0].Join != nil {
		need |= roster.CanEvaluate | roster.CanRecord
	}
	m, s := c.roster.Lookup(identity.Agent, c.agentFor(node))
	return s != roster.Alive || m.Capabilities.Has(need)
}

// sendSeries is like fetchSeries, and adds the tail of a join.
func (c *Client) sendSeries(ctx context.Context, node string, r eval.Request, tail Tail, q request) (seriesResult, error) {
	if r.Operations[0].Join == nil {
		return c.fetchSeries(ctx, node, &r, q)
	}
	r.Tail = tail(false)
	result, err := c.fetchSeries(ctx, node, &r, q)
	if errors.Is(err, state.ErrGap) {
		r.Tail = tail(true)
		return c.fetchSeries(ctx, node, &r, q)
	}
	return result, err
}

// fetchSeries sends a request to the only agent of the read plan. q has the options for the response, whose
// limit applies to each operation.
func (c *Client) fetchSeries(ctx context.Context, node string, r *eval.Request, q request) (result seriesResult, err error) {
	q.body, err = c.encodeSeries(node, r, false)
	if err != nil {
		return result, err
	}
	q.path = eval.Path
	q.limit *= int64(len(r.Operations))
	if r.Shared {
		q.limit = min(q.limit, 2*eval.MaxSharedBytes) // That allows for the frames and the report.
	}
	q.hint = "; select fewer series, aggregate by fewer labels, or use a larger step or a shorter time range"
	var frames [][]byte
	addFrame := func(item wire.Item) {
		if len(item.Group) > 0 {
			frames = append(frames, item.Group)
		}
	}
	in, err := c.fetch(ctx, node, q, addFrame)
	if errors.Is(err, eval.ErrUnknownID) {
		q.body, err = c.encodeSeries(node, r, true)
		if err == nil {
			in, err = c.fetch(ctx, node, q, addFrame)
		}
	}
	if err != nil {
		return result, err
	}
	if r.Shared && len(frames) == 1 {
		frames, err = unbundle(frames[0], &q)
		if err != nil {
			return result, &Error{Node: c.agentFor(node), Outcome: Outcome(err), Err: err}
		}
	}
	if err := result.parse(frames, len(r.Operations)); err != nil {
		return result, &Error{Node: c.agentFor(node), Outcome: coverage.Truncated, Err: err}
	}
	result.SampleGaps = sampleGapsOf(in)
	return result, nil
}

// unbundle returns the frames that the only frame of a response stands for. They count against the limits of q.
func unbundle(frame []byte, q *request) ([][]byte, error) {
	size, isBundle := eval.BundleSize(frame)
	switch {
	case !isBundle:
		return [][]byte{frame}, nil
	case int64(size) > q.limit:
		return nil, errOverBudget
	case q.reserve != nil && !q.reserve(size):
		return nil, errQueryBudget
	}
	*q.unbundled = slices.Grow((*q.unbundled)[:0], size)[:size]
	frames, err := eval.Unbundle(frame, *q.unbundled)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", wire.ErrMalformed, err)
	}
	return frames, nil
}

// encodeSeries sets r.Compact, and returns the body of the request. withTexts is as for [eval.Request.EncodeStanding].
func (c *Client) encodeSeries(node string, r *eval.Request, withTexts bool) (body []byte, err error) {
	canAbridge := c.canAbridge(c.agentFor(node))
	r.Compact = canAbridge && !r.IsStanding()
	switch {
	case r.Operations[0].Join != nil: // Each node has another tail.
		return encodeBody(node, *r)
	case r.IsStanding() && canAbridge:
		body, err = r.EncodeStanding(withTexts)
	default:
		body, err = r.Encode()
	}
	if err == nil && len(body) > eval.MaxBody {
		err = fmt.Errorf("its matchers and namespaces take %d bytes, and the limit is %d", len(body), eval.MaxBody)
	}
	if err != nil {
		return nil, &Error{Node: node, Outcome: coverage.OverBudget, Err: fmt.Errorf("encode the request: %w", err)}
	}
	return body, nil
}

// parse sets the report and the records from the frames of the response to some operations.
func (r *seriesResult) parse(frames [][]byte, operations int) (err error) {
	if len(frames) == 0 {
		return errors.New("the response lacks its report")
	}
	r.Report, err = eval.ParseReport(frames[len(frames)-1])
	if err != nil {
		return err
	}
	for i := range r.Collections {
		r.Collections[i].Why = oneLine(r.Collections[i].Why, maxReason)
	}
	if r.Scrapes != nil {
		for _, misses := range r.Scrapes.Misses {
			for i := range misses {
				misses[i].Why = oneLine(misses[i].Why, maxReason)
			}
		}
	}
	r.records = make([][][]byte, operations)
	for _, frame := range frames[:len(frames)-1] {
		i, n := binary.Uvarint(frame)
		if n <= 0 || i >= uint64(operations) || slices.Contains(r.Skipped, int(i)) || slices.Contains(r.Deferred, int(i)) {
			return errors.New("the response has a record of no operation")
		}
		r.records[i] = append(r.records[i], frame[n:])
	}
	return nil
}
