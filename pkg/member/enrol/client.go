package enrol

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
)

const (
	// firstRetry and maxRetry bound the backoff between attempts. The second half of each
	// delay is random. 5000 waiting agents open 450 connections a second to a new
	// aggregator, which is estimated to take half a core.
	firstRetry = time.Second
	maxRetry   = 15 * time.Second
	// attemptTimeout bounds one attempt with one aggregator.
	attemptTimeout = 10 * time.Second
	// maxAggregators limits the aggregators that one attempt tries.
	maxAggregators = 3
	// pollEvery is how often the CA file is read.
	pollEvery = 10 * time.Second
	// logEvery is how often a continuing failure is logged.
	logEvery = time.Minute
)

// A Client obtains an agent's certificate and renews it before it expires.
type Client struct {
	cfg      Config
	id       *identity.Source
	key      *ecdsa.PrivateKey
	log      *slog.Logger
	attempts *prometheus.CounterVec

	bundle  []byte // content of the CA file when current was installed
	current *x509.Certificate
	renew   time.Time // when current is due for renewal

	failure atomic.Pointer[error] // of the last attempt
	logged  time.Time             // when a continuing failure was last logged

	predecessor atomic.Pointer[netip.AddrPort] // nil until an aggregator has issued a certificate
	attempted   chan struct{}                  // closed when the first attempt has ended
}

// NewClient returns a Client with the cached certificate, or else with a new key. It registers metrics with reg.
func NewClient(cfg Config, id *identity.Source, log *slog.Logger, reg prometheus.Registerer) (*Client, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("enrol: %w", err)
	}
	c := &Client{cfg: cfg, id: id, key: key, log: log, attempted: make(chan struct{}), attempts: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_enrolment_attempts_total",
		Help: "Attempts of this agent to get a certificate, by result.",
	}, []string{"result"})}
	for _, result := range []string{"ok", "failed"} {
		c.attempts.WithLabelValues(result)
	}
	reg.MustRegister(c.attempts)
	c.resume()
	return c, nil
}

