package agents

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

var errNoResponse = errors.New("the bundle has no response to the request")

// A Part is the place of one operation in a bundle; see [Route.Part]. The operation runs twice. The first
// run leaves its first request in the part, and fails. After [Client.SendBundle], the second run reads the
// response. It fails if there is none, or if it needs a further request.
type Part struct {
	// Encodings is shared by the parts of one operation. It must not be nil.
	Encodings *Encodings

	request  wire.Part
	response []byte
	sent     time.Time // zero before the bundle is sent
}

// exchange stands in for the agent.
func (p *Part) exchange(q *request) (*Response, error) {
	if p.sent.IsZero() && p.request.Path == "" {
		p.request = wire.Part{Path: q.path, RawQuery: q.rawQuery, Body: string(q.body)}
	}
	// The bodies are not compared, because the tail of a change log grows with time.
	response := p.response
	if len(response) == 0 || q.path != p.request.Path || q.rawQuery != p.request.RawQuery {
		return nil, errNoResponse
	}
	p.response = nil
	return &Response{Status: http.StatusOK, ContentType: wire.ContentType, Length: int64(len(response)), Body: io.NopCloser(bytes.NewReader(response))}, nil
}

// CanBundle reports whether a node has a live agent that accepts bundles.
func (c *Client) CanBundle(node string) bool {
	m, state := c.roster.Lookup(identity.Agent, node)
	return state == roster.Alive && m.Capabilities.Has(roster.CanBundle) && c.local(node) == nil
}

// SendBundle sends the requests of some parts to a node's agent, in one request. It sends equal ones once,
// and omits those that exceed the limits of a bundle. Cancellation, reserve and errors work as in
// [Client.Select].
func (c *Client) SendBundle(ctx context.Context, node string, parts []Part, reserve func(bytes int) bool) error {
	var body []byte
	index := make(map[wire.Part]int, len(parts))
	for i := range parts {
		p := &parts[i]
		p.sent = time.Now()
		if _, equal := index[p.request]; equal || p.request.Path == "" || len(index) == wire.MaxParts {
			continue
		}
		if more := wire.AppendPart(body, p.request); len(more) <= min(wire.MaxBundle, len(body)+wire.MaxPart) {
			body, index[p.request] = more, len(index)
		}
	}
	if len(index) == 0 {
		return nil
	}
	responses := make([][]byte, 0, len(index))
	// The limit allows for the frames around the groups.
	_, err := c.fetch(ctx, node, request{path: wire.BundlePath, body: body, limit: 2 * wire.MaxBundle, reserve: reserve}, func(item wire.Item) {
		responses = append(responses, item.Group)
	})
	if err != nil {
		return err
	}
	if len(responses) != len(index) {
		return &Error{Node: node, Outcome: coverage.Truncated, Err: fmt.Errorf("received the responses to %d queries, not %d", len(responses), len(index))}
	}
	for i := range parts {
		if at, ok := index[parts[i].request]; ok {
			parts[i].response = responses[at]
		}
	}
	return nil
}
