package holder

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// connectTimeout limits the dial and the TLS handshake. A dead source delays other transfers
	// for that long.
	connectTimeout = 3 * time.Second
	// stallTimeout limits each read or write while past blocks are transferred.
	stallTimeout = 10 * time.Second
	// silentSlots is the number of slots without data after which a followed agent counts as dead.
	silentSlots = 3
	// maxHeaderBytes limits a response up to the end of its header. maxReasonBytes limits the text
	// that is quoted from an error response.
	maxHeaderBytes, maxReasonBytes = 32 << 10, 256
)

// A remote is another agent. Its certificate must have the name, because the address comes from
// gossip.
type remote struct{ name, address string }

func addressOf(m roster.Member) string { return netip.AddrPortFrom(m.Addr, m.PeerPort).String() }

// fetch receives the blocks of a node that a store lacks. If follow is not nil, fetch then calls it
// and receives each new slot until the stream ends.
func (h *Holder) fetch(ctx context.Context, into *filestore.Store, from remote, node string, grant copies.Grant, follow func()) error {
	if err := into.Err(); err != nil {
		return err
	}
	select {
	case h.transfers <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	transferred := sync.OnceFunc(func() { <-h.transfers })
	defer transferred()

	want, err := json.Marshal(into.Want(node))
	if err != nil {
		return err
	}
	query := url.Values{copies.NodeParam: {node}, followParam: {strconv.FormatBool(follow != nil)}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+from.address+blocksPath+"?"+query.Encode(), bytes.NewReader(want))
	if err != nil {
		return err
	}
	req.Header.Set(grantHeader, string(grant))
	return h.exchange(req, from, func(resp *http.Response, c *connection) error {
		return into.Receive(ctx, node, resp.Body, func() {
			transferred()
			if follow != nil {
				seconds, _ := strconv.Atoi(resp.Header.Get(resolutionHeader))
				c.timeout = max(stallTimeout, silentSlots*time.Duration(min(seconds, model.BlockSeconds))*time.Second)
				follow()
			}
		})
	})
}

// exchange sends a request on a new connection, and calls read if the status is 200. It does not
// use an http.Transport, which has no timeout for a single read, and which would keep two more
// goroutines for each followed node.
func (h *Holder) exchange(req *http.Request, to remote, read func(*http.Response, *connection) error) (err error) {
	ctx := req.Context()
	c := &connection{timeout: stallTimeout, bytes: h.metrics.received}
	defer func() {
		if err != nil && ctx.Err() != nil {
			err = ctx.Err()
		} else if err != nil && (c.conn == nil || c.failed) {
			err = contactError{err}
		}
	}()
	connecting, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	raw, err := h.cfg.Dial(connecting, "tcp", to.address)
	if err != nil {
		return err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	secure := tls.Client(raw, h.cfg.ID.ClientConfig(identity.Peer{Role: identity.Agent, Name: to.name}))
	if err := secure.HandshakeContext(connecting); err != nil {
		return err
	}
	req.Close = true
	deadline := time.Now().Add(stallTimeout)
	_ = raw.SetWriteDeadline(deadline) // fails only if the write does
	// An agent that refuses a request closes the connection without reading the body. The write may then
	// fail before its deadline, and the response has the reason.
	if err := req.Write(secure); err != nil && !time.Now().Before(deadline) {
		return err
	}
	c.conn = secure
	limited := &io.LimitedReader{R: c, N: maxHeaderBytes}
	resp, err := http.ReadResponse(bufio.NewReader(limited), req) //nolint:bodyclose // Close would read to the end; the connection is closed instead.
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxReasonBytes))
		return fmt.Errorf("status %d: %q", resp.StatusCode, bytes.TrimSpace(reason))
	}
	limited.N = 1 << 62
	return read(resp, c)
}

// A contactError is a failure of the connection, as opposed to a refusal or a local failure.
type contactError struct{ error }

func (e contactError) Unwrap() error { return e.error }

// A connection reads a response. A read fails if no data arrives within the timeout.
type connection struct {
	conn    net.Conn
	timeout time.Duration
	bytes   prometheus.Counter
	failed  bool // a read has failed
}

func (c *connection) Read(b []byte) (int, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(c.timeout)) // fails only if the read does
	n, err := c.conn.Read(b)
	c.bytes.Add(float64(n))
	c.failed = c.failed || err != nil && n == 0
	return n, err
}
