package custommetrics

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

const (
	// maxTurns limits the requests of a namespace that run at a time, and maxMembers those that run or wait.
	maxTurns, maxMembers = 4, 64
	// All autoscalers share five workers of their controller, which wait for each response. A namespace may keep workerShare of
	// them busy, and may be ahead of that share by maxAdvance.
	workerShare, maxAdvance = 2, 15 * time.Second
)

var errBusy = errors.New("the custom metrics of this namespace take too long, and would delay other autoscalers; simplify its recording rules")

// turns admits the requests of each namespace. The zero value is ready to use.
type turns struct {
	mu     sync.Mutex
	queues map[string]*queue
}

type queue struct {
	running chan struct{}
	// members counts the requests that run or wait.
	members int
	// busyUntil is the time up to which finished requests have used the namespace's share.
	busyUntil time.Time
}

// await waits until a request may run. The caller must then call end.
func (t *turns) await(ctx context.Context, namespace string) (end func(), _ error) {
	began := time.Now()
	q := t.join(namespace)
	if q == nil {
		return nil, errBusy
	}
	select {
	case q.running <- struct{}{}:
		return func() {
			<-q.running
			t.leave(q, began)
		}, nil
	case <-ctx.Done():
		t.leave(q, began)
		return nil, errBusy
	}
}

// join returns the queue of a namespace, or nil if it has no room.
func (t *turns) join(namespace string) *queue {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queues == nil {
		t.queues = map[string]*queue{}
	}
	q := t.queues[namespace]
	if q == nil {
		q = &queue{running: make(chan struct{}, maxTurns)}
		t.queues[namespace] = q
	}
	if q.members == maxMembers || time.Until(q.busyUntil) > maxAdvance {
		return nil
	}
	q.members++
	return q
}

// leave charges the time of a request, and removes the idle queues.
func (t *turns) leave(q *queue, began time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	q.members--
	if q.busyUntil.Before(began) {
		q.busyUntil = began
	}
	q.busyUntil = q.busyUntil.Add(now.Sub(began) / workerShare)
	maps.DeleteFunc(t.queues, func(_ string, q *queue) bool { return q.members == 0 && !q.busyUntil.After(now) })
}
