package agents

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// ErrCannotRecord means that an agent lacks [roster.CanRecord].
var ErrCannotRecord = errors.New("its agent is too old to store the states of objects")

// SendChanges sends an update of a node's log to its agent, and returns once that has stored it. Errors
// are of type [*Error], and may wrap [state.ErrGap] or [ErrCannotRecord].
func (c *Client) SendChanges(ctx context.Context, node string, u state.Update) error {
	to, err := c.locate(node)
	if err != nil {
		return err
	}
	if c.cannotRecord(node) {
		return nodeError(ctx, to, &Error{Outcome: coverage.VersionSkew, Err: ErrCannotRecord})
	}
	body, err := encodeBody(node, u)
	if err != nil {
		return err
	}
	resp, err := c.transport.send(ctx, to.Endpoint, shortLane, states.UpdatePath, "", body)
	if err != nil {
		return nodeError(ctx, to, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.Status != http.StatusNoContent {
		return nodeError(ctx, to, statusError(node, resp))
	}
	return nil
}

// cannotRecord reports whether an agent is alive and lacks [roster.CanRecord].
func (c *Client) cannotRecord(agent string) bool {
	m, s := c.roster.Lookup(identity.Agent, agent)
	return s == roster.Alive && !m.Capabilities.Has(roster.CanRecord)
}

// cannotRun reports whether an agent is alive and lacks a capability that a query needs.
func (c *Client) cannotRun(agent string, q *states.Query) bool {
	need := roster.CanRecord
	if q.Capacity != nil || q.Occupancy != nil {
		need |= roster.CanReportCapacity
	}
	m, s := c.roster.Lookup(identity.Agent, agent)
	return s == roster.Alive && !m.Capabilities.Has(need)
}

func encodeBody[T state.Update | states.Request | eval.Request](node string, v T) ([]byte, error) {
	body, err := json.Marshal(v)
	if err == nil && len(body) > states.MaxBody {
		err = fmt.Errorf("its changes take %d bytes, and the limit is %d", len(body), states.MaxBody)
	}
	if err != nil {
		return nil, &Error{Node: node, Outcome: coverage.OverBudget, Err: fmt.Errorf("encode the request: %w", err)}
	}
	return body, nil
}

// A Tail returns the changes of a node that its agent has not confirmed or, if whole is set, the
// node's whole log in the aggregator's memory. It must not filter by time.
type Tail func(whole bool) state.Update

// A StatesReply describes the input from which the records of [Client.States] were computed.
type StatesReply struct {
	// Watched is the part of the query's period that the log covers.
	Watched period.Set
	// Outdated is set if an agent of the read plan is too old to store logs.
	Outdated   bool
	SampleGaps query.SampleGaps
}

// States runs a query on a node's log, extended by its tail. Once the result is whole, it calls each
// for every record. If the read plan is joined or the agent cannot run the query, States fetches the logs and
// samples that exist, and runs the query locally. Cancellation, reserve and errors work as in
// [Client.Select].
func (c *Client) States(ctx context.Context, node string, q *states.Query, tail Tail, reserve func(bytes int) bool, each func([]byte) error) (reply StatesReply, err error) {
	var records [][]byte
	if c.joined() || c.cannotRun(c.agentFor(node), q) {
		reply, records, err = c.statesLocally(ctx, node, q, tail(true).Log, reserve)
	} else {
		reply, records, err = c.fetchStates(ctx, node, states.Request{Query: *q, Tail: tail(false)}, c.budgetFor(q.Period), reserve)
		if errors.Is(err, state.ErrGap) {
			reply, records, err = c.fetchStates(ctx, node, states.Request{Query: *q, Tail: tail(true)}, c.budgetFor(q.Period), reserve)
		}
	}
	if err != nil {
		return StatesReply{}, err
	}
	for _, record := range records {
		if err := each(record); err != nil {
			return StatesReply{}, &Error{Node: node, Outcome: coverage.Truncated, Err: err}
		}
	}
	return reply, nil
}

// fetchStates sends a request to the only agent of the read plan.
func (c *Client) fetchStates(ctx context.Context, node string, r states.Request, limit int64, reserve func(int) bool) (reply StatesReply, records [][]byte, _ error) {
	body, err := encodeBody(node, r)
	if err != nil {
		return reply, nil, err
	}
	in, err := c.fetch(ctx, node, request{
		path: states.QueryPath, body: body, limit: limit, hint: "; select a namespace or a shorter time range", reserve: reserve,
	}, func(item wire.Item) {
		if len(item.Group) > 0 {
			records = append(records, item.Group)
		}
	})
	if err != nil {
		return reply, nil, err
	}
	if len(records) == 0 || json.Unmarshal(records[0], &reply.Watched) != nil {
		return reply, nil, &Error{Node: c.agentFor(node), Outcome: coverage.Truncated, Err: errors.New("the response does not begin with the watched periods")}
	}
	return StatesReply{Watched: period.Of(reply.Watched...), SampleGaps: sampleGapsOf(in)}, records[1:], nil
}

// statesLocally merges memory with the logs of the read plan's agents, and runs the query on the result.
func (c *Client) statesLocally(ctx context.Context, node string, q *states.Query, memory state.Log, reserve func(int) bool) (reply StatesReply, records [][]byte, _ error) {
	log, outdated, err := c.mergedLog(ctx, node, &q.Filter, memory, reserve)
	if err != nil {
		return reply, nil, err
	}
	reply.Outdated = outdated
	samples := c.newPager(ctx, node, reserve)
	source := state.Source{Node: node, Log: log, Resolution: c.resolution, Chunks: samples.chunks}
	err = q.Run(&source, func(record []byte) error {
		if reserve != nil && !reserve(len(record)) {
			return errOverBudget
		}
		records = append(records, bytes.Clone(record))
		return nil
	})
	if err != nil {
		err = &Error{Node: node, Outcome: Outcome(err), Err: fmt.Errorf("evaluate its states: %w", err)}
	}
	reply.Watched = source.Log.Watched
	reply.SampleGaps = samples.sampleGaps
	return reply, records, cmp.Or(samples.err, err)
}

// mergedLog returns the selected part of memory and of the logs of the read plan's agents. outdated is set if
// one of them stores no logs.
func (c *Client) mergedLog(ctx context.Context, node string, f *state.Filter, memory state.Log, reserve func(int) bool) (_ state.Log, outdated bool, _ error) {
	logs, holders := []state.Log{memory}, append([]string{c.agentFor(node)}, c.plan.Also...)
	for _, piece := range c.plan.Pieces {
		if !slices.Contains(holders, piece.Agent) {
			holders = append(holders, piece.Agent)
		}
	}
	for _, holder := range holders {
		if c.cannotRecord(holder) {
			outdated = true
			continue
		}
		log, err := c.only(Piece{holder, f.Period}).fetchLog(ctx, node, *f, reserve)
		if err != nil {
			return state.Log{}, outdated, err
		}
		logs = append(logs, log)
	}
	merged := state.Merge(logs...)
	return merged.Select(f), outdated, nil
}

// fetchLog returns the selected part of the log that the only agent of the read plan has stored.
func (c *Client) fetchLog(ctx context.Context, node string, f state.Filter, reserve func(int) bool) (log state.Log, _ error) {
	_, records, err := c.fetchStates(ctx, node, states.Request{Query: states.Query{Filter: f, Whole: true}}, inputBudgets*c.budgetFor(f.Period), reserve)
	if err != nil {
		return log, err
	}
	if len(records) != 1 {
		err = fmt.Errorf("the response has %d records, not 1", len(records))
	} else if err = json.Unmarshal(records[0], &log); err == nil {
		err = log.Validate()
	}
	if err != nil {
		return state.Log{}, &Error{Node: c.agentFor(node), Outcome: coverage.Truncated, Err: fmt.Errorf("read its change log: %w", err)}
	}
	return log, nil
}
