package kubelet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// ReadMetrics requests a path such as /metrics/cadvisor in Prometheus' text format, and calls read
// with the body. Config.Timeout covers both. The caller must limit the size of the body. Any error is
// an [*Error].
//
// The request has its own connection, so it does not delay Fetch. It asks for no compression, which
// would cost both sides more CPU than it saves within a node. The client must come from [New].
func (c *Client) ReadMetrics(ctx context.Context, path string, read func(io.Reader) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.cfg.Timeout, errRequestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(c.base, summaryPath)+path, nil)
	if err != nil {
		return &Error{Kind: Unreachable, Err: err}
	}
	request.Header.Set("Accept", "text/plain;version=0.0.4")
	request.Header.Set("User-Agent", "rollcall-agent")
	if failure := c.authorize(request); failure != nil {
		return failure
	}
	resp, err := c.metrics.RoundTrip(request) // follows no redirects
	if err != nil {
		return c.connectionError(ctx, err)
	}
	if resp.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBody))
		resp.Body.Close()
		c.metrics.CloseIdleConnections() // the client certificate may have been replaced
		return c.metricsStatusError(path, resp.StatusCode, body)
	}
	defer resp.Body.Close()
	c.accepted.Store(true)

	body := &watchedReader{r: resp.Body}
	err = read(body)
	switch {
	case ctx.Err() != nil: // see readBody
		return c.timeoutError(ctx, resp.StatusCode, "in the body of "+path)
	case body.err != nil:
		return &Error{Kind: Truncated, Status: resp.StatusCode, Err: fmt.Errorf("the connection ended in the body of %s: %w; the kubelet may be restarting", path, body.err)}
	case err != nil:
		return &Error{Kind: Malformed, Status: resp.StatusCode, Err: fmt.Errorf("%s: %w", path, err)}
	}
	return nil
}

// metricsStatusError returns the error for a status other than 200.
func (c *Client) metricsStatusError(path string, status int, body []byte) *Error {
	switch status {
	case http.StatusForbidden:
		return &Error{Kind: Forbidden, Status: status, Err: fmt.Errorf("response %q: grant this user the verb get on the resource nodes/metrics "+
			"(Helm value sources.kubeletMetrics)", firstLine(body))}
	case http.StatusNotFound:
		return &Error{Kind: Failed, Status: status, Err: fmt.Errorf("response %q: this kubelet has no %s", firstLine(body), path)}
	case http.StatusUnauthorized:
		// Results quote this error long after an outage. Wrong settings fail the summary too, whose error has the advice.
		if c.sendsToken() {
			return &Error{Kind: Unauthorized, Status: status, Err: errors.New("it could not verify the agent's token at the API server")}
		}
	}
	return c.statusError(&Response{Status: status, Body: body})
}

// A watchedReader records a failed read, which distinguishes a broken connection from invalid content.
type watchedReader struct {
	r   io.Reader
	err error
}

func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}
