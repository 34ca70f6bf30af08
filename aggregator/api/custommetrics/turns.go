package custommetrics

import (
	"context"
	"errors"
	"sync"
)

// maxTurns limits the requests of a namespace that run at a time, so that they leave room for those of others.
const maxTurns = 4

// turns admits the requests of each namespace. The zero value is ready to use.
type turns struct {
	mu     sync.Mutex
	queues map[string]*queue
}

type queue struct {
	running chan struct{}
	// members counts the requests that run or wait.
	members int
}

// await waits until a request may run. The caller must then call end.
func (t *turns) await(ctx context.Context, namespace string) (end func(), _ error) {
	q := t.join(namespace)
	select {
	case q.running <- struct{}{}:
		return func() {
			<-q.running
			t.leave(namespace)
		}, nil
	case <-ctx.Done():
		t.leave(namespace)
		return nil, errors.New("other requests for the metrics of this namespace took too long")
	}
}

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
	q.members++
	return q
}

func (t *turns) leave(namespace string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[namespace]
	q.members--
	if q.members == 0 {
		delete(t.queues, namespace)
	}
}
