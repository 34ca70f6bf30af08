package agents

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// An Endpoint is a node and the address of its agent.
type Endpoint struct {
	Node string
	At   netip.AddrPort
}

// A Response is an agent's HTTP response.
type Response struct {
	Status      int
	ContentType string
	// Length is the size of the body in bytes, or -1 if unknown.
	Length int64
	// Body must be closed.
	Body io.ReadCloser
}

// A TransportConfig configures a [Transport].
type TransportConfig struct {
	// Connect opens a connection and authenticates the endpoint. See [Dialer.Connect].
	Connect func(ctx context.Context, to Endpoint) (net.Conn, error)
	// IdleTimeout is how long a connection is kept between two requests.
	IdleTimeout time.Duration
}

const (
	// perNode limits a pool's connections to one node, busy or idle. Two concurrent
	// queries are common, such as a dashboard's nodes and pods. Further queries wait,
	// because each extra connection costs a handshake and memory on both sides.
	perNode = 2
	// writeBuffer and readBuffer are the buffer sizes of a connection in use, in
	// bytes. They fit a typical request and response.
	writeBuffer, readBuffer = 512, 1 << 10
	// maxHeader limits a response's HTTP header, in bytes. An agent sends about 150.
	maxHeader = 8 << 10
)

// A Transport is a minimal HTTP/1.1 client for agents. It is safe for concurrent use.
//
// It exists because an aggregator keeps a connection to every node. net/http holds
// two goroutines and two buffers for each idle connection, and passes every request
// between goroutines. With thousands of nodes, that takes a large part of the
// aggregator's default memory limit and about doubles the CPU time of a query to all
// nodes. A Transport runs a request in the caller's goroutine, and an idle connection
// has no goroutine and no HTTP buffers.
type Transport struct {
	pools   [lanes]pool
	buffers sync.Pool // of *buffers
}

// buffers belong to a connection only while it is in use.
type buffers struct {
	request []byte
	in      *bufio.Reader
}

// NewTransport returns a Transport without connections.
func NewTransport(cfg TransportConfig) *Transport {
	t := &Transport{}
	for i := range t.pools {
		t.pools[i] = pool{cfg: cfg, all: map[Endpoint]*hostPool{}}
	}
	t.buffers.New = func() any {
		return &buffers{make([]byte, 0, writeBuffer), bufio.NewReaderSize(nil, readBuffer)}
	}
	return t
}

// Close closes idle connections at once, and the others when their requests end.
func (t *Transport) Close() {
	for i := range t.pools {
		t.pools[i].close()
	}
}

// Get sends a GET request with an encoded path and query to an agent, and returns
// the response whatever its status. It does not follow redirects.
//
// If ctx ends, or the body is closed before its end, the connection is closed.
// A connection is reused only for the same Endpoint. If a reused connection turns
// out to be closed, Get sends the request once more on another one. It uses no spare connection.
func (t *Transport) Get(ctx context.Context, to Endpoint, path, rawQuery string) (*Response, error) {
	return t.send(ctx, to, longLane, path, rawQuery, nil)
}

// send is like Get for any lane. If body is not nil, it posts it. The request must be idempotent.
func (t *Transport) send(ctx context.Context, to Endpoint, in lane, path, rawQuery string, body []byte) (*Response, error) {
	for again := false; ; again = true {
		l, err := t.acquire(ctx, to, in)
		if err != nil {
			return nil, fmt.Errorf("connect: %w", cmp.Or(ctx.Err(), err))
		}
		e := &exchange{transport: t, conn: l, ctx: ctx, body: body}
		resp, err := e.begin(to, path, rawQuery)
		if err == nil {
			return resp, nil
		}
		if !l.used || again || !e.closedEarly(err) {
			return nil, fmt.Errorf("wait for the response: %w", cmp.Or(ctx.Err(), err))
		}
		l.pool.dropIdle(to) // the other idle connection is probably closed too
	}
}

// appendRequest appends the encoded HTTP request to b.
func appendRequest(b []byte, to Endpoint, path, rawQuery string, body []byte) ([]byte, error) {
	method := "GET "
	if body != nil {
		method = "POST "
	}
	b = append(append(b, method...), path...)
	if rawQuery != "" {
		b = append(append(b, '?'), rawQuery...)
	}
	line := len(b)
	b = append(append(b, " HTTP/1.1\r\nHost: "...), to.Node...)
	for _, part := range [][]byte{b[len(method):line], b[len(b)-len(to.Node):]} {
		for _, c := range part {
			if c <= ' ' || c >= 0x7f {
				return nil, fmt.Errorf("%q of %q cannot be sent", path, to.Node)
			}
		}
	}
	if body != nil {
		b = strconv.AppendInt(append(b, "\r\nContent-Length: "...), int64(len(body)), 10)
	}
	return append(append(b, "\r\n"+wire.ProgressHeader+": 1\r\n\r\n"...), body...), nil
}
