package problem

import (
	"context"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxTurns limits the requests that hold the facts of all pods at a time, besides the request that searches for leaks.
// The facts take about 30 MB for 150,000 pods.
const maxTurns = 4

// turns admits such requests. The zero value is ready to use.
type turns struct {
	once  sync.Once
	taken chan struct{}
}

// enter waits for a turn until a deadline. The caller must call leave.
func (t *turns) enter(ctx context.Context, deadline time.Time) (leave func(), _ error) {
	t.once.Do(func() { t.taken = make(chan struct{}, maxTurns) })
	select {
	case t.taken <- struct{}{}:
		return func() { <-t.taken }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(max(time.Until(deadline), time.Millisecond)):
		return nil, query.Errorf(query.Unavailable, "too many requests for the problems of the cluster are running; try again")
	}
}
