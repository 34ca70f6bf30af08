package kubelet

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
)

const (
	summaryPath = "/stats/summary"
	// maxErrorBody limits the bytes of a failed response's body that are kept for the debug page.
	maxErrorBody = 64 << 10
	// maxHeader limits the response header, in bytes. The kubelet's has about 200.
	maxHeader = 64 << 10
	// idleTimeout is how long an idle connection is kept. It exceeds a slot of up to a minute, and
	// is below the 90 s after which the kubelet closes the connection.
	idleTimeout = 80 * time.Second
)

// A Form selects how much of the summary is requested.
type Form uint8

const (
	// Light is CPU, memory and swap only.
	Light Form = iota
	// Full adds network, storage and I/O. If the statistics of one filesystem fail, the kubelet
	// fails the whole request with status 500.
	Full
)

// String returns "light" or "full".
func (f Form) String() string {
	if f == Full {
		return "full"
	}
	return "light"
}

// query returns the URL query that selects the form.
func (f Form) query() string {
	if f == Full {
		return ""
	}
	return "?only_cpu_and_memory=true"
}

// A Response holds the result of one request, for the sampler and the debug page.
type Response struct {
	Form   Form
	Status int // 0 if there was no response
	// Body is the whole body of a successful response, and the first 64 KiB of any other.
	Body []byte
	// At is the start of the request. Took is its duration, up to the last byte of the body.
	At   time.Time
	Took time.Duration
	// Scrape is the decoded body. It is empty after an error.
	Scrape model.Scrape
	// Ended has the last CPU counter of each pod and container that has ended but is still listed. Scrape
	// omits them. The kubelet may repeat them in many responses.
	Ended []model.PodSamples
	// Skipped describes the parts that were skipped in decoding; see [Decode].
	Skipped []string
	// LacksPods is set if Scrape lacks pods because they were invalid.
	LacksPods bool
}

// A Client queries one kubelet. It keeps one connection alive between requests for the summary, and
// another between those for metrics.
//
// Fetch is safe for concurrent use, but the caller should have only one request in flight per
// kubelet. The caller owns each Response and may modify it.
type Client struct {
	cfg   Config
	route route
	base  string // URL without the query
	// sender sends the requests. It is transport, except for a proxied client, which has none.
	sender    http.RoundTripper
	transport *http.Transport
	// metrics has the connection for ReadMetrics. It is nil except on the local route.
	metrics *http.Transport
	token   TokenSource // replaces cfg.TokenFile; may be nil
	stop    context.CancelFunc
	// accepted is set once the kubelet has accepted the credentials.
	accepted atomic.Bool
	// lastSize is the size of the last successful body of each form. It predicts the next size,
	// which the kubelet does not announce.
	lastSize [Full + 1]atomic.Int64
	spare    atomic.Pointer[[]byte] // a buffer from Reuse, on the local route
}

// New returns a client for the kubelet that cfg describes, or an error that names the invalid flag.
// It reads no file and opens no connection.
func New(cfg Config) (*Client, error) { return newClient(cfg, serviceAccountDir) }

func newClient(cfg Config, serviceAccountDir string) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	c := dialing(cfg.withDefaults(serviceAccountDir), local)
	c.metrics = c.transport.Clone()
	return c, nil
}

// dialing returns a client that opens its own connections. cfg must be valid and have its defaults.
func dialing(cfg Config, r route) *Client {
	closed, stop := context.WithCancel(context.Background())
	dialer := &dialer{cfg: cfg, target: net.JoinHostPort(cfg.Address, strconv.Itoa(cfg.Port)), closed: closed}

	var onlyHTTP1 http.Protocols
	onlyHTTP1.SetHTTP1(true)
	// A zone ("fe80::1%eth0") is needed for dialing, but is not part of a URL's host.
	host, _, _ := strings.Cut(cfg.Address, "%")
	transport := &http.Transport{
		Proxy:                  nil, // the kubelet is in the cluster, so ignore proxy variables
		DialTLSContext:         dialer.dial,
		DisableCompression:     true, // costs both sides CPU
		Protocols:              &onlyHTTP1,
		MaxIdleConns:           1,
		IdleConnTimeout:        idleTimeout,
		MaxResponseHeaderBytes: maxHeader,
	}
	return &Client{
		cfg: cfg, route: r, sender: transport, transport: transport, stop: stop,
		base: "https://" + net.JoinHostPort(host, strconv.Itoa(cfg.Port)) + summaryPath,
	}
}

// Reuse gives the client a Response's body as the buffer for a later response. The caller must not
// use body afterwards. Without reuse, bodies would be most of the agent's allocations.
func (c *Client) Reuse(body []byte) {
	if c.route == local {
		c.spare.Store(&body)
	} else if cap(body) > 0 {
		sharedBuffers.Put(&body)
	}
}

// takeSpare returns a buffer from Reuse, or nil.
func (c *Client) takeSpare() *[]byte {
	if c.route == local {
		return c.spare.Swap(nil)
	}
	spare, _ := sharedBuffers.Get().(*[]byte)
	return spare
}

// Close closes the connections and cancels pending dials. Call it after the last request.
func (c *Client) Close() {
	if c.route != proxied {
		c.stop()
		c.transport.CloseIdleConnections()
	}
	if c.metrics != nil {
		c.metrics.CloseIdleConnections()
	}
}

