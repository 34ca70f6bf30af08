package remotewrite

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
)

const (
	// requestTimeout is as long as Prometheus waits for a store.
	requestTimeout = 30 * time.Second
	// maxText is how much of an answer is read, for people; more is dropped with the
	// connection. A store's answer is never needed.
	maxText = 2 << 10
	// idleTimeout is how long a connection is kept without a request: some slots, as a
	// new one costs more than what it carries.
	idleTimeout = 5 * time.Minute
)

// errVersion says that the store does not know the message's version.
var errVersion = errors.New("the store knows neither version of remote write")

// An answer is one that is not a success.
type answer struct {
	status   int
	text     string
	location string        // where a redirect leads
	after    time.Duration // for which the store wants to be left alone
}

func (a *answer) Error() string {
	if a.text == "" {
		return fmt.Sprintf("the store answers with status %d", a.status)
	}
	return fmt.Sprintf("the store answers with status %d: %s", a.status, a.text)
}

// final reports whether the store would refuse the same samples again.
func (a *answer) final() bool {
	switch a.status {
	case http.StatusBadRequest, http.StatusConflict, http.StatusUnprocessableEntity: // 409 is Thanos'
		return true
	}
	return false
}

// A store is where the samples go. It is used by one goroutine.
type store struct {
	cfg       *Config
	agent     string // User-Agent
	transport http.RoundTripper
	client    *http.Client // nil: to be made
	packed    []byte       // the last message, compressed
}

// write sends a message. It returns an [answer] if the store gives one that is no
// success, and errVersion if it has to be of the other version.
func (s *store) write(ctx context.Context, message []byte, v version) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := s.request(ctx, message, v)
	if err != nil {
		return err
	}
	if s.client == nil {
		if s.client, err = s.connect(); err != nil {
			return err
		}
	}
	resp, err := s.client.Do(req)
	if err != nil {
		s.forget()
		if e := (*url.Error)(nil); errors.As(err, &e) {
			err = e.Err // without the URL, which may have a token
		}
		return fmt.Errorf("the store cannot be reached: %w", err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxText))
	// Only stores that know 2.0 say how much they have written. Others take the message
	// for an empty one, or for a damaged one.
	known := v == v1 || resp.Header.Get("X-Prometheus-Remote-Write-Samples-Written") != ""
	if resp.StatusCode/100 == 2 && known {
		return nil
	}
	a := &answer{status: resp.StatusCode, text: oneLine(text), location: resp.Header.Get("Location"), after: retryAfter(resp.Header.Get("Retry-After"))}
	if a.status == http.StatusUnsupportedMediaType || !known && (a.status/100 == 2 || a.final()) {
		return errVersion
	}
	return a
}

func (s *store) request(ctx context.Context, message []byte, v version) (*http.Request, error) {
	s.packed = s2.EncodeSnappy(s.packed[:cap(s.packed)], message)
	// A copy, as the body of a request that was answered early is still read.
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.cfg.URL, bytes.NewReader(bytes.Clone(s.packed)))
	if err != nil {
		return nil, err
	}
	for name, value := range s.cfg.Headers.Values {
		req.Header.Set(name, value)
	}
	req.Header.Set("User-Agent", s.agent)
	req.Header.Set("Content-Encoding", "snappy")
	if v == v1 {
		req.Header.Set("Content-Type", "application/x-protobuf")
		req.Header.Set("X-Prometheus-Remote-Write-Version", "0.1.0")
	} else {
		req.Header.Set("Content-Type", "application/x-protobuf;proto=io.prometheus.write.v2.Request")
		req.Header.Set("X-Prometheus-Remote-Write-Version", "2.0.0")
	}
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

// oneLine is an answer's text as part of a sentence.
func oneLine(text []byte) string {
	const most = 300 // bytes
	s := strings.Join(strings.Fields(strings.ToValidUTF8(string(text), "")), " ")
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "…"
	}
	return s
}

// retryAfter reads the header of that name: seconds or a date.
func retryAfter(text string) time.Duration {
	if seconds, err := strconv.Atoi(text); err == nil {
		return time.Duration(min(max(seconds, 0), 86400)) * time.Second
	}
	if t, err := http.ParseTime(text); err == nil {
		return max(time.Until(t), 0)
	}
	return 0
}

// userAgent names this program, as the protocol wants it.
func userAgent(version string) string {
	if version == "" {
		version = "devel"
	}
	return "rollcall-agent/" + version
}
