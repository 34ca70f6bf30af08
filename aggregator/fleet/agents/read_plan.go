package agents

import (
	"context"
	"net/url"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// inputBudgets is the factor by which a response may exceed the node budget if it is the input of an
// operation that the client runs. Such a response has raw samples, even if the operation's result is small. A
// day of a full node takes twice the default budget.
const inputBudgets = 4

// A Piece is a period of a node's history, and the agent that serves it.
type Piece struct {
	Agent string
	period.Period
}

// A ReadPlan names the agents that serve the history of a node.
type ReadPlan struct {
	// Pieces is not empty, and its periods are sorted and disjoint. If there is one piece, its agent
	// runs the whole operation. Otherwise the client selects the samples of each piece, and runs the
	// operation itself. Windows that span two pieces are then exact.
	Pieces []Piece
	// Also lists further agents, which have changes or labelled series that the pieces' agents lack. The client
	// then merges the data of all, and runs the operation itself.
	Also []string
	// Retention is the agents' retention. If it is long, the node budget applies to each day of a long query.
	Retention time.Duration
	// Clock, if not nil, is called with how far the clock of the node's own agent is ahead.
	Clock func(ahead time.Duration)
	// Check is called with the periods that an agent's response lists for the node, before any of
	// its data is used. If Check returns an error, the operation fails with it. Older agents
	// list no periods.
	Check func(agent string, stored period.Set) error
	// Urgent is set for the requests of rules and of the Dashboard. Unless they read hours, they need not wait for the requests of other queries.
	Urgent bool
}

// Via returns a client whose Select, Sum, States and Series read a node's history along r. The
// Node of an [*Error] is the agent that failed. The result shares the connections of c.
func (c *Client) Via(r ReadPlan) *Client { return &Client{c.shared, r} }

// joined reports whether the client must put the history together from several agents.
func (c *Client) joined() bool { return len(c.plan.Pieces)+len(c.plan.Also) > 1 }

// only returns a client for one piece.
func (c *Client) only(piece Piece) *Client {
	r := c.plan
	r.Pieces, r.Also = []Piece{piece}, nil
	return c.Via(r)
}

// agentFor returns the agent that receives the requests for a node. The read plan must not be joined.
func (c *Client) agentFor(node string) string {
	if len(c.plan.Pieces) == 0 {
		return node
	}
	return c.plan.Pieces[0].Agent
}

// withNode adds the parameter that selects a copy to an encoded query.
func withNode(rawQuery, node string) string {
	if rawQuery != "" {
		rawQuery = "&" + rawQuery
	}
	return copies.NodeParam + "=" + url.QueryEscape(node) + rawQuery
}

// selectJoined selects the part of q in each piece, and concatenates the replies. Steps that span two
// pieces are merged by their weights, like those that span two blocks. It returns no partial reply.
func (c *Client) selectJoined(ctx context.Context, node string, q model.Query, reserve func(int) bool) (query.Reply, error) {
	all := query.Reply{Node: node}
	for _, piece := range c.plan.Pieces {
		part := q
		part.From, part.To = max(q.From, piece.From), min(q.To, piece.To-1)
		if part.From > part.To {
			continue
		}
		reply, err := c.only(piece).selectFrom(ctx, node, part, inputBudgets*c.budgetFor(periodOf(part)), reserve)
		if err != nil {
			return query.Reply{Node: node}, err
		}
		all.Chunks, all.Steps = append(all.Chunks, reply.Chunks...), append(all.Steps, reply.Steps...)
		all.Known = all.Known || reply.Known
		all.SampleGaps.Add(reply.SampleGaps)
	}
	return all, nil
}
