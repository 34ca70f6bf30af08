package wire

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

const (
	// maxFrame limits the size of a frame, in bytes. The chunk of a pod with 500 containers
	// at 15 s has 0.5 MB, and a frame cannot exceed the budget of a node's whole response.
	maxFrame = 4 << 20
	// firstBuffer is the initial buffer size for a response of unknown length, in bytes.
	// Most responses are smaller. Each further buffer is twice as large, up to maxBuffer.
	firstBuffer, maxBuffer = 1 << 10, 256 << 10
)

var (
	// ErrTruncated means that a stream ended before its end frame.
	ErrTruncated = errors.New("the response is truncated")
	// ErrMalformed means that a stream does not consist of valid frames.
	ErrMalformed = errors.New("the response is not a stream of frames")
)

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, args...))
}

// An Item is the content of one frame between the header and the end: a chunk, binned
// values with optional weights, a pod's name, or a group. The caller owns the bytes. The
// items of one response share their buffers.
type Item struct {
	Chunk, Group    []byte
	Values, Weights []byte // see [Binned]
	Namespace, Pod  string
}

// A Reader reads one response. It allocates memory only as bytes arrive, regardless of
// the sizes that frames declare. It is not safe for concurrent use.
type Reader struct {
	r      io.Reader
	buf    []byte // bytes read so far; those before pos are consumed
	pos    int
	ended  error // the error that r returned
	Header *Header
	End    *End // set once Next returned io.EOF
	chunks uint64
}

// NewReader reads the header frame of a response. size is the declared length of the
// whole response, or -1. Errors wrap [ErrTruncated] or [ErrMalformed], or come from r.
func NewReader(r io.Reader, size int64) (*Reader, error) {
	if size <= 0 || size > maxBuffer {
		size = firstBuffer
	}
	return NewReaderIn(make([]byte, 0, size), r)
}

// NewReaderIn is like [NewReader], but reads into memory until that is full. To reuse a
// buffer, pass the result of [Reader.Memory] once the previous response's items are no
// longer needed.
func NewReaderIn(memory []byte, r io.Reader) (*Reader, error) {
	fr := &Reader{r: r, buf: memory[:0], Header: &Header{}}
	field, b, err := fr.frame()
	if err != nil {
		return nil, err
	}
	if field != fieldHeader {
		return nil, malformed("it does not begin with a header")
	}
	if err := proto.Unmarshal(b, fr.Header); err != nil {
		return nil, malformed("header: %v", err)
	}
	return fr, nil
}

// Memory returns the most recently allocated buffer.
func (r *Reader) Memory() []byte { return r.buf }

// Next returns the next item. After the last one, it sets End and returns io.EOF. Other
// errors are those of [NewReader].
func (r *Reader) Next() (Item, error) {
	field, b, err := r.frame()
	for err == nil && field == fieldProgress {
		field, b, err = r.frame()
	}
	if err != nil {
		return Item{}, err
	}
	switch field {
	case fieldChunk:
		r.chunks++
		return Item{Chunk: b}, nil
	case fieldBinned:
		r.chunks++
		return binned(b)
	case fieldPod:
		return pod(b)
	case fieldGroup:
		r.chunks++
		return Item{Group: b}, nil
	case fieldEnd:
		r.End = &End{}
		if err := end(b, r.End); err != nil {
			return Item{}, err
		}
		if r.End.GetChunks() != r.chunks {
			return Item{}, malformed("received %d chunks, but %d were sent", r.chunks, r.End.GetChunks())
		}
		return Item{}, io.EOF
	}
	return Item{}, malformed("frame of an unknown kind")
}

