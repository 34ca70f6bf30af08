package agents

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// queuePoll is the interval at which a waiting request checks the progress of the others.
const queuePoll = 100 * time.Millisecond

// past is an expired deadline, which interrupts pending I/O.
var past = time.Unix(1, 0)

var errBusy = errors.New("all connections to the agent are busy")

// A pooledConn is one connection to an agent.
type pooledConn struct {
	net.Conn
	pool   *pool
	host   *hostPool
	used   bool      // has completed a request
	since  time.Time // when it became idle
	expire func()    // interrupts pending I/O
}

// A hostPool holds the connections to one agent. It stays in pool.all while any are open.
type hostPool struct {
	to      Endpoint
	open    int           // connections, dials included
	idle    []*pooledConn // the most recently used is last
	waiting []chan *pooledConn
	// alternates is set if the idle connections take turns. Otherwise, the second stays unused and is closed after [spareIdle].
	alternates bool
	// progress grows by the bytes that the connections receive, and by one step for each complete response.
	progress atomic.Int64
}

// A pool holds the connections to all agents, at most perNode to each. It is safe for
// concurrent use.
type pool struct {
	cfg TransportConfig

	mu     sync.Mutex
	closed bool
	all    map[Endpoint]*hostPool // endpoints with open connections
}

// acquire returns an idle connection to an agent. If there is none, it opens one or, if
// limit are open, waits for one. It returns early if ctx ends, and errBusy if patience is not 0 and the wait
// takes longer.
func (s *pool) acquire(ctx context.Context, to Endpoint, limit int, patience time.Duration) (*pooledConn, error) {
	s.mu.Lock()
	l := s.all[to]
	if l == nil {
		l = &hostPool{to: to}
		s.all[to] = l
	}
	if len(l.idle) > 0 {
		c := l.takeIdle()
		s.mu.Unlock()
		if time.Since(c.since) < s.cfg.IdleTimeout {
			return c, nil
		}
		_ = c.Close()
		return s.dial(ctx, l)
	}
	if l.open < limit {
		l.open++
		s.mu.Unlock()
		return s.dial(ctx, l)
	}
	turn := make(chan *pooledConn, 1)
	l.waiting = append(l.waiting, turn)
	s.mu.Unlock()
	if c, ok := l.await(ctx, turn, patience); ok {
		if c == nil {
			return s.dial(ctx, l)
		}
		return c, nil
	}
	s.mu.Lock()
	i := slices.Index(l.waiting, turn)
	if i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
	s.mu.Unlock()
	if i < 0 { // a connection was handed over just as the wait ended
		s.handOver(l, <-turn)
	}
	return nil, cmp.Or(ctx.Err(), errBusy)
}

// takeIdle removes and returns one of the idle connections. The caller must hold the pool's mutex.
func (l *hostPool) takeIdle() *pooledConn {
	i := len(l.idle) - 1
	if l.alternates {
		i = 0
	}
	c := l.idle[i]
	l.idle = slices.Delete(l.idle, i, i+1)
	return c
}

// keepAll keeps all connections to an agent in use, if a request has needed c beside another.
func (s *pool) keepAll(c *pooledConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isAdditional := c.host.open-len(c.host.idle) > 1; isAdditional {
		c.host.alternates = true
	}
}

// await receives from turn, and reports the progress of other requests meanwhile; see [WithQueued]. It
// returns false if ctx ends, or if patience is not 0 and has passed.
func (l *hostPool) await(ctx context.Context, turn <-chan *pooledConn, patience time.Duration) (*pooledConn, bool) {
	var impatient <-chan time.Time
	if patience > 0 {
		impatient = time.After(patience)
	}
	poll := time.NewTicker(queuePoll)
	defer poll.Stop()
	seen := l.progress.Load()
	report := func() {
		progress := l.progress.Load()
		if progress-seen >= wire.ProgressBytes {
			seen = progress
			reportAdvance(ctx)
		}
	}
	for {
		select {
		case c := <-turn:
			report()
			return c, true
		case <-ctx.Done():
			return nil, false
		case <-impatient:
			return nil, false
		case <-poll.C:
			report()
		}
	}
}

// dial opens a connection that the caller has already counted in l.open.
func (s *pool) dial(ctx context.Context, l *hostPool) (*pooledConn, error) {
	conn, err := s.cfg.Connect(ctx, l.to)
	if err != nil {
		s.handOver(l, nil)
		return nil, err
	}
	c := &pooledConn{Conn: conn, pool: s, host: l, expire: func() { _ = conn.SetDeadline(past) }}
	if w, ok := conn.(interface{ OnClose(f func()) }); ok {
		w.OnClose(func() { s.remove(c) })
	}
	return c, nil
}

// release returns a connection to the pool, or closes it if it is not reusable.
func (s *pool) release(c *pooledConn, reusable bool) {
	if reusable {
		c.used, c.since = true, time.Now()
		c.host.progress.Add(wire.ProgressBytes)
		s.handOver(c.host, c)
		return
	}
	_ = c.Close()
	s.handOver(c.host, nil)
}

// handOver passes a connection to the first waiter, or else makes it idle. A nil
// connection permits the waiter to dial.
func (s *pool) handOver(l *hostPool, c *pooledConn) {
	s.mu.Lock()
	switch {
	case len(l.waiting) > 0 && !s.closed:
		l.waiting[0] <- c
		l.waiting = slices.Delete(l.waiting, 0, 1)
		c = nil
	case c != nil && !s.closed:
		l.idle = append(l.idle, c)
		c = nil
	default:
		s.decrement(l)
	}
	s.mu.Unlock()
	if c != nil {
		_ = c.Close()
	}
}

// decrement counts a closed connection. The caller must hold s.mu.
func (s *pool) decrement(l *hostPool) {
	l.open--
	if l.open == 0 {
		delete(s.all, l.to)
	}
}

// remove drops a connection that was closed while idle.
func (s *pool) remove(c *pooledConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(c.host.idle, c); i >= 0 {
		c.host.idle = slices.Delete(c.host.idle, i, i+1)
		s.decrement(c.host)
	}
}

// dropIdle closes the idle connections to an agent.
func (s *pool) dropIdle(to Endpoint) {
	s.mu.Lock()
	var idle []*pooledConn
	if l := s.all[to]; l != nil {
		idle, l.idle = l.idle, nil
		for range idle {
			s.decrement(l)
		}
	}
	s.mu.Unlock()
	for _, c := range idle {
		_ = c.Close()
	}
}

// close closes the idle connections. The others are closed when they are released.
func (s *pool) close() {
	s.mu.Lock()
	s.closed = true
	var endpoints []Endpoint
	for to := range s.all {
		endpoints = append(endpoints, to)
	}
	s.mu.Unlock()
	for _, to := range endpoints {
		s.dropIdle(to)
	}
}
