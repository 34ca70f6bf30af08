package agents

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// DefaultNodeBudget limits the size of one node's response, in bytes. A long query gets it for each day.
	//
	// CPU and memory of a node with 30 pods (and of a full node, with 110) take 0.1 MB an
	// hour (0.3), 2.1 MB a day (7.7), or 0.9 MB a day with step=5m (3.2). The node's own
	// series take 0.1 MB a day. The limit therefore only rejects a day of all pods of a full
	// node without a step, which is a million values.
	DefaultNodeBudget = 4 << 20
	// DefaultIdleTimeout is how long an idle connection stays open. It is long because
	// reconnecting costs a handshake with every agent. Connections to agents that have
	// left are closed sooner; see [Client.KeepConnected].
	DefaultIdleTimeout = time.Hour
)

// A Roster provides the addresses and capabilities of agents. It must be safe for
// concurrent use.
type Roster interface {
	// Lookup returns a member and its state, like [roster.Snapshot.Lookup].
	Lookup(role identity.Role, name string) (roster.Departure, roster.State)
}

// RosterFunc adapts a function to the [Roster] interface.
type RosterFunc func(role identity.Role, name string) (roster.Departure, roster.State)

// Lookup calls f.
func (f RosterFunc) Lookup(role identity.Role, name string) (roster.Departure, roster.State) {
	return f(role, name)
}

// A Config configures a [Client]. The zero value is valid.
type Config struct {
	// NodeBudget limits one node's response, in bytes. The default is DefaultNodeBudget.
	NodeBudget int64
	// IdleTimeout is how long an idle connection stays open. The default is
	// DefaultIdleTimeout.
	IdleTimeout time.Duration
	// Resolution is the sampling interval. The default is 15 s.
	Resolution time.Duration
	// Dial opens a connection. The default uses a net.Dialer.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Local returns the handler that serves a node in process, or nil if the node needs an agent. Local
	// may be nil.
	Local func(node string) http.Handler
}

// A Client queries agents and keeps a connection pool for each. It is safe for concurrent
// use.
type Client struct {
	*shared
	plan ReadPlan // zero unless the client is from Via
}

// shared is the state that a client shares with the results of [Client.Via].
type shared struct {
	budget      int64
	roster      Roster
	local       func(node string) http.Handler
	dialer      *Dialer
	transport   *Transport
	chunks      queryCache[model.Query]
	latest      queryCache[wire.Latest]
	sums        queryCache[model.Query]
	buffers     sync.Pool // of *[]byte
	resolution  time.Duration
	startup     startup
	poll        PollFunc // may be nil, as may confirm
	confirm     ConfirmFunc
	remoteWrite RemoteWriteFunc
}

// New returns a Client that authenticates with the certificate of id. It registers
// metrics with reg, so it can be called only once per registry.
func New(cfg Config, r Roster, id *identity.Source, log *slog.Logger, reg prometheus.Registerer) *Client {
	if cfg.Local == nil {
		cfg.Local = func(string) http.Handler { return nil }
	}
	c := &Client{shared: &shared{
		budget:     cmp.Or(cfg.NodeBudget, DefaultNodeBudget),
		roster:     withLocal(r, cfg.Local),
		local:      cfg.Local,
		resolution: cmp.Or(cfg.Resolution, 15*time.Second),
		dialer:     NewDialer(cfg.Dial, id, log, reg),
	}}
	c.transport = NewTransport(TransportConfig{Connect: c.dialer.Connect, IdleTimeout: cmp.Or(cfg.IdleTimeout, DefaultIdleTimeout)})
	return c
}

// Select fetches the samples that match q from a node. If ctx ends, Select closes the
// connection and returns. If reserve is not nil, it is called with the size of each read,
// and aborts the request by returning false.
//
// Errors are of type [*Error]. An incomplete response is discarded, unless the agent
// reports that it could read only part of its history. That part is returned with the
// error.
//
// An older agent may ignore q.Where, so the caller must filter the reply. It may also
// lack volumes and extended metrics, which is not an error.
func (c *Client) Select(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool) (query.Reply, error) {
	if c.joined() {
		return c.selectJoined(ctx, node, q, reserve)
	}
	return c.selectFrom(ctx, node, q, c.budgetFor(periodOf(q)), reserve)
}