// Run obtains a certificate and renews it until ctx ends. It renews after two thirds of
// the certificate's lifetime, or at once if the trusted CAs no longer validate it. It
// retries after failures, and logs them at most once a minute.
func (c *Client) Run(ctx context.Context) {
	attempted := sync.OnceFunc(func() { close(c.attempted) })
	for retry := firstRetry; ; {
		err := c.renewIfDue(ctx)
		attempted()
		if ctx.Err() != nil {
			return
		}
		c.report(err)
		pause := pollEvery
		if err != nil {
			pause = retry/2 + mathrand.N(retry/2)
			retry = min(2*retry, maxRetry)
		} else {
			retry = firstRetry
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// Err returns the reason why the certificate is missing or could not be renewed, or nil.
func (c *Client) Err() error {
	if err := c.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Predecessor returns the address of the agent that ran on this node when this process got
// its first certificate. The address is invalid if no aggregator has reported one. A cached
// certificate comes without it, so Predecessor waits for the first attempt, or until ctx ends.
func (c *Client) Predecessor(ctx context.Context) netip.AddrPort {
	select {
	case <-c.attempted:
	case <-ctx.Done():
	}
	if p := c.predecessor.Load(); p != nil {
		return *p
	}
	return netip.AddrPort{}
}

// report records the result of an attempt and logs a failure.
func (c *Client) report(err error) {
	c.failure.Store(&err)
	if err == nil {
		c.logged = time.Time{}
	} else if time.Since(c.logged) >= logEvery {
		c.logged = time.Now()
		until := "none yet"
		if c.current != nil {
			until = c.current.NotAfter.UTC().Format(time.RFC3339)
		}
		c.log.Warn("no new certificate, trying again", "err", err, "valid_until", until)
	}
}

// renewIfDue ensures that the certificate is current and signed by a trusted CA.
func (c *Client) renewIfDue(ctx context.Context) error {
	bundle, err := textfile.Read(c.cfg.CAFile)
	if err != nil {
		return fmt.Errorf("wait for an aggregator to publish its CA: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(bundle) {
		return fmt.Errorf("wait for an aggregator to publish its CA: no CA certificate in %s", c.cfg.CAFile)
	}
	if c.current != nil && !bytes.Equal(bundle, c.bundle) {
		// Stop trusting a removed CA at once, even if the renewal below fails.
		if err := c.install(roots, bundle); err != nil {
			return err
		}
	}
	if c.current != nil && time.Now().Before(c.renew) && trusted(c.current, roots) {
		return nil
	}
	cert, err := c.enrol(ctx, roots)
	if err != nil {
		c.attempts.WithLabelValues("failed").Inc()
		return err
	}
	c.attempts.WithLabelValues("ok").Inc()
	// Drop the monotonic clock, which stops while the machine is suspended.
	now := time.Now().Round(0)
	c.current, c.renew = cert, now.Add(cert.NotAfter.Sub(now)*2/3)
	c.log.Info("enrolled", "peer", c.id.Self().String(), "not_after", cert.NotAfter)
	c.cache()
	return c.install(roots, bundle)
}

// install passes the current certificate and the CAs to the identity source.
func (c *Client) install(roots *x509.CertPool, bundle []byte) error {
	c.bundle = bundle
	return c.id.Install(tls.Certificate{Certificate: [][]byte{c.current.Raw}, PrivateKey: c.key, Leaf: c.current}, roots)
}

func trusted(cert *x509.Certificate, roots *x509.CertPool) bool {
	_, err := cert.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err == nil
}

// enrol tries aggregators in turn until one issues a certificate.
func (c *Client) enrol(ctx context.Context, roots *x509.CertPool) (*x509.Certificate, error) {
	content, err := textfile.Read(c.cfg.TokenFile)
	if err != nil {
		return nil, fmt.Errorf("enrol: %w", err)
	}
	token := strings.TrimSpace(string(content))
	if token == "" {
		return nil, fmt.Errorf("enrol: token file %s is empty", c.cfg.TokenFile)
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{URIs: []*url.URL{c.id.Self().URI()}}, c.key)
	if err != nil {
		return nil, fmt.Errorf("enrol: %w", err)
	}
	addresses, err := resolve(ctx, c.cfg.Address)
	if err != nil {
		return nil, fmt.Errorf("enrol: %w", err)
	}
	var errs []error
	for _, address := range addresses[:min(len(addresses), maxAggregators)] {
		cert, err := c.request(ctx, address, roots, token, csr)
		if err == nil {
			return cert, nil
		}
		errs = append(errs, fmt.Errorf("enrol at %s: %w", address, err))
	}
	return nil, errors.Join(errs...)
}

// resolve returns the addresses of host:port in random order.
func resolve(ctx context.Context, address string) ([]string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	found, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	mathrand.Shuffle(len(found), func(a, b int) { found[a], found[b] = found[b], found[a] })
	for i := range found {
		found[i] = net.JoinHostPort(found[i], port)
	}
	return found, nil
}

// request requests a certificate from one aggregator.
func (c *Client) request(ctx context.Context, address string, roots *x509.CertPool, token string, csr []byte) (*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	// The proof is bound to the connection, so dial before building the request.
	dialer := tls.Dialer{Config: identity.TrustConfig(roots, identity.Aggregator)}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	state := conn.(*tls.Conn).ConnectionState()
	proof, err := Proof(c.key, &state, token)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(Request{Token: token, CSR: csr, Proof: proof})
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+address+Path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DialTLSContext:    func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives: true,
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	respBody, err := io.ReadAll(io.LimitReader(resp.Body, MaxBody))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, refusal(resp.Status, respBody)
	}
	var r Response
	if err := json.Unmarshal(respBody, &r); err != nil {
		return nil, fmt.Errorf("read the response: %w", err)
	}
	cert, err := c.check(r.Certificate, roots)
	if err == nil {
		c.predecessor.CompareAndSwap(nil, &r.Agent) // later responses name this agent
	}
	return cert, err
}

// refusal returns the error for a response with a status other than 200.
func refusal(status string, respBody []byte) error {
	var e Error
	if json.Unmarshal(respBody, &e) != nil || e.Message == "" {
		return errors.New(status)
	}
	return fmt.Errorf("%s (%s): %s", status, e.Reason, e.Message)
}

// check parses a certificate, and verifies that it is trusted and matches this agent's
// name and key.
func (c *Client) check(der []byte, roots *x509.CertPool) (*x509.Certificate, error) {
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("read the certificate: %w", err)
	}
	peer, err := identity.PeerOf(cert)
	switch {
	case err != nil:
		return nil, err
	case peer != c.id.Self():
		return nil, fmt.Errorf("got the certificate of %s, this is %s", peer, c.id.Self())
	case !c.key.PublicKey.Equal(cert.PublicKey):
		return nil, errors.New("got a certificate for another key")
	case !trusted(cert, roots):
		return nil, errors.New("got a certificate that no published CA has signed")
	}
	return cert, nil
}
