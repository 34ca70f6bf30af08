package agents

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"net/http/httputil"
	"syscall"
)

// An exchange is one request and its response. It also implements the response body.
type exchange struct {
	transport *Transport
	conn      *pooledConn
	ctx       context.Context
	body      []byte      // of the request; nil for GET
	stop      func() bool // stops watching ctx
	resp      Response
	head      io.LimitedReader
	*buffers
	started bool // a byte of the response has arrived
	last    bool // the agent closes the connection after this response
	// Either the body is chunked, or left is the number of unread bytes.
	chunked io.Reader
	left    int64
	toEnd   bool  // the body ends when the connection closes
	err     error // returned by all further reads
}

// begin sends the request and reads the response header. An error ends the exchange.
func (e *exchange) begin(to Endpoint, path, rawQuery string) (*Response, error) {
	e.stop = context.AfterFunc(e.ctx, e.conn.expire) // interrupts I/O
	e.head = io.LimitedReader{R: e.conn.Conn, N: maxHeader}
	e.buffers = e.transport.buffers.Get().(*buffers)
	e.in.Reset(&e.head)
	h, err := e.roundTrip(to, path, rawQuery)
	if err != nil {
		if e.started && e.head.N <= 0 {
			err = errHeader
		}
		e.end(false)
		return nil, err
	}
	e.head.N = math.MaxInt64
	e.last, e.left = h.last, h.length
	if h.chunked {
		e.chunked = httputil.NewChunkedReader(e.in)
	} else if h.length < 0 {
		e.toEnd, e.left = true, math.MaxInt64
	}
	e.resp = Response{Status: h.status, ContentType: h.contentType, Length: h.length, Body: e}
	return &e.resp, nil
}

func (e *exchange) roundTrip(to Endpoint, path, rawQuery string) (head, error) {
	var err error
	if e.request, err = appendRequest(e.request[:0], to, path, rawQuery, e.body); err != nil {
		return head{}, err
	}
	if _, err := e.conn.Write(e.request); err != nil {
		return head{}, err
	}
	if _, err := e.in.Peek(1); err != nil {
		return head{}, err
	}
	e.started = true
	return readHead(e.in)
}

// closedEarly reports whether the connection was closed before the response began. That
// happens after the agent's idle timeout, or if the agent has exited.
func (e *exchange) closedEarly(err error) bool {
	closed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	return closed && !e.started && e.ctx.Err() == nil
}

// Read implements [io.Reader].
func (e *exchange) Read(p []byte) (int, error) {
	if e.err != nil {
		return 0, e.err
	}
	n, whole, err := e.read(p)
	e.conn.host.progress.Add(int64(n))
	switch {
	case whole:
		e.end(true)
		e.err = io.EOF
	case err != nil:
		e.end(false)
		e.err = cmp.Or(e.ctx.Err(), err)
	}
	return n, e.err
}

// read reads the available part of the body and reports whether the body is complete.
func (e *exchange) read(p []byte) (n int, whole bool, err error) {
	if e.chunked == nil {
		if e.left == 0 {
			return 0, true, nil
		}
		n, err = e.in.Read(p[:min(int64(len(p)), e.left)])
		e.left -= int64(n)
		whole = e.left == 0 || (e.toEnd && errors.Is(err, io.EOF))
	} else {
		n, err = e.chunked.Read(p)
		if errors.Is(err, io.EOF) {
			line, failed := readLine(e.in) // after the last chunk; agents send no trailers
			whole, err = failed == nil && len(line) == 0, cmp.Or(failed, errHead)
		}
	}
	if !whole && errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return n, whole, err
}

// Close implements [io.Closer].
func (e *exchange) Close() error {
	if e.err == nil {
		e.end(e.chunked == nil && e.left == 0)
		e.err = net.ErrClosed
	}
	return nil
}

// end returns the connection to the pool. It is reused only if the response was read to
// its end and no extra bytes followed.
func (e *exchange) end(whole bool) {
	clean := whole && !e.last && e.in.Buffered() == 0
	e.in.Reset(nil)
	e.transport.buffers.Put(e.buffers)
	// If stop returns false, ctx has ended and the connection's deadline is in the past.
	e.conn.pool.release(e.conn, e.stop() && clean)
}