// selectFrom implements Select for one agent, whose response may have limit bytes.
func (c *Client) selectFrom(ctx context.Context, node string, q model.Query, limit int64, reserve func(bytes int) bool) (query.Reply, error) {
	reply := query.Reply{Node: node}
	err := c.negotiate(node, required(q), func(have roster.Capabilities) (err error) {
		if q, ok := restrict(q, have); ok {
			reply, err = c.selectChunks(ctx, node, q, limit, reserve)
		}
		return err
	})
	return reply, err
}

// selectChunks sends q unchanged.
func (c *Client) selectChunks(ctx context.Context, node string, q model.Query, limit int64, reserve func(bytes int) bool) (query.Reply, error) {
	reply := query.Reply{Node: node}
	in, err := c.fetch(ctx, node, request{
		path: wire.ChunksPath, rawQuery: c.chunks.of(wire.Values, q),
		limit: limit, hint: "; use a larger step=, a shorter window, a namespace or fewer metrics=", reserve: reserve,
	}, func(item wire.Item) {
		switch {
		case item.Chunk != nil:
			reply.Chunks = append(reply.Chunks, item.Chunk)
		case item.Values != nil:
			reply.Steps = append(reply.Steps, query.Steps{Values: item.Values, Weights: item.Weights})
		}
	})
	if in == nil {
		return query.Reply{Node: node}, err
	}
	reply.Known = in.End.GetKnown()
	reply.SampleGaps = sampleGapsOf(in)
	return reply, err
}

// A request is a call of one node's peer API.
type request struct {
	path, rawQuery string
	body           []byte // nil for GET
	// limit is the maximum size of the response in bytes. hint is appended to the error if
	// the response is larger.
	limit   int64
	hint    string
	reserve func(bytes int) bool // may be nil
	// memory, if not nil, is the read buffer. It is replaced if a larger one was needed.
	memory *[]byte
	// unbundled is the buffer for the frames of a shared request for series.
	unbundled *[]byte
	// background is set if no query waits for the response.
	background bool
}

// buffer returns a read buffer, which the caller must put back into c.buffers. A query of one hour reads
// thousands of responses of about 40 KB.
func (c *Client) buffer() *[]byte {
	if b, ok := c.buffers.Get().(*[]byte); ok {
		return b
	}
	return new([]byte)
}

// fetch sends a request to a node and reads the response. Its results are those of
// [read].
func (c *Client) fetch(ctx context.Context, node string, q request, each func(wire.Item)) (*wire.Reader, error) {
	to, err := c.locate(c.agentFor(node))
	if err != nil {
		return nil, err
	}
	if to.Node != node {
		q.rawQuery = withNode(q.rawQuery, node)
	}
	sent := time.Now()
	resp, err := c.send(ctx, to.Endpoint, &q)
	if err != nil {
		return nil, nodeError(ctx, to, err)
	}
	defer func() { _ = resp.Body.Close() }()
	body := &limitedBody{r: resp.Body, request: q, left: q.limit}
	in, err := read(node, resp, body, each)
	c.dialer.metrics.received.Add(float64(q.limit - body.left))
	if in != nil && in.Header.GetTime() != 0 && to.Node == node && c.plan.Clock != nil {
		c.plan.Clock(query.ClockOffset(time.UnixMilli(int64(in.Header.GetTime())), sent, time.Now()))
	}
	if in != nil && c.plan.Check != nil {
		if stored, ok := in.Header.PeriodSet(); ok {
			if err := c.plan.Check(to.Node, stored); err != nil {
				return nil, nodeError(ctx, to, err)
			}
		}
	}
	if err != nil {
		return in, nodeError(ctx, to, fmt.Errorf("read the response: %w", err))
	}
	return in, nil
}

// Close closes idle connections. Call it after all requests and KeepConnected have
// returned.
func (c *Client) Close() {
	c.dialer.Close()
	c.transport.Close()
}
