package agents

import (
	"bufio"
	"encoding/binary"
	"net"
	"sync"
)

// recordHeader is the size of a TLS record's header, whose last two bytes are the length of the
// rest (RFC 8446, section 5.1).
const recordHeader = 5

var readAhead = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 16<<10) }}

// A recordConn lets TLS read one record at a time. Package tls keeps a buffer for each of thousands
// of connections, which grows to twice the size of a record if it can read beyond one.
type recordConn struct {
	net.Conn
	ahead *bufio.Reader // nil while it would be empty
	left  int           // bytes of the record
}

// Read implements [net.Conn].
func (c *recordConn) Read(b []byte) (int, error) {
	if c.ahead == nil {
		c.ahead = readAhead.Get().(*bufio.Reader)
		c.ahead.Reset(c.Conn)
	}
	defer c.release()
	if c.left == 0 {
		header, err := c.ahead.Peek(recordHeader)
		if err != nil {
			return 0, err
		}
		c.left = recordHeader + int(binary.BigEndian.Uint16(header[recordHeader-2:]))
	}
	n, err := c.ahead.Read(b[:min(len(b), c.left)])
	c.left -= n
	return n, err
}

func (c *recordConn) release() {
	if c.ahead.Buffered() == 0 {
		c.ahead.Reset(nil)
		readAhead.Put(c.ahead)
		c.ahead = nil
	}
}
