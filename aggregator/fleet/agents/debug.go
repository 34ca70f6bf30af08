package agents

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Debug fetches an agent's /debug/<page> with an encoded query. The response may
// have any status, and the caller must close its body. The body's size is not
// limited, and its duration only by ctx. An error is an [*Error].
//
// Each call opens its own connection, so that a slow page such as a CPU profile
// does not delay queries.
func (c *Client) Debug(ctx context.Context, node, page, rawQuery string) (*http.Response, error) {
	to, err := c.locate(node)
	if err != nil {
		return nil, err
	}
	if c.local(node) != nil {
		return nil, &Error{Node: node, Outcome: coverage.NotInRoster, Err: errLocal}
	}
	conn, err := c.dialer.Connect(ctx, to.Endpoint)
	if err != nil {
		return nil, nodeError(ctx, to, fmt.Errorf("connect: %w", err))
	}
	once := &http.Transport{
		DialTLSContext:         func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives:      true,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHeader,
	}
	req := &http.Request{Header: http.Header{}, URL: &url.URL{Scheme: "https", Host: node, Path: wire.DebugPath + page, RawQuery: rawQuery}}
	resp, err := once.RoundTrip(req.WithContext(ctx))
	if err != nil {
		_ = conn.Close()
		return nil, nodeError(ctx, to, fmt.Errorf("wait for the response: %w", err))
	}
	return resp, nil
}