// Fetch requests one form of the summary and decodes the response, within Config.Timeout. Any error
// is an [*Error], and the Response then holds the details received so far.
func (c *Client) Fetch(ctx context.Context, form Form) (Response, error) {
	resp := Response{Form: form, At: time.Now()}
	ctx, cancel := context.WithTimeoutCause(ctx, c.cfg.Timeout, errRequestTimeout)
	defer cancel()
	failure := c.do(ctx, &resp)
	resp.Took = time.Since(resp.At)
	if failure == nil {
		failure = decodeResponse(&resp)
	}
	if failure == nil {
		c.lastSize[form].Store(int64(len(resp.Body)))
		if c.route != local {
			addNode(&resp)
		}
		return resp, nil
	}
	if c.route != proxied && (failure.Kind == Unauthorized || failure.Kind == Forbidden) {
		// The client certificate may have been replaced since the connection was opened, so the
		// next request must open a new one.
		c.transport.CloseIdleConnections()
	}
	if len(resp.Body) > maxErrorBody {
		resp.Body = bytes.Clone(resp.Body[:maxErrorBody]) // frees the rest
	}
	return resp, failure
}

// do sends the request and reads the response without decoding it.
func (c *Client) do(ctx context.Context, resp *Response) *Error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+resp.Form.query(), nil)
	if err != nil {
		return &Error{Kind: Unreachable, Err: err}
	}
	request.Header.Set("Accept", "application/json")
	switch c.route {
	case local:
		request.Header.Set("User-Agent", "rollcall-agent")
	case remote:
		request.Header.Set("User-Agent", "rollcall-aggregator")
	case proxied: // the transport names the program
	}
	if failure := c.authorize(request); failure != nil {
		return failure
	}

	// RoundTrip follows no redirects. A kubelet sends none, and the token must not reach another
	// server.
	httpResp, err := c.sender.RoundTrip(request)
	if err != nil {
		return c.connectionError(ctx, err)
	}
	defer httpResp.Body.Close()
	resp.Status = httpResp.StatusCode
	if httpResp.StatusCode != http.StatusOK {
		resp.Body, _ = io.ReadAll(io.LimitReader(httpResp.Body, maxErrorBody))
		return c.statusError(resp)
	}
	c.accepted.Store(true)
	return c.readBody(ctx, httpResp, resp)
}

// authorize adds the token. It reads the file for every request, because it is tiny and a projected
// token is replaced without notice.
func (c *Client) authorize(request *http.Request) *Error {
	if c.token != nil {
		token, err := c.token(request.Context())
		if err != nil {
			return &Error{Kind: Unauthorized, Err: err}
		}
		request.Header.Set("Authorization", "Bearer "+token)
		return nil
	}
	if c.cfg.TokenFile == "" {
		return nil
	}
	content, err := textfile.Read(c.cfg.TokenFile)
	if err != nil {
		return &Error{Kind: Unauthorized, Err: fmt.Errorf("read the token (--kubelet-token-file): %w", err)}
	}
	token := string(bytes.TrimSpace(content))
	// Checked here because net/http would repeat the token in its error.
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return &Error{Kind: Unauthorized, Err: fmt.Errorf("no bearer token in %s (--kubelet-token-file)", c.cfg.TokenFile)}
	}
	request.Header.Set("Authorization", "Bearer "+token)
	return nil
}

// readBody reads the body of a successful response, up to the limit.
func (c *Client) readBody(ctx context.Context, httpResp *http.Response, resp *Response) *Error {
	fail := func(kind Kind, err error) *Error {
		return &Error{Kind: kind, Status: resp.Status, Err: err}
	}
	var body bytes.Buffer
	if spare := c.takeSpare(); spare != nil {
		body = *bytes.NewBuffer((*spare)[:0])
	}
	// Allow an eighth more than last time, plus the space that ReadFrom needs to detect the end
	// without growing.
	last := min(max(c.lastSize[resp.Form].Load(), httpResp.ContentLength), c.cfg.MaxBody)
	body.Grow(int(last+last/8) + bytes.MinRead)
	_, err := body.ReadFrom(io.LimitReader(httpResp.Body, c.cfg.MaxBody+1))
	resp.Body = body.Bytes()
	switch {
	case int64(body.Len()) > c.cfg.MaxBody && c.route == proxied:
		return fail(TooLarge, fmt.Errorf("the body exceeds %d bytes", c.cfg.MaxBody))
	case int64(body.Len()) > c.cfg.MaxBody:
		return fail(TooLarge, fmt.Errorf("the body exceeds %d bytes: raise --kubelet-max-body if this node has so many pods", c.cfg.MaxBody))
	case ctx.Err() != nil:
		// Check ctx rather than err. When the client disconnects, the server may still end the body
		// cleanly, and that end may arrive before the connection closes.
		return c.timeoutError(ctx, resp.Status, fmt.Sprintf("after %d bytes of the body", body.Len()))
	case err != nil:
		return fail(Truncated, fmt.Errorf("the connection ended after %d bytes of the body: %w; the kubelet may be restarting", body.Len(), err))
	}
	return nil
}
