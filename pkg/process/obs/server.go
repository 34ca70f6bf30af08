package obs

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	stdlog "log"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"
)

const (
	// DefaultReadHeaderTimeout is enough for one round trip over a bad link
	// and too short to hold a connection by sending a byte at a time.
	DefaultReadHeaderTimeout = 5 * time.Second
	// DefaultIdleTimeout is twice the longest usual interval between a client's
	// requests, which is a minute for dashboards and Prometheus. Reconnecting
	// costs more than keeping an idle connection.
	DefaultIdleTimeout = 2 * time.Minute
	// DefaultGrace is well below the 30 s after which Kubernetes kills a pod,
	// because the store and the roster close after the servers.
	DefaultGrace = 5 * time.Second

	// DefaultMaxHeaderBytes is four times the size of Rollcall's largest
	// request: a path of three names and a query. With net/http's default, a
	// hostile client could hold 1 MiB per connection.
	DefaultMaxHeaderBytes = 16 << 10

	// stopWait is the time that handlers have to return after their connections
	// are closed and their contexts canceled. A slower handler counts as stuck.
	stopWait = time.Second
)

// A Server configures an HTTP server on one listener; see [Serve]. A duration
// or size of 0 selects the default, if there is one.
type Server struct {
	// Name identifies the server in logs and errors: "peer", "metrics".
	// Required.
	Name string
	// Listener is closed by Serve. Required.
	Listener net.Listener
	// Handler is called concurrently. Request contexts are canceled at the end
	// of the grace period. Required.
	Handler http.Handler
	// TLS, if not nil, enables HTTPS. The configuration is cloned, so rotated
	// certificates must come from its callbacks.
	TLS *tls.Config
	// GRPC also enables HTTP/2 without TLS, for [Probes.Health].
	GRPC bool

	// ReadHeaderTimeout limits the TLS handshake and the reading of a request's
	// header. It also closes a new connection that stays unused for that long,
	// so peers that connect in advance need a longer timeout.
	ReadHeaderTimeout time.Duration
	// WriteTimeout limits the time from the end of a request's header to the
	// end of the response. 0 means no limit, which the profiler needs.
	WriteTimeout time.Duration
	// IdleTimeout is how long a connection is kept between requests. A negative
	// value means no limit, for peers with permanent connections.
	IdleTimeout time.Duration
	// Grace is how long requests in flight may continue after shutdown begins.
	Grace time.Duration
	// MaxHeaderBytes limits a request's header, including its path. The default
	// is DefaultMaxHeaderBytes. net/http allows another 4 KiB, and responds to
	// larger requests with 431.
	MaxHeaderBytes int
}

// Serve serves s until ctx ends, and then shuts down gracefully. It stops
// accepting connections and waits for requests in flight. Requests that outlast
// the grace period are aborted and logged. The listener is always closed.
//
// Serve returns nil if ctx ended and all handlers have returned. The caller can
// then close the handlers' resources. Otherwise the error names the server: its
// configuration is incomplete, its listener failed, or a handler is stuck.
//
// Serve supports only HTTP/1.1 unless s.GRPC is set. HTTP/2 needs more memory
// and CPU per connection, and browsers use it only with TLS. Handlers receive
// the results of [Semantics].
//
// Messages from net/http, mostly failed handshakes, are logged at debug level.
// A handler's panic is logged at error level.
func Serve(ctx context.Context, log *slog.Logger, s Server) error {
	if s.Listener == nil {
		return fmt.Errorf("server %q has no listener", s.Name)
	}
	if s.Name == "" || s.Handler == nil {
		// For a nil Handler, net/http would serve DefaultServeMux, including
		// pprof.
		return errors.Join(fmt.Errorf("server %q on %s lacks a name or a handler", s.Name, s.Listener.Addr()), s.Listener.Close())
	}
	addr := s.Listener.Addr().String()
	log = log.With("server", s.Name)

	requests, cutOff := context.WithCancel(context.WithoutCancel(ctx))
	defer cutOff()
	handlers, unused := new(gate), &unused{conns: map[net.Conn]struct{}{}}
	srv := s.httpServer(requests, log, handlers, unused)

	ended := make(chan error, 1)
	go func() {
		if s.TLS != nil {
			ended <- srv.ServeTLS(s.Listener, "", "")
		} else {
			ended <- srv.Serve(s.Listener)
		}
	}()
	log.Info("serving", "address", addr, "tls", s.TLS != nil)

	select {
	case err := <-ended:
		cutOff()
		_ = srv.Close() // The listener's error is the one that matters.
		return errors.Join(fmt.Errorf("serve %s on %s: %w", s.Name, addr, err), handlers.stop(s.Name))
	case <-ctx.Done():
	}

	grace, done := context.WithTimeout(requests, cmp.Or(s.Grace, DefaultGrace))
	defer done()
	unused.close()
	if err := srv.Shutdown(grace); err != nil {
		log.Warn("requests cut off", "handlers", handlers.count.Load(), "err", err)
		_ = srv.Close() // Shutdown closed the listener, so only connections can fail here.
		cutOff()        // Afterwards, or an aborted handler could still send an empty 200.
	}
	if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
		log.Debug("listener failed while stopping", "err", err)
	}
	return handlers.stop(s.Name)
}

func (s Server) httpServer(requests context.Context, log *slog.Logger, handlers *gate, unused *unused) *http.Server {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(s.GRPC)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.Handler.ServeHTTP(Semantics(w, r)) })
	return &http.Server{
		Handler:           handlers.wrap(handler, log),
		TLSConfig:         s.TLS,
		Protocols:         protocols,
		ReadHeaderTimeout: cmp.Or(s.ReadHeaderTimeout, DefaultReadHeaderTimeout),
		WriteTimeout:      s.WriteTimeout,
		IdleTimeout:       cmp.Or(s.IdleTimeout, DefaultIdleTimeout),
		MaxHeaderBytes:    cmp.Or(s.MaxHeaderBytes, DefaultMaxHeaderBytes),
		ErrorLog:          stdlog.New(debugLines{log}, "", 0),
		ConnState:         unused.track,
		BaseContext:       func(net.Listener) context.Context { return requests },
		// ReadTimeout is not set: it would cancel the context of every longer
		// request, even one without a body.
	}
}

// debugLines logs net/http's lines as an attribute of a constant message. It uses
// the debug level, because any client can cause them.
type debugLines struct{ log *slog.Logger }

func (d debugLines) Write(line []byte) (int, error) {
	d.log.Debug("http server", "err", strings.TrimSpace(string(line)))
	return len(line), nil
}
