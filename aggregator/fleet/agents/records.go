package agents

import (
	"bytes"
	"net"
	"sync"
)

// recordHeader is the size of a TLS record's header, whose last two bytes are the length of the
// rest (RFC 8446, section 5.1).
const recordHeader = 5

var readAhead = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// A recordConn lets TLS read one record at a time. Package tls keeps a buffer for each of thousands
// of connections, which grows to twice the size of a record if it can read beyond one.
type recordConn struct {
	net.Conn
	ahead  *bytes.Buffer // bytes read beyond the last record, or nil
	header int           // header bytes of the current record read so far
	left   uint16        // unread bytes of the record, once its header is complete
}

// Read implements [net.Conn].
func (c *recordConn) Read(b []byte) (int, error) {
	if c.ahead != nil {
		n := c.advance(b[:copy(b, c.ahead.Bytes())])
		c.ahead.Next(n)
		if c.ahead.Len() == 0 {
			readAhead.Put(c.ahead)
			c.ahead = nil
		}
		return n, nil
	}
	total, err := c.Conn.Read(b)
	n := c.advance(b[:total])
	if n < total {
		c.ahead = readAhead.Get().(*bytes.Buffer)
		c.ahead.Reset()
		c.ahead.Write(b[n:total])
	}
	return n, err
}

// advance consumes the prefix of b that belongs to the current record and returns its
// length.
func (c *recordConn) advance(b []byte) (n int) {
	for ; c.header < recordHeader; c.header++ {
		if n == len(b) {
			return n
		}
		c.left = c.left<<8 | uint16(b[n])
		n++
	}
	body := min(int(c.left), len(b)-n)
	c.left -= uint16(body)
	if c.left == 0 {
		c.header = 0
	}
	return n + body
}
