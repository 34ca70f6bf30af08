package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// errRejected means that a receiver refused the content of a request. A receiver or a proxy that is
// misconfigured may do so for all requests.
var errRejected = errors.New("the receiver rejected the message")

// A refusal is a failure that may concern only one message. After other errors, all messages wait for a backoff.
type refusal struct {
	error
	// status is that of the HTTP response, or 0.
	status int
}

// isRefusal reports whether err is a refusal or errRejected.
func isRefusal(err error) bool { return errors.Is(err, errRejected) || errors.As(err, new(refusal)) }

// An overload is the status 503. All messages wait for a backoff, but a bridge with several backends may return it
// for only some of them.
type overload struct{ error }

// mayBeSelective reports whether a receiver that returns err may still accept other messages.
func mayBeSelective(err error) bool { return isRefusal(err) || errors.As(err, new(overload)) }

// responseTimeout bounds the wait for a receiver that has the whole request. It is long, because a sender that gives
// up sends the message again.
const responseTimeout = 2 * time.Minute

// maxReason is the length in bytes of the longest error code that is quoted from a response.
const maxReason = 40

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// newClient returns a client that keeps no connections, since requests are a minute or more apart.
// It follows no redirect, which would turn a POST into a GET and seem to succeed.
func newClient(dial dialFunc, timeout time.Duration) *http.Client {
	return &http.Client{
		Timeout:       timeout,
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dial.within(sendTimeout), DisableKeepAlives: true, TLSHandshakeTimeout: sendTimeout},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// within returns a function that gives up on a connection after a timeout.
func (dial dialFunc) within(timeout time.Duration) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return dial(ctx, network, address)
	}
}

// postJSON posts payload to u, with further headers. Its errors contain no part of either.
func postJSON[T any](ctx context.Context, client *http.Client, u *url.URL, header http.Header, payload T) error {
	body, err := json.Marshal(payload)
	if err != nil {
		return fmt.Errorf("encode the message: %w", err)
	}
	return exchange(ctx, client, http.MethodPost, u, header, body)
}

// exchange sends a request, and checks the status of its response. body is JSON, or nil. The errors contain no part
// of u or header.
func exchange(ctx context.Context, client *http.Client, method string, u *url.URL, header http.Header, body []byte) error {
	resp, err := send(ctx, client, method, u, header, body)
	if err == nil {
		resp.Body.Close()
	}
	return err
}

// send is like [exchange], but returns a successful response, which the caller must close.
func send(ctx context.Context, client *http.Client, method string, u *url.URL, header http.Header, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, u.String(), bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the URL is invalid")
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	req.Header.Set("User-Agent", "Rollcall")
	maps.Copy(req.Header, header)
	req.Host = cmp.Or(header.Get("Host"), req.Host)
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	resp, err := client.Do(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
	if err != nil && connected.Load() {
		return nil, refusal{error: withoutAddress(err)}
	}
	if err != nil {
		return nil, withoutAddress(err)
	}
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, failureOf(resp, fmt.Sprint(u, header))
}

// failureOf describes a response that is no success. It quotes no part of secrets.
func failureOf(resp *http.Response, secrets string) error {
	status := fmt.Sprintf("HTTP %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	// An error page may repeat the URL. Only codes such as Slack's channel_not_found are quoted.
	reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxReason+1))
	if code := string(reason); len(code) <= maxReason && strings.Trim(code, "abcdefghijklmnopqrstuvwxyz_") == "" && !strings.Contains(secrets, code) {
		status += " (" + code + ")"
	}
	switch code := resp.StatusCode; {
	case code == http.StatusBadRequest, code == http.StatusRequestEntityTooLarge, code == http.StatusUnprocessableEntity:
		return fmt.Errorf("%w: %s", errRejected, status)
	case code/100 == 3:
		return fmt.Errorf("%s; redirects are not followed, so use the final URL", status)
	case code == http.StatusServiceUnavailable:
		return overload{errors.New(status)}
	case code == http.StatusTooManyRequests:
		return errors.New(status)
	case code == http.StatusUnauthorized:
		return fmt.Errorf("%s; check the URL and its credentials", status)
	case code/100 == 4:
		return refusal{fmt.Errorf("%s; check the URL and its credentials", status), code}
	}
	return refusal{errors.New(status), resp.StatusCode}
}

// withoutAddress describes a network error. The error's own text is not used, because it may
// contain the URL, or a host name that is itself the secret.
func withoutAddress(err error) error {
	var (
		dns         *net.DNSError
		certificate *tls.CertificateVerificationError
		system      *os.SyscallError
		network     net.Error
	)
	switch {
	case errors.As(err, &dns) && dns.IsNotFound:
		return errors.New("the host name does not exist")
	case dns != nil:
		return errors.New("the lookup of the host name failed")
	case errors.As(err, &certificate):
		return errors.New("the server's certificate is expired, for another name, or from an unknown CA; SSL_CERT_FILE sets the trusted CAs")
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return errors.New("the server does not use TLS on this port")
	case errors.As(err, &network) && network.Timeout():
		return errors.New("the server did not respond in time")
	case errors.As(err, &system):
		return system
	case errors.Is(err, io.EOF):
		return errors.New("the server closed the connection")
	}
	return errors.New("the connection failed, or the server uses another protocol")
}
