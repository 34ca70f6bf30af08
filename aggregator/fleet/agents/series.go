package agents

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A SeriesReply describes the input from which the records of [Client.Series] were computed.
type SeriesReply struct {
	eval.Report
	// Unable is the reason why an agent of the route has no labelled series at all, with the remedy. It
	// is empty if all agents were queried.
	Unable  string
	Silence query.Silence
}

// A seriesRecord is a record of the operation with that index.
type seriesRecord struct {
	operation int
	bytes     []byte
}

// Series runs a valid request on a node's labelled series. Once the result is whole, it calls each for
// every record, with the index of its operation. If the route is joined, Series fetches the points and
// runs the request locally. An agent without [roster.CanServeSeries] gets no request, and counts as one
// whose sources are off. Cancellation, reserve and errors work as in [Client.Select].
func (c *Client) Series(ctx context.Context, node string, r *eval.Request, reserve func(bytes int) bool, each func(int, []byte) error) (reply SeriesReply, err error) {
	var records []seriesRecord
	if c.joined() || c.unableToServeSeries(c.agentFor(node)) != "" {
		reply, records, err = c.seriesLocally(ctx, node, r, reserve)
	} else {
		reply, records, err = c.fetchSeries(ctx, node, r, c.budget, reserve)
	}
	if err != nil {
		return SeriesReply{}, err
	}
	for _, record := range records {
		if err := each(record.operation, record.bytes); err != nil {
			return SeriesReply{}, &Error{Node: node, Outcome: coverage.Truncated, Err: err}
		}
	}
	return reply, nil
}

// unableToServeSeries returns the value of [SeriesReply.Unable] for an agent. It is empty for one that is
// not alive, so that the request fails as usual.
func (c *Client) unableToServeSeries(agent string) string {
	switch m, s := c.roster.Lookup(identity.Agent, agent); {
	case s != roster.Alive || m.Capabilities.Has(roster.CanServeSeries):
		return ""
	case c.local(agent) != nil:
		return "only agents read this source, and the node has none"
	}
	return "the agent is too old to store this source; update it"
}

// fetchSeries sends a request to the only agent of the route. The response may have limit bytes for each
// operation.
func (c *Client) fetchSeries(ctx context.Context, node string, r *eval.Request, limit int64, reserve func(int) bool) (reply SeriesReply, records []seriesRecord, _ error) {
	body, err := c.encodings().ofSeries(r)
	if err == nil && len(body) > eval.MaxBody {
		err = fmt.Errorf("its matchers and namespaces take %d bytes, and the limit is %d", len(body), eval.MaxBody)
	}
	if err != nil {
		return reply, nil, &Error{Node: node, Outcome: coverage.OverBudget, Err: fmt.Errorf("encode the request: %w", err)}
	}
	var frames [][]byte
	in, err := c.fetch(ctx, node, request{
		path: eval.Path, body: body, limit: limit * int64(len(r.Operations)), reserve: reserve,
		hint: "; select fewer series, aggregate them, or use a shorter time range",
	}, func(item wire.Item) {
		if len(item.Group) > 0 {
			frames = append(frames, item.Group)
		}
	})
	if err != nil {
		return reply, nil, err
	}
	if reply.Report, records, err = splitSeries(frames, len(r.Operations)); err != nil {
		return reply, nil, &Error{Node: c.agentFor(node), Outcome: coverage.Truncated, Err: err}
	}
	reply.Silence = silence(in)
	return reply, records, nil
}

// splitSeries parses the frames of the response to some operations.
func splitSeries(frames [][]byte, operations int) (report eval.Report, records []seriesRecord, err error) {
	if len(frames) == 0 {
		return report, nil, errors.New("the response lacks the report on its sources")
	}
	if report, err = eval.ParseReport(frames[len(frames)-1]); err != nil {
		return report, nil, err
	}
	for i := range report.Collections {
		report.Collections[i].Why = oneLine(report.Collections[i].Why, maxSilent)
	}
	for _, frame := range frames[:len(frames)-1] {
		i, n := binary.Uvarint(frame)
		if n <= 0 || i >= uint64(operations) || slices.Contains(report.Skipped, int(i)) {
			return report, nil, errors.New("the response has a record of no operation")
		}
		records = append(records, seriesRecord{int(i), frame[n:]})
	}
	return report, records, nil
}

// seriesLocally merges the points of the route's agents, and runs the request on the result. Each agent
// returns all that it has, because the times of points need not lie in the slot in which they were read.
func (c *Client) seriesLocally(ctx context.Context, node string, r *eval.Request, reserve func(int) bool) (reply SeriesReply, records []seriesRecord, err error) {
	if reserve == nil {
		reserve = func(int) bool { return true }
	}
	var input eval.Request
	for i := range r.Operations {
		input.Operations = append(input.Operations, r.Operations[i].Input(c.resolution))
	}
	pieces := c.route.Pieces
	if len(pieces) == 0 {
		pieces = []Piece{{node, period.Period{To: time.Now().Unix() + 1}}}
	}
	var memory eval.Memory
	local := eval.Node{Reader: &memory, Resolution: c.resolution, Copy: pieces[len(pieces)-1].Agent != node}
	for i, piece := range pieces {
		if why := c.unableToServeSeries(piece.Agent); why != "" {
			reply.Unable = why
			local.Sampled = local.Sampled.Union(period.Of(piece.Period).Within(period.Period{To: time.Now().Unix() + 1}))
			continue
		}
		if slices.ContainsFunc(pieces[:i], func(p Piece) bool { return p.Agent == piece.Agent }) {
			continue
		}
		part, points, err := c.Via(Route{Pieces: pieces[i : i+1], Check: c.route.Check}).fetchSeries(ctx, node, &input, joinedBudgets*c.budget, reserve)
		if err != nil {
			return reply, nil, err
		}
		for _, record := range points {
			size, err := memory.Add(record.bytes)
			if err == nil && !reserve(size) {
				err = errOverBudget
			}
			if err != nil {
				return reply, nil, &Error{Node: piece.Agent, Outcome: Outcome(err), Err: err}
			}
		}
		for _, collection := range part.Collections {
			memory.AddCollection(collection)
		}
		local.Sampled = local.Sampled.Union(part.Sampled)
		reply.Silence.Add(part.Silence)
	}
	reply.Report, err = local.Run(ctx, r, func(operation int, record []byte) error {
		if !reserve(len(record)) {
			return errOverBudget
		}
		records = append(records, seriesRecord{operation, bytes.Clone(record)})
		return nil
	})
	if err != nil {
		return reply, nil, &Error{Node: node, Outcome: Outcome(err), Err: fmt.Errorf("evaluate its series: %w", err)}
	}
	return reply, records, nil
}
