package obs

import (
	"net"
	"net/http"
	"sync"
)

// unused tracks the connections that never carried a request, and closes them
// when the server stops. http.Server.Shutdown would wait 5 s for a request on
// them. Aggregators connect to every agent in advance, so each restart of an
// agent would take the whole grace period.
type unused struct {
	mu     sync.Mutex
	conns  map[net.Conn]struct{}
	closed bool
}

// track is an http.Server.ConnState.
func (u *unused) track(c net.Conn, state http.ConnState) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case state != http.StateNew:
		delete(u.conns, c)
	case u.closed:
		_ = c.Close() // Accepted during shutdown.
	default:
		u.conns[c] = struct{}{}
	}
}

// close closes the unused connections, including those accepted later.
func (u *unused) close() {
	u.mu.Lock()
	u.closed = true
	conns := u.conns
	u.conns = make(map[net.Conn]struct{})
	u.mu.Unlock()
	// Closing a TLS connection writes an alert, so it must not hold the lock
	// that new connections need.
	for c := range conns {
		_ = c.Close()
	}
}
