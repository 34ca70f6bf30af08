package kubelet

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A route is the way by which a client reaches its kubelet. It determines which settings an error
// may suggest.
type route uint8

const (
	local   route = iota // the kubelet of the same node
	remote               // the kubelet of another node
	proxied              // through the API server
)

// sharedBuffers holds the spare bodies (*[]byte) of remote and proxied clients. A process has
// hundreds of these clients, but only a few read a body at any time.
var sharedBuffers sync.Pool

// hostName matches a DNS name, which cannot change the meaning of a URL.
var hostName = regexp.MustCompile(`^[[:alnum:]][[:alnum:]._-]*$`)

// maxHostName is the length of the longest DNS name, in bytes.
const maxHostName = 253

// checkEndpoint is the advice if a remote kubelet may not be at its address.
const checkEndpoint = "check the address and port in the Node's status, and --kubelet-preferred-address-types"

// A TokenSource returns a bearer token. It is called for every request.
type TokenSource func(context.Context) (string, error)

// NewRemote returns a client for the kubelet of another node. cfg.Address may be a DNS name.
//
// A node chooses its own address, so the client never falls back to the pod's token. It sends the
// one in cfg.TokenFile, or else the one from token. If token is nil too, it sends none.
func NewRemote(cfg Config, token TokenSource) (*Client, error) {
	return newRemote(cfg, token, serviceAccountDir)
}

func newRemote(cfg Config, token TokenSource, serviceAccountDir string) (*Client, error) {
	isName := len(cfg.Address) <= maxHostName && hostName.MatchString(cfg.Address)
	if ip, err := netip.ParseAddr(cfg.Address); !isName && (err != nil || ip.Zone() != "") {
		return nil, fmt.Errorf("the kubelet's address %s is neither an IP address nor a DNS name", sanitize(cfg.Address))
	}
	if cfg.Port < 1 || cfg.Port > 65535 {
		return nil, fmt.Errorf("the kubelet's port %d is not between 1 and 65535", cfg.Port)
	}
	if err := cfg.ValidateShared(); err != nil {
		return nil, err
	}
	complete := cfg.withDefaults(serviceAccountDir)
	complete.TokenFile = cfg.TokenFile
	c := dialing(complete, remote)
	if cfg.TokenFile == "" {
		c.token = token
	}
	return c, nil
}

// NewProxied returns a client that requests url, which ends in /proxy/stats/summary, from the API
// server. The transport provides TLS and credentials, and the client does not close it. timeout
// bounds one request.
func NewProxied(transport http.RoundTripper, url string, timeout time.Duration) *Client {
	return &Client{cfg: Config{Timeout: timeout, MaxBody: DefaultMaxBody}, route: proxied, base: url, sender: transport}
}

// addNode gives a node without values a sample that has only the time of the request. A virtual
// kubelet has no machine to measure, and may have no pods. The sample records that it responded.
func addNode(resp *Response) {
	groups := resp.Scrape.Groups
	if len(groups) > 0 && groups[0].Pod == (model.PodRef{}) {
		return
	}
	var s model.Sample
	s.Set(model.Measured, uint64(resp.At.Unix()))
	resp.Scrape.Groups = slices.Insert(groups, 0, model.PodSamples{Samples: []model.Sample{s}})
}

// proxyError returns the error for a status other than 200, which the API server or the kubelet
// may have sent. line is the start of body.
func proxyError(status int, body, line []byte) *Error {
	var fromAPIServer struct{ Message string } // a metav1.Status
	if json.Unmarshal(body, &fromAPIServer) == nil && fromAPIServer.Message != "" {
		line = []byte(fromAPIServer.Message[:min(len(fromAPIServer.Message), maxQuote)])
	}
	failure := &Error{Kind: Failed, Status: status, Err: fmt.Errorf("response %q through the API server", line)}
	switch status {
	case http.StatusUnauthorized:
		failure.Kind = Unauthorized
	case http.StatusForbidden:
		failure.Kind = Forbidden
		failure.Err = fmt.Errorf("%w; check with: kubectl auth can-i get nodes --subresource=proxy", failure.Err)
	}
	return failure
}

// remoteAdvice is [Client.connectionAdvice] for the kubelet of another node.
func remoteAdvice(err error) string {
	const insecure = "--kubelet-insecure-tls (Helm value kubelet.insecureTLS)"
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "let the cluster's CA sign the kubelet's certificate, or give the aggregator --kubelet-certificate-authority or " + insecure
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "the certificate is for neither the node's name nor its address: change --kubelet-preferred-address-types, or set " + insecure
	}
	if _, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return "renew the kubelet's serving certificate"
	}
	if _, ok := errors.AsType[*handshakeError](err); ok {
		return "check that the kubelet has a serving certificate, and whether it requires --kubelet-client-certificate"
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return "if the kubelet runs and no firewall blocks the aggregator, " + checkEndpoint
	}
	return ""
}
