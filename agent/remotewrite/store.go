package remotewrite

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"time"

	"github.com/prometheus/client_golang/exp/api/remote"
)

const (
	// requestTimeout is as long as Prometheus waits for a store.
	requestTimeout = 30 * time.Second
	// lastRequest is how long a request may take that is under way when the agent ends.
	lastRequest = 3 * time.Second
	// minRetry and maxRetry bound the time after which a failed request is repeated. It
	// doubles each time. The longest is also the time over which thousands of agents
	// spread when the store is back.
	minRetry, maxRetry = time.Second, time.Minute
	// idleTimeout is how long a connection is kept without a request: some slots, as a
	// new one costs more than what it carries.
	idleTimeout = 5 * time.Minute
)

// A store is where the samples go. It is used by one goroutine.
//
// Its api speaks the protocol, and repeats requests. The store is the api's transport, too: the
// api's errors do not have the status, and it would read an answer of any length.
type store struct {
	cfg       *Config
	agent     string // User-Agent
	api       *remote.API
	transport http.RoundTripper // nil: the network
	client    *http.Client      // nil: to be made
	version   version           // of the message that is being written
	failure   error             // of its last attempt
}

func newStore(cfg *Config, agent string) *store {
	s := &store{cfg: cfg, agent: agent}
	// Without the URL, whose path the api would change, this cannot fail.
	s.api, _ = remote.NewAPI("",
		remote.WithAPIHTTPClient(&http.Client{Transport: s}),
		remote.WithAPIBackoff(remote.BackoffConfig{Min: minRetry, Max: maxRetry}))
	return s
}

// write sends a message until the store has it, refuses it for good, or needs the other version;
// see [judge]. Other failures are given to retry, which says whether to go on.
func (s *store) write(ctx context.Context, r *request, retry func(error) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.version, s.failure = r.version, nil
	_, err := s.api.Write(ctx, r.version.messageType(), r, remote.WithWriteRetryCallback(func(error) {
		if !retry(s.failure) {
			cancel()
		}
	}))
	return cmp.Or(s.failure, err)
}

// RoundTrip implements [http.RoundTripper]: it makes one attempt for the api.
func (s *store) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, stop := outlast(req.Context(), lastRequest)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := s.send(ctx, req)
	if s.failure = err; err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	s.failure = judge(resp, s.version)
	status := resp.StatusCode
	if a, ok := errors.AsType[*answer](s.failure); ok && !a.final() {
		// Also for a wrong password or path, which the api would give up on: the ring keeps the
		// samples until someone has put that right.
		status = http.StatusServiceUnavailable
		resp.Header.Set("Retry-After", retryAfter(resp.Header.Get("Retry-After")))
	}
	return &http.Response{StatusCode: status, Header: resp.Header, Body: http.NoBody}, nil
}

// send sends a request of the api's to the store.
func (s *store) send(ctx context.Context, plain *http.Request) (*http.Response, error) {
	req, err := s.request(ctx, plain)
	if err == nil && s.client == nil {
		s.client, err = s.connect()
	}
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		s.forget()
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err // without the URL, which may have a token
		}
		return nil, fmt.Errorf("the store cannot be reached: %w", err)
	}
	return resp, nil
}

// request gives a request of the api's the store's URL, headers and credentials.
func (s *store) request(ctx context.Context, plain *http.Request) (*http.Request, error) {
	defer plain.Body.Close()
	// A copy, as the body of a request that was answered early is still read.
	body := make([]byte, plain.ContentLength)
	if _, err := io.ReadFull(plain.Body, body); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, plain.Method, s.cfg.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for name, value := range s.cfg.Headers.Values {
		req.Header.Set(name, value)
	}
	maps.Copy(req.Header, plain.Header)
	req.Header.Set("User-Agent", s.agent)
	if s.cfg.Username != "" {
		password, err := secret(s.cfg.PasswordFile, "REMOTE_WRITE_PASSWORD")
		if err != nil {
			return nil, fmt.Errorf("read the password: %w", err)
		}
		req.SetBasicAuth(s.cfg.Username, password)
		return req, nil
	}
	token, err := secret(s.cfg.TokenFile, "REMOTE_WRITE_BEARER_TOKEN")
	if err != nil {
		return nil, fmt.Errorf("read the token: %w", err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return req, nil
}

// connect makes a client, with the CA as it is now.
func (s *store) connect() (*http.Client, error) {
	// A redirect would send samples, and perhaps secrets, to where nobody said.
	client := &http.Client{Transport: s.transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	if s.transport != nil {
		return client, nil
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.MaxIdleConns, t.IdleConnTimeout = 1, idleTimeout
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	ca, err := secret(s.cfg.CAFile, "REMOTE_WRITE_CA")
	if err != nil {
		return nil, fmt.Errorf("read the CA: %w", err)
	}
	if ca != "" {
		t.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(ca)) {
			return nil, errNoCA
		}
	}
	client.Transport = t
	return client, nil
}

var errNoCA = errors.New("there is no certificate in --remote-write-ca-file (REMOTE_WRITE_CA)")

// forget ends the connections. What has changed since is heeded with the next: addresses,
// the CA.
func (s *store) forget() {
	if s.client != nil {
		s.client.CloseIdleConnections()
		s.client = nil
	}
}

// outlast returns a context that ends some time after ctx.
func outlast(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.NewTimer(by)
		defer timer.Stop()
		select {
		case <-timer.C:
			cancel()
		case <-longer.Done():
		}
	})
	return longer, func() { stop(); cancel() }
}

// userAgent names this program, as the protocol wants it.
func userAgent(version string) string {
	if version == "" {
		version = "devel"
	}
	return "rollcall-agent/" + version
}
