package handover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const (
	// maxAttempts limits the attempts if the old agent's response is incomplete.
	maxAttempts = 3
	retryDelay  = time.Second
	// dialTimeout limits connecting to a pod on the same node.
	dialTimeout = 3 * time.Second
	// maxTailBytes limits the data added during the first step: one hour of a full node.
	// tailTimeout limits the time to fetch it, during which this agent does not sample.
	maxTailBytes = 8 << 20
	tailTimeout  = 3 * time.Second
)

// errRefused means that a retry is useless. Either the old agent is gone, and a retry would leave
// the node unserved for longer, or its version has no handover.
var errRefused = errors.New("the previous agent does not serve its history")

// A Client fetches the history of the node's previous agent into Ring.
type Client struct {
	Ring *ring.Ring
	// Between runs f while nothing appends to the ring.
	Between func(f func() error) error
	ID      *identity.Source
	Log     *slog.Logger

	dial func(ctx context.Context, network, address string) (net.Conn, error) // nil means TCP
}

// Fetch copies the history from the agent at address ("host:port"), and returns the position of
// that agent's remote write. It gives up when ctx is done. If it fails, the ring is unchanged.
func (c *Client) Fetch(ctx context.Context, address string) (mark string, err error) {
	dial := c.dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	old := predecessor{address: address, http: &http.Transport{
		DialContext:         dial,
		TLSHandshakeTimeout: dialTimeout,
		TLSClientConfig:     c.ID.ClientConfig(c.ID.Self()),
		DisableKeepAlives:   true, // there are only two requests
	}}
	for attempt := 1; ; attempt++ {
		mark, err = c.fetchOnce(ctx, &old)
		if err == nil || attempt == maxAttempts || errors.Is(err, errRefused) || ctx.Err() != nil {
			return mark, err
		}
		c.Log.Info("history not taken over, trying again", "from", address, "err", err)
		select {
		case <-ctx.Done():
		case <-time.After(retryDelay):
		}
	}
}

func (c *Client) fetchOnce(ctx context.Context, old *predecessor) (mark string, err error) {
	in, err := c.Ring.Inherit()
	if err != nil {
		return "", err
	}
	body, mark, err := old.get(ctx, in.After())
	if err == nil {
		err = errors.Join(in.Receive(body), body.Close())
	}
	if err != nil {
		in.Abort()
		return "", err
	}
	begun := false
	err = c.Between(func() error {
		begun = true
		tail, now, err := old.getTail(ctx, in.After())
		if err != nil { // the old agent has just been killed
			c.Log.Warn("the previous agent's newest samples are lost", "err", err)
			return in.Commit()
		}
		if err := in.Receive(bytes.NewReader(tail)); err != nil {
			in.Abort()
			return err
		}
		mark = now
		return in.Commit()
	})
	if !begun { // the deadline passed first
		in.Abort()
	}
	return mark, err
}

// A predecessor sends requests to the old agent.
type predecessor struct {
	address string
	http    *http.Transport
}

func (p *predecessor) get(ctx context.Context, after uint64) (body io.ReadCloser, mark string, err error) {
	url := "https://" + p.address + Path + "?after=" + strconv.FormatUint(after, 10) + "&" + columnsParam
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, "", err
	}
	resp, err := p.http.RoundTrip(req)
	if err != nil {
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" || identity.Unauthorized(err) {
			err = fmt.Errorf("%w: %w", errRefused, err)
		}
		return nil, "", err
	}
	if resp.StatusCode != http.StatusOK {
		_ = resp.Body.Close()
		err = fmt.Errorf("status %s", resp.Status)
		if resp.StatusCode == http.StatusNotFound {
			err = fmt.Errorf("%w: %w", errRefused, err)
		}
		return nil, "", err
	}
	return resp.Body, resp.Header.Get(markHeader), nil
}

// getTail returns the data added since the first step, which is small.
func (p *predecessor) getTail(ctx context.Context, after uint64) (content []byte, mark string, err error) {
	ctx, cancel := context.WithTimeout(ctx, tailTimeout)
	defer cancel()
	body, mark, err := p.get(ctx, after)
	if err != nil {
		return nil, "", err
	}
	content, err = io.ReadAll(io.LimitReader(body, maxTailBytes))
	return content, mark, errors.Join(err, body.Close())
}
