package secure

import (
	"bytes"
	"context"
	"crypto/tls"
	stdlog "log"
	"log/slog"
	"net/http"
	"time"

	"k8s.io/apiserver/pkg/server"
)

// These are the limits of k8s.io/apiserver's own server.
const (
	headerTimeout = 32 * time.Second
	idleTimeout   = 90 * time.Second
	maxStreams    = 100       // of an HTTP/2 connection
	streamBuffer  = 256 << 10 // bytes
)

// listen serves an API until ctx ends, and then waits for requests in flight. The API could serve itself, but its
// controller for certificates wakes the process twice a second.
func (s *Server) listen(ctx context.Context, api *server.GenericAPIServer, cas *trusted) error {
	api.PrepareRun()
	defer api.Destroy()
	api.RunPostStartHooks(ctx) // /readyz waits for them.
	protocols := []string{"h2", "http/1.1"}
	forClient := func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		cert, err := s.cfg.Certificate(hello.ServerName)
		// The authenticators verify a client's certificate. The CAs only let the client choose one.
		return &tls.Config{
			MinVersion: tls.VersionTLS12, NextProtos: protocols, Certificates: []tls.Certificate{cert},
			ClientAuth: tls.RequestClientCert, ClientCAs: cas.pool(),
		}, err
	}
	stopped, closed, err := server.RunServer(&http.Server{
		Handler:           api.Handler,
		TLSConfig:         &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: protocols, GetConfigForClient: forClient},
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReadFrameSize: streamBuffer, MaxReceiveBufferPerStream: streamBuffer},
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		ErrorLog:          stdlog.New(serverLog{s.log}, "", 0),
	}, s.cfg.Listener, requestTimeout, ctx.Done())
	if err != nil {
		return err
	}
	<-closed
	<-stopped
	return nil
}

// A serverLog receives the lines of net/http. Any client can cause them, except those about the listener.
type serverLog struct{ log *slog.Logger }

func (l serverLog) Write(line []byte) (int, error) {
	level := slog.LevelDebug
	if bytes.HasPrefix(line, []byte("http: Accept error")) {
		level = slog.LevelWarn
	}
	l.log.Log(context.Background(), level, "authenticated port", "err", string(bytes.TrimSpace(line)))
	return len(line), nil
}
