package agents

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// warnEvery is the minimum interval between logs of rejected agents. Thousands may be
// rejected in every slot.
const warnEvery = time.Minute

// A Dialer opens connections to agents and tracks the open ones. It is safe for
// concurrent use.
type Dialer struct {
	dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	id      *identity.Source
	log     *slog.Logger
	metrics *metrics

	life  context.Context // canceled by Close
	stop  context.CancelFunc
	dials sync.WaitGroup

	mu        sync.Mutex
	closed    bool
	conns     map[*conn]struct{} // open connections
	endpoints map[Endpoint]int   // number of open connections
	warned    time.Time
	skipped   int // warnings suppressed since warned
}

// NewDialer returns a Dialer that authenticates with the certificate of id. If dial is
// nil, it uses a [net.Dialer]. It registers metrics with reg, so it can be called only
// once per registry.
func NewDialer(dial func(ctx context.Context, network, addr string) (net.Conn, error), id *identity.Source, log *slog.Logger, reg prometheus.Registerer) *Dialer {
	if dial == nil {
		dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			return (&net.Dialer{KeepAliveConfig: obs.KeepAlive()}).DialContext(ctx, network, addr)
		}
	}
	d := &Dialer{dial: dial, id: id, log: log, metrics: newMetrics(reg), conns: map[*conn]struct{}{}, endpoints: map[Endpoint]int{}}
	d.life, d.stop = context.WithCancel(context.Background())
	return d
}

// Close cancels pending dials and waits for them. Later dials fail.
func (d *Dialer) Close() {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	d.stop()
	d.dials.Wait()
}

// begin registers a dial, unless the Dialer is closed. If it returns true, the caller
// must call d.dials.Done.
func (d *Dialer) begin() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.closed {
		d.dials.Add(1)
	}
	return !d.closed
}

// Connect opens a TLS connection and verifies that the server is the agent of the
// endpoint's node. It returns early if ctx ends.
func (d *Dialer) Connect(ctx context.Context, to Endpoint) (net.Conn, error) {
	if !d.begin() {
		return nil, net.ErrClosed
	}
	defer d.dials.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.life, cancel)()
	c, err := d.connect(ctx, to)
	switch {
	case err == nil:
		d.metrics.connectsOK.Inc()
		return c, nil
	case identity.Unauthorized(err):
		d.metrics.connectsUnauthorized.Inc()
		d.warn(to, err)
	default:
		d.metrics.connectsFailed.Inc()
	}
	return nil, err
}

func (d *Dialer) connect(ctx context.Context, to Endpoint) (*conn, error) {
	raw, err := d.dial(ctx, "tcp", to.At.String())
	if err != nil {
		return nil, err
	}
	secure := tls.Client(&recordConn{Conn: raw}, d.id.ClientConfig(identity.Peer{Role: identity.Agent, Name: to.Node}))
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("handshake with %v: %w", to.At, err)
	}
	c := &conn{Conn: secure, dialer: d, to: to}
	c.used.Store(time.Now().UnixNano())
	d.track(c)
	return c, nil
}

// warn logs a rejected agent, at most once per warnEvery.
func (d *Dialer) warn(to Endpoint, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if !d.warned.IsZero() && now.Sub(d.warned) < warnEvery {
		d.skipped++
		return
	}
	d.log.Warn("agent refused", "node", to.Node, "address", to.At, "err", err, "not_logged_before", d.skipped)
	d.warned, d.skipped = now, 0
}
