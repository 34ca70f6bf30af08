package remotewrite

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/exp/api/remote"
)

const (
	// requestTimeout equals Prometheus' default timeout for remote write.
	requestTimeout = 30 * time.Second
	// shutdownGrace is how long a request in flight may continue when the sender stops.
	shutdownGrace = 3 * time.Second
	// minRetry and maxRetry bound the retry delay, which doubles after each failure. maxRetry is
	// also the period over which thousands of agents spread their retries when the store returns.
	minRetry, maxRetry = time.Second, time.Minute
	// idleTimeout is how long an idle connection is kept. It spans several slots, because a new
	// connection costs more than a request.
	idleTimeout = 5 * time.Minute
)

// A store is the client for the remote write endpoint. It sends one message at a time.
//
// Its api implements the protocol and the retries. The store is also the api's transport, because
// the api omits the status from its errors and would read a response of any length.
type store struct {
	busy      chan struct{} // a lock, held by write and close
	cfg       *Config
	userAgent string // User-Agent
	api       *remote.API
	transport http.RoundTripper // nil means the default transport
	client    *http.Client      // nil until connect
	authorize authorizer        // nil until connect
	message   *Request          // the message being written
	secrets   []string          // sent in the last attempt
	failure   error             // the error of the last attempt
}

func newStore(cfg *Config, userAgent string, transport http.RoundTripper) *store {
	s := &store{busy: make(chan struct{}, 1), cfg: cfg, userAgent: userAgent, transport: transport}
	// The URL is omitted, because the api would change its path. Without one, this cannot fail.
	s.api, _ = remote.NewAPI("",
		remote.WithAPIHTTPClient(&http.Client{Transport: s}),
		remote.WithAPIBackoff(remote.BackoffConfig{Min: minRetry, Max: maxRetry}))
	return s
}

// write sends a message until the store accepts it, rejects it permanently or needs the other
// version; see [checkResponse]. It passes other failures to retry, which reports whether to
// continue.
func (s *store) write(ctx context.Context, r *Request, retry func(error) bool) error {
	select {
	case s.busy <- struct{}{}:
		defer func() { <-s.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.message, s.failure = r, nil
	_, err := s.api.Write(ctx, r.version.messageType(), r, remote.WithWriteRetryCallback(func(error) {
		if !retry(s.failure) {
			cancel()
		}
	}))
	return cmp.Or(s.failure, err)
}

// RoundTrip implements [http.RoundTripper]: it makes one attempt for the api.
func (s *store) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, stop := withGrace(req.Context(), shutdownGrace)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := s.send(ctx, req)
	s.failure = err
	if err != nil {
		return nil, err
	}
	s.failure = checkResponse(resp, s.message, s.secrets)
	resp.Body.Close()
	status := resp.StatusCode
	if a, ok := errors.AsType[*responseError](s.failure); ok && !a.final() {
		if slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}, status) {
			s.reset() // The token or the client certificate may have been replaced.
		}
		// Retry even after a wrong password or path, on which the api would give up. The feed keeps
		// the samples until an operator fixes the setting.
		status = http.StatusServiceUnavailable
		resp.Header.Set("Retry-After", retryAfter(resp.Header.Get("Retry-After")))
	} else if status == http.StatusInternalServerError || status == http.StatusTooManyRequests {
		status = http.StatusBadRequest // The rejection is final, but the api would retry it.
	}
	return &http.Response{StatusCode: status, Header: resp.Header, Body: http.NoBody}, nil
}

// send forwards the api's request to the store.
func (s *store) send(ctx context.Context, plain *http.Request) (*http.Response, error) {
	defer plain.Body.Close()
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	req, err := s.request(ctx, plain)
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		s.disconnect()
		return nil, fmt.Errorf("the store cannot be reached: %w", withoutURL(err))
	}
	return resp, nil
}

// withoutURL removes the URL, which may contain a token, from an HTTP client's error.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// minTokenLength is the length from which a segment of the URL's path may be a token.
const minTokenLength = 20

// request returns a copy of the api's request with the store's URL, headers and credentials.
func (s *store) request(ctx context.Context, plain *http.Request) (*http.Request, error) {
	// Copy the body, because the transport may still read it after an early response.
	body := make([]byte, plain.ContentLength)
	if _, err := io.ReadFull(plain.Body, body); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, plain.Method, s.cfg.URL, bytes.NewReader(body))
	if err != nil {
		return nil, withoutURL(err)
	}
	for name, value := range s.cfg.Headers.Values {
		req.Header.Set(name, value)
	}
	maps.Copy(req.Header, plain.Header)
	req.Header.Set("User-Agent", s.userAgent)
	secret, err := s.authorize(req, body)
	s.secrets = append(s.secrets[:0], secret, req.URL.RawQuery)
	if _, credentials, ok := strings.Cut(req.Header.Get("Authorization"), " "); ok {
		s.secrets = append(s.secrets, credentials)
	}
	for segment := range strings.SplitSeq(req.URL.Path, "/") {
		if len(segment) >= minTokenLength {
			s.secrets = append(s.secrets, segment)
		}
	}
	for _, value := range s.cfg.Headers.Values {
		s.secrets = append(s.secrets, value)
	}
	return req, err
}

// connect creates the client and the authorizer if they are missing, from the current files.
func (s *store) connect(ctx context.Context) (err error) {
	if s.client == nil {
		config, err := s.cfg.tlsConfig()
		if err != nil {
			return err
		}
		s.client = newClient(config)
		if s.transport != nil {
			s.client.Transport = s.transport
		}
	}
	if s.authorize == nil {
		s.authorize, err = s.cfg.newAuthorizer(ctx)
	}
	return err
}

// newClient returns a client that follows no redirects, because they would send samples and
// secrets to a server that was not configured.
func newClient(config *tls.Config) *http.Client {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.MaxIdleConns, t.IdleConnTimeout, t.TLSClientConfig = 1, idleTimeout, config
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// disconnect closes the connection. The next one uses the current addresses and certificates.
func (s *store) disconnect() {
	if s.client != nil {
		s.client.CloseIdleConnections()
		s.client = nil
	}
}

// reset disconnects and drops cached credentials.
func (s *store) reset() {
	s.disconnect()
	s.authorize = nil
}

// close waits for the current message, and then disconnects.
func (s *store) close() {
	s.busy <- struct{}{}
	defer func() { <-s.busy }()
	s.reset()
}

// withGrace returns a context that is canceled the given duration after ctx.
func withGrace(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(by, cancel) })
	return longer, func() { stop(); cancel() }
}
