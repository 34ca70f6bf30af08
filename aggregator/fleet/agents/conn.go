package agents

import (
	"crypto/tls"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// alertWait limits the read of a TLS alert after a failed write. The alert arrives before
// the reset that failed the write, so the read does not normally block.
const alertWait = 100 * time.Millisecond

// A conn is a connection to an agent that is tracked by its [Dialer].
type conn struct {
	*tls.Conn
	dialer *Dialer
	to     Endpoint
	used   atomic.Int64 // time of the last write, in Unix nanoseconds
	gone   bool         // absent from the roster at the last sweep; guarded by dialer.mu
	closed func()       // set by OnClose; guarded by dialer.mu
}

// OnClose sets a function to call when the connection is closed.
func (c *conn) OnClose(f func()) {
	c.dialer.mu.Lock()
	defer c.dialer.mu.Unlock()
	c.closed = f
}

// Write returns the agent's certificate alert instead of the broken pipe that follows it.
// A TLS 1.3 client receives that alert only after its own handshake is complete, when it
// may already be writing.
func (c *conn) Write(b []byte) (int, error) {
	c.used.Store(time.Now().UnixNano())
	n, err := c.Conn.Write(b)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		_ = c.SetReadDeadline(time.Now().Add(alertWait))
		if _, alert := c.Read(make([]byte, 1)); identity.Unauthorized(alert) {
			err = alert
		}
	}
	return n, err
}

// Close closes the connection. It may be called more than once.
func (c *conn) Close() error {
	if closed := c.dialer.untrack(c); closed != nil {
		closed()
	}
	return c.Conn.Close()
}

// track adds a connection to the open ones.
func (d *Dialer) track(c *conn) {
	d.mu.Lock()
	d.conns[c] = struct{}{}
	d.endpoints[c.to]++
	d.mu.Unlock()
	d.metrics.connections.Inc()
}

// untrack removes a connection and returns its OnClose function, or nil.
func (d *Dialer) untrack(c *conn) (closed func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.conns[c]; !ok {
		return nil
	}
	delete(d.conns, c)
	d.endpoints[c.to]--
	if d.endpoints[c.to] == 0 {
		delete(d.endpoints, c.to)
	}
	d.metrics.connections.Dec()
	return c.closed
}

// connected reports whether a connection to the endpoint is open.
func (d *Dialer) connected(to Endpoint) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.endpoints[to] > 0
}

// sweep closes two kinds of unneeded connections. The first lead to agents that are
// absent from the roster in this sweep and the previous one, so their requests have
// ended. The second are additional connections to an agent that were not used after
// since.
func (d *Dialer) sweep(inRoster func(Endpoint) bool, since time.Time) {
	d.mu.Lock()
	last := map[Endpoint]*conn{} // the most recently used, for endpoints with several
	for c := range d.conns {
		if d.endpoints[c.to] > 1 && (last[c.to] == nil || last[c.to].used.Load() < c.used.Load()) {
			last[c.to] = c
		}
	}
	var unneeded []*conn
	for c := range d.conns {
		before := c.gone
		c.gone = !inRoster(c.to)
		spare := last[c.to] != nil && last[c.to] != c && c.used.Load() < since.UnixNano()
		if before && c.gone || spare {
			unneeded = append(unneeded, c)
		}
	}
	d.mu.Unlock()
	for _, c := range unneeded {
		_ = c.Close()
	}
}

// unused returns the endpoints that were sent nothing after since.
func (d *Dialer) unused(since time.Time) []Endpoint {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := map[Endpoint]int64{}
	for c := range d.conns {
		last[c.to] = max(last[c.to], c.used.Load())
	}
	var unused []Endpoint
	for to, at := range last {
		if at < since.UnixNano() {
			unused = append(unused, to)
		}
	}
	return unused
}
