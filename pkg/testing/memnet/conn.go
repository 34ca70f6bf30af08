package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferSize is the size of a stream's buffer in bytes. Writes block while it
// is full.
const bufferSize = 64 << 10

// A stream is one direction of a connection. Unlike net.Pipe it is buffered, because
// both sides of a TLS 1.3 connection may write at the same time.
type stream struct {
	mu     sync.Mutex
	moved  *sync.Cond
	data   []byte
	ended  bool // closed by the writer
	broken bool // closed by the reader
	// severed is set while writes are discarded, and neither end notices that the other is closed.
	severed bool
	// The zero time means no deadline.
	readBy, writeBy time.Time
}

func newStream() *stream {
	s := &stream{}
	s.moved = sync.NewCond(&s.mu)
	return s
}

func (s *stream) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
	s.moved.Broadcast()
}

// wake makes blocked calls check their deadlines at t.
func (s *stream) wake(t time.Time) {
	if in := time.Until(t); !t.IsZero() && in > 0 {
		time.AfterFunc(in, func() { s.change(func() {}) })
	}
}

func passed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

func (s *stream) read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.broken:
			return 0, net.ErrClosed
		case passed(s.readBy):
			return 0, os.ErrDeadlineExceeded
		case len(s.data) > 0:
			n := copy(p, s.data)
			s.data = append(s.data[:0], s.data[n:]...)
			s.moved.Broadcast()
			return n, nil
		case s.ended && !s.severed:
			return 0, io.EOF
		}
		s.moved.Wait()
	}
}

func (s *stream) write(p []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n < len(p) {
		switch {
		case s.ended:
			return n, net.ErrClosed
		case s.severed:
			return len(p), nil
		case s.broken:
			return n, syscall.EPIPE
		case passed(s.writeBy):
			return n, os.ErrDeadlineExceeded
		case len(s.data) < bufferSize:
			m := min(len(p)-n, bufferSize-len(s.data))
			s.data = append(s.data, p[n:n+m]...)
			n += m
			s.moved.Broadcast()
			continue
		}
		s.moved.Wait()
	}
	return n, nil
}

// An end is one side of a connection.
type end struct {
	in, out       *stream
	local, remote net.Addr
}

// connect returns the client's and the server's end of a new connection.
func connect(client, server net.Addr) (c, s net.Conn) {
	there, back := newStream(), newStream()
	return &end{back, there, client, server}, &end{there, back, server, client}
}

func (e *end) Read(p []byte) (int, error)  { return e.in.read(p) }
func (e *end) Write(p []byte) (int, error) { return e.out.write(p) }
func (e *end) LocalAddr() net.Addr         { return e.local }
func (e *end) RemoteAddr() net.Addr        { return e.remote }

func (e *end) Close() error {
	e.out.change(func() { e.out.ended = true })
	e.in.change(func() { e.in.broken = true })
	return nil
}

// Sever lets a connection of this package fail silently, as after a power cut: writes are
// discarded, and neither end notices that the other is closed. The returned function closes the
// connection so that both ends notice it.
func Sever(c net.Conn) (reset func()) {
	e := c.(*end) //nolint:forcetypeassert // other connections are a mistake in the test
	set := func(severed bool) {
		e.in.change(func() { e.in.severed = severed })
		e.out.change(func() { e.out.severed = severed })
	}
	set(true)
	return func() {
		_ = e.Close()
		set(false)
	}
}

func (e *end) SetDeadline(t time.Time) error {
	_ = e.SetReadDeadline(t)
	return e.SetWriteDeadline(t)
}

func (e *end) SetReadDeadline(t time.Time) error {
	e.in.change(func() { e.in.readBy = t })
	e.in.wake(t)
	return nil
}

func (e *end) SetWriteDeadline(t time.Time) error {
	e.out.change(func() { e.out.writeBy = t })
	e.out.wake(t)
	return nil
}