// end parses an End. Unlike proto.Unmarshal, it accepts texts that are not valid UTF-8.
func end(b []byte, e *End) error {
	var invalid error
	err := fields(b, func(field protowire.Number, value []byte, number uint64) {
		switch field {
		case 1:
			e.Chunks = number
		case 2:
			e.Known = number != 0
		case 3:
			e.Error = strings.ToValidUTF8(string(value), "\uFFFD")
		case 4:
			e.Unlisted = strings.ToValidUTF8(string(value), "\uFFFD")
		case 5:
			e.Silent = strings.ToValidUTF8(string(value), "\uFFFD")
		case 6:
			e.Newest = number
		case 7:
			gap := new(Gap)
			if err := proto.Unmarshal(value, gap); err != nil {
				invalid = malformed("gap: %v", err)
			}
			e.Gaps = append(e.Gaps, gap)
		}
	})
	return cmp.Or(err, invalid)
}

func binned(b []byte) (item Item, err error) {
	err = fields(b, func(field protowire.Number, value []byte, _ uint64) {
		switch field {
		case fieldValues:
			item.Values = value
		case fieldWeights:
			item.Weights = value
		}
	})
	if err == nil && item.Values == nil {
		err = malformed("steps without values")
	}
	return item, err
}

func pod(b []byte) (Item, error) {
	var p Pod
	if proto.Unmarshal(b, &p) != nil || p.GetNamespace() == "" || p.GetName() == "" {
		return Item{}, malformed("pod without a name")
	}
	return Item{Namespace: p.GetNamespace(), Pod: p.GetName()}, nil
}

// frame reads the next frame, which has one field of a known kind.
func (r *Reader) frame() (field protowire.Number, value []byte, err error) {
	size, err := r.size()
	if err != nil {
		return 0, nil, err
	}
	if err := r.need(size); err != nil {
		return 0, nil, err
	}
	frame := r.buf[r.pos : r.pos+size : r.pos+size]
	r.pos += size
	err = fields(frame, func(f protowire.Number, v []byte, _ uint64) {
		if f <= fieldProgress && v != nil {
			field, value = f, v
		}
	})
	return field, value, err
}

// fields calls visit for each length-delimited or varint field of a message. value is
// non-nil only for a length-delimited field.
func fields(b []byte, visit func(field protowire.Number, value []byte, number uint64)) error {
	for len(b) > 0 {
		field, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return malformed("%v", protowire.ParseError(n))
		}
		b = b[n:]
		switch kind {
		case protowire.BytesType:
			var value []byte
			value, n = protowire.ConsumeBytes(b)
			if n >= 0 {
				visit(field, value, 0)
			}
		case protowire.VarintType:
			var number uint64
			number, n = protowire.ConsumeVarint(b)
			if n >= 0 {
				visit(field, nil, number)
			}
		default:
			n = protowire.ConsumeFieldValue(field, kind, b)
		}
		if n < 0 {
			return malformed("%v", protowire.ParseError(n))
		}
		b = b[n:]
	}
	return nil
}

// size reads the length of the next frame.
func (r *Reader) size() (int, error) {
	for want := 1; want <= binary.MaxVarintLen64; want++ {
		if err := r.need(want); err != nil {
			return 0, err
		}
		if size, n := binary.Uvarint(r.buf[r.pos:]); n > 0 {
			if size > maxFrame {
				return 0, malformed("frame of %d bytes", size)
			}
			r.pos += n
			return int(size), nil
		}
	}
	return 0, malformed("length of a frame")
}

// need reads until n bytes are buffered after pos.
func (r *Reader) need(n int) error {
	for len(r.buf)-r.pos < n {
		if r.ended != nil {
			if errors.Is(r.ended, io.EOF) || errors.Is(r.ended, io.ErrUnexpectedEOF) {
				return ErrTruncated
			}
			return r.ended
		}
		if len(r.buf) == cap(r.buf) {
			r.grow()
		}
		var m int
		m, r.ended = r.r.Read(r.buf[len(r.buf):cap(r.buf)])
		r.buf = r.buf[:len(r.buf)+m]
	}
	return nil
}

// grow allocates a new buffer, because returned items refer to the old one. It copies the
// partly read frame and leaves room for at least as many bytes again.
func (r *Reader) grow() {
	rest := r.buf[r.pos:]
	buf := make([]byte, len(rest), len(rest)+max(len(rest), min(2*cap(r.buf), maxBuffer)))
	copy(buf, rest)
	r.buf, r.pos = buf, 0
}
