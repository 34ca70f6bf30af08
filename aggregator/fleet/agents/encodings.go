package agents

import (
	"encoding/json"
	"net/url"
	"reflect"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Encodings caches the most recent request of each kind. The operations of a round alternate, so each
// needs its own. The zero value is empty, and it is safe for concurrent use.
type Encodings struct {
	chunks queryCache[model.Query]
	series atomic.Pointer[cachedSeries]
}

func (c *Client) encodings() *Encodings {
	if p := c.route.Part; p != nil {
		return p.Encodings
	}
	return &c.encoded
}

type cachedSeries struct {
	request eval.Request
	body    []byte
}

// ofSeries returns the encoding of r. The caller must modify neither.
func (e *Encodings) ofSeries(r *eval.Request) ([]byte, error) {
	if last := e.series.Load(); last != nil && reflect.DeepEqual(&last.request, r) {
		return last.body, nil
	}
	body, err := json.Marshal(r)
	if err == nil {
		e.series.Store(&cachedSeries{*r, body})
	}
	return body, err
}

// A queryCache holds the URL encoding of the most recent query, because a fan-out sends
// the same query to thousands of nodes.
type queryCache[Q comparable] struct {
	last atomic.Pointer[cachedQuery[Q]]
}

type cachedQuery[Q comparable] struct {
	query Q
	raw   string
}

// of returns the encoding of a query.
func (e *queryCache[Q]) of(values func(Q) url.Values, q Q) string {
	last := e.last.Load()
	if last == nil || last.query != q {
		last = &cachedQuery[Q]{q, values(q).Encode()}
		e.last.Store(last)
	}
	return last.raw
}
