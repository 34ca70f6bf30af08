package kubelet

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"
)

// maxQuote limits the bytes of a response body that an error quotes. The kubelet names the denied
// user and verb in one line.
const maxQuote = 200

// authorizationError begins the kubelet's response if its review of the caller's rights has failed.
const authorizationError = "Authorization error"

// firstLine returns the part of a response body that an error quotes.
func firstLine(body []byte) []byte {
	line, _, _ := bytes.Cut(bytes.TrimSpace(body), []byte{'\n'})
	return line[:min(len(line), maxQuote)]
}

// statusError returns the error for a status other than 200.
func (c *Client) statusError(resp *Response) *Error {
	line := firstLine(resp.Body)
	failure := &Error{Kind: Failed, Status: resp.Status}
	switch {
	case c.route == proxied:
		return proxyError(resp.Status, resp.Body, line)
	case c.route == remote && (resp.Status == http.StatusNotFound || resp.Status == http.StatusNotImplemented):
		failure.Err = fmt.Errorf("response %q: this kubelet has no Summary API", line)
	case c.route == remote && resp.Status >= 300 && resp.Status < 400:
		failure.Err = errors.New("redirects are not followed: " + checkEndpoint)
	case resp.Status == http.StatusUnauthorized:
		failure.Kind = Unauthorized
		failure.Err = fmt.Errorf("response %q to %s; %s", line, c.credential(), c.unauthorizedAdvice())
	case resp.Status == http.StatusForbidden:
		failure.Kind = Forbidden
		failure.Err = fmt.Errorf("response %q: grant this user the verb get on the resource nodes/stats", line)
	case resp.Status >= 300 && resp.Status < 400:
		failure.Err = fmt.Errorf("redirects are not followed: is --kubelet-port %d the kubelet's?", c.cfg.Port)
	case resp.Status == http.StatusNotFound:
		failure.Err = fmt.Errorf("response %q: is --kubelet-port %d the kubelet's, and its Summary API enabled?", line, c.cfg.Port)
	case resp.Status >= 500 && bytes.HasPrefix(line, []byte(authorizationError)):
		failure.Err = fmt.Errorf("response %q: the API server, which checks the rights, is probably down or unreachable for the kubelet", line)
	case resp.Status >= 500 && resp.Form == Full:
		failure.Err = fmt.Errorf("response %q: the full form fails as a whole if the statistics of one filesystem do, the light form may work; see the kubelet's log", line)
	default:
		failure.Err = fmt.Errorf("response %q: see the kubelet's log", line)
	}
	return failure
}

// unauthorizedAdvice explains status 401. A kubelet also returns it if its review of a token at the API server fails.
func (c *Client) unauthorizedAdvice() string {
	const settings = "the kubelet must accept it (authentication.webhook or an x509 client CA)"
	switch {
	case !c.sendsToken():
		return settings
	case c.accepted.Load():
		return "the token has worked before, so the API server, which checks it, is probably down or unreachable for the kubelet"
	}
	// The process may have started during an outage.
	return "the kubelet needs the API server to check a token; if the API server is up, " + settings
}

func (c *Client) sendsToken() bool { return c.token != nil || c.cfg.TokenFile != "" }

// credential describes the credentials sent to the kubelet.
func (c *Client) credential() string {
	switch {
	case c.token != nil:
		return "the token of --kubelet-service-account"
	case c.cfg.TokenFile != "" && c.cfg.ClientCert != "":
		return fmt.Sprintf("the token in %s and the certificate in %s", c.cfg.TokenFile, c.cfg.ClientCert)
	case c.cfg.TokenFile != "":
		return "the token in " + c.cfg.TokenFile
	case c.cfg.ClientCert != "":
		return "the certificate in " + c.cfg.ClientCert
	}
	return "no credential at all: set --kubelet-token-file or --kubelet-client-certificate"
}

// errRequestTimeout is the cause of a context that ended by Config.Timeout rather than by the
// caller's deadline.
var errRequestTimeout = errors.New("the request timed out")

// timeoutError returns the error for a request that timed out or was canceled.
func (c *Client) timeoutError(ctx context.Context, status int, where string) *Error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return &Error{Kind: Canceled, Status: status, Err: fmt.Errorf("%s: %w", where, ctx.Err())}
	}
	advice := "check the load of the kubelet"
	if c.route != local && status == 0 {
		advice = "check that a firewall or network policy does not block the kubelet's port, and " + advice
	}
	if c.route != proxied && (ctx.Err() == nil || errors.Is(context.Cause(ctx), errRequestTimeout)) { // nil if the dial timed out first
		advice += fmt.Sprintf(", or raise --kubelet-request-timeout (%v)", c.cfg.Timeout)
	}
	return &Error{Kind: Timeout, Status: status, Err: fmt.Errorf("%s: %w; %s", where, context.DeadlineExceeded, advice)}
}

// connectionError returns the error for a request that received no response.
func (c *Client) connectionError(ctx context.Context, err error) *Error {
	// The dial has its own deadline, which may expire first.
	if ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return c.timeoutError(ctx, 0, "before a response")
	}
	if advice := c.connectionAdvice(err); advice != "" {
		err = fmt.Errorf("%w; %s", err, advice)
	}
	return &Error{Kind: Unreachable, Err: err}
}

// connectionAdvice suggests a fix for a failed connection. It returns "" if err needs no addition.
func (c *Client) connectionAdvice(err error) string {
	switch c.route {
	case proxied:
		return ""
	case remote:
		return remoteAdvice(err)
	case local:
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		if c.cfg.CAFile == "" {
			return "set --kubelet-certificate-authority to the CA that signs the kubelets' serving certificates"
		}
		return "kubelets sign their own certificates unless serverTLSBootstrap is on: turn it on, or give the agent --kubelet-certificate-authority or --kubelet-insecure-tls (Helm value kubelet.insecureTLS)"
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Sprintf("the certificate is neither for --node-name %s nor for --kubelet-address %s: let the kubelet serve one that is "+
			"(--kubelet-insecure-tls accepts any)", c.cfg.Node, c.cfg.Address)
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "the kubelet's serving certificate or its CA is not valid now: renew it, and check this node's clock"
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return fmt.Sprintf("--kubelet-port %d does not serve TLS: use the kubelet's authenticated port (10250)", c.cfg.Port)
	}
	// This is the only way in which crypto/tls marks an alert from the peer.
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return "the kubelet ended the TLS handshake: it requires another --kubelet-client-certificate, or does not support TLS 1.2 or newer"
	}
	if _, ok := errors.AsType[*handshakeError](err); ok {
		return fmt.Sprintf("is --kubelet-port %d the kubelet's, and does it support TLS 1.2 or newer?", c.cfg.Port)
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Sprintf("nothing listens on port %d: is the kubelet running, and --kubelet-port right?", c.cfg.Port)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return "the connection was closed without a response: the kubelet may be restarting"
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return "are --kubelet-address and --kubelet-port right, and does a network policy or firewall let the agent through?"
	}
	return ""
}
