package agents

import (
	"net/url"
	"sync/atomic"
)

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
