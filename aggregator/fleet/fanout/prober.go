package fanout

import (
	"context"
	"sync"
	"time"
)

// probesAtATime is the number of concurrent probes. An unresponsive node takes a whole
// node timeout, so 64 probes cover 1200 such nodes within maxBackoff.
const probesAtATime = 64

// A prober probes failed nodes separately from the queries, so that these nodes delay only
// each other. It is safe for concurrent use.
type prober struct {
	timeout time.Duration
	probe   func(ctx context.Context, node string) error
	// ended receives the result of each probe, and reports whether the node is healthy.
	ended func(node string, err error, took time.Duration) bool
	life  context.Context
	stop  context.CancelFunc
	all   sync.WaitGroup

	mu      sync.Mutex
	running int                             // number of workers
	queue   []string                        // nodes that wait for a worker
	waiting map[string][]func(healthy bool) // callbacks of the queued and running probes
}

func newProber(timeout time.Duration, probe func(context.Context, string) error, ended func(string, error, time.Duration) bool) *prober {
	p := &prober{timeout: timeout, probe: probe, ended: ended, waiting: map[string][]func(bool){}}
	p.life, p.stop = context.WithCancel(context.Background())
	return p
}

// add queues a probe of node, unless one is queued or running. It calls then once, when
// the probe ends or is canceled. then must not block.
func (p *prober) add(node string, then func(healthy bool)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.life.Err() != nil {
		then(false)
		return
	}
	waiting, there := p.waiting[node]
	p.waiting[node] = append(waiting, then)
	if there {
		return
	}
	p.queue = append(p.queue, node)
	if p.running < probesAtATime {
		p.running++
		p.all.Go(p.run)
	}
}

// run probes nodes until the queue is empty.
func (p *prober) run() {
	for {
		p.mu.Lock()
		if len(p.queue) == 0 {
			p.running--
			p.mu.Unlock()
			return
		}
		node := p.queue[0]
		p.queue = p.queue[1:]
		p.mu.Unlock()

		ctx, cancel := context.WithTimeout(p.life, p.timeout)
		began := time.Now()
		err := p.probe(ctx, node)
		cancel()
		healthy := p.life.Err() == nil && p.ended(node, err, time.Since(began))

		p.mu.Lock()
		p.leave(node, healthy)
		p.mu.Unlock()
	}
}

// leave calls and removes a node's callbacks. The caller holds p.mu.
func (p *prober) leave(node string, healthy bool) {
	for _, then := range p.waiting[node] {
		then(healthy)
	}
	delete(p.waiting, node)
}

// len returns the number of queued and running probes.
func (p *prober) len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting)
}

// close cancels the probes and waits for them.
func (p *prober) close() {
	p.mu.Lock()
	p.stop()
	for _, node := range p.queue {
		p.leave(node, false)
	}
	p.queue = nil
	p.mu.Unlock()
	p.all.Wait()
}
