package agents

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
)

// errLocal is the error of a request that only a real agent can serve.
var errLocal = errors.New("it has no agent; the aggregator reads its kubelet, see /debug/kubelets")

// withLocal returns a roster in which the nodes of [Config.Local] have a live agent without an
// address.
func withLocal(r Roster, local func(string) http.Handler) Roster {
	start := time.Now()
	return RosterFunc(func(role identity.Role, name string) (roster.Departure, roster.State) {
		if role != identity.Agent || local(name) == nil {
			return r.Lookup(role, name)
		}
		m := roster.Member{Name: name, Role: role, Start: start, Capabilities: peer.Capabilities | roster.CanRecord}
		return roster.Departure{Member: m}, roster.Alive
	})
}

// send sends a request to an agent, or serves it in process.
func (c *Client) send(ctx context.Context, to Endpoint, q *request) (*Response, error) {
	h := c.local(to.Node)
	if h == nil {
		return c.transport.send(ctx, to, c.laneOf(q), q.path, q.rawQuery, q.body)
	}
	r := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: q.path, RawQuery: q.rawQuery}, Body: io.NopCloser(bytes.NewReader(q.body))}
	if q.body != nil {
		r.Method = http.MethodPost
	}
	w := &localResponse{header: http.Header{}, status: http.StatusOK, limit: q.limit}
	h.ServeHTTP(w, r.WithContext(ctx))
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return &Response{Status: w.status, ContentType: w.header.Get("Content-Type"), Length: int64(w.body.Len()), Body: io.NopCloser(&w.body)}, nil
}

// A localResponse buffers a response. It accepts one write beyond its limit, so that the reader
// notices the excess.
type localResponse struct {
	header http.Header
	status int
	limit  int64
	body   bytes.Buffer
}

func (w *localResponse) Header() http.Header    { return w.header }
func (w *localResponse) WriteHeader(status int) { w.status = status }

func (w *localResponse) Write(b []byte) (int, error) {
	if int64(w.body.Len()) > w.limit {
		return 0, errOverBudget
	}
	return w.body.Write(b)
}
