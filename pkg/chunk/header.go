package chunk

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Format is the first byte of a chunk.
type Format uint8

// The formats; see the package comment.
const (
	Rows    Format = 1
	Columns Format = 2
)

// IsByColumn reports whether an encoded chunk has the format [Columns].
func IsByColumn(b []byte) bool { return len(b) > 0 && Format(b[0]) == Columns }

// A Header identifies the group and the block of a chunk.
type Header struct {
	// Pod is the zero PodRef in a chunk of the node itself.
	Pod model.PodRef
	// Block is the block's start, in Unix seconds, a multiple of 15 min.
	Block int64
	// Resolution is the sampling interval: whole seconds that divide 15 min.
	Resolution time.Duration
}

// slots returns the number of slots in the block.
func (h *Header) slots() int64 { return model.BlockSeconds / h.seconds() }

func (h *Header) seconds() int64 { return int64(h.Resolution / time.Second) }

// slot returns the start of the block's slot with that index, in Unix seconds.
func (h *Header) slot(index int64) int64 { return h.Block + index*h.seconds() }

func (h *Header) append(b []byte, f Format) []byte {
	b = append(b, byte(f))
	b = binary.AppendUvarint(b, uint64(h.seconds()))
	b = binary.AppendVarint(b, h.Block/model.BlockSeconds)
	for _, s := range []string{h.Pod.Namespace, h.Pod.Name, h.Pod.UID} {
		b = binary.AppendUvarint(b, uint64(len(s)))
		b = append(b, s...)
	}
	return b
}

// A Chunk is a header and the samples that follow it. It refers to the bytes
// it was parsed from.
type Chunk struct {
	Header
	format Format // 0 stands for Rows
	body   []byte
}

// Append appends the encoded chunk to dst, including any changes to its header.
func (c *Chunk) Append(dst []byte) []byte {
	return append(c.append(dst, cmp.Or(c.format, Rows)), c.body...)
}

// BodySize returns the size of the chunk without its header, in bytes.
func (c *Chunk) BodySize() int { return len(c.body) }

// Clone returns a copy that shares no memory with c.
func (c Chunk) Clone() Chunk {
	c.body = bytes.Clone(c.body)
	return c
}

// Parse reads a chunk's header. The tuples are read, and checked, by a
// [Decoder]. Errors wrap [ErrCorrupt].
func Parse(b []byte) (Chunk, error) { return ParseLike(b, model.PodRef{}) }

// ParseLike is like [Parse], but reuses the strings of like that equal the
// chunk's names. That saves allocations when many chunks belong to the same
// pod.
func ParseLike(b []byte, like model.PodRef) (Chunk, error) {
	c, n, err := Peek(b)
	if err != nil {
		return c, err
	}
	c.Pod = like
	if c.Pod.Namespace != string(n.Namespace) {
		c.Pod.Namespace = string(n.Namespace)
	}
	if c.Pod.Name != string(n.Name) {
		c.Pod.Name = string(n.Name)
	}
	if c.Pod.UID != string(n.UID) {
		c.Pod.UID = string(n.UID)
	}
	return c, nil
}

var errOther = corrupt("chunk of another pod")

// ParseOf is like [Parse] for a chunk of the given pod, but does not allocate.
// It ignores and omits the UID. It returns an error for a chunk of another pod.
func ParseOf(b []byte, namespace, pod string) (Chunk, error) {
	c, n, err := Peek(b)
	if err == nil && (string(n.Namespace) != namespace || string(n.Name) != pod) {
		err = errOther
	}
	c.Pod = model.PodRef{Namespace: namespace, Name: pod}
	return c, err
}

// Names holds the names in a chunk's header. The slices refer to the chunk's
// bytes.
type Names struct{ Namespace, Name, UID []byte }

// NamesOf returns the names in a chunk's header without allocating. Errors wrap
// [ErrCorrupt].
func NamesOf(b []byte) (Names, error) {
	_, n, err := Peek(b)
	return n, err
}

// Compare orders as [model.PodRef.Compare] does.
func (n *Names) Compare(o *Names) int {
	return cmp.Or(bytes.Compare(n.Namespace, o.Namespace), bytes.Compare(n.Name, o.Name), bytes.Compare(n.UID, o.UID))
}

// First returns the slot of a chunk's first row, in Unix seconds, without
// allocating. If there is no row, or the chunk is by column, ok is false.
func First(b []byte) (slot int64, ok bool) {
	c, _, err := Peek(b)
	if err != nil {
		return 0, false
	}
	return c.first()
}

func (c *Chunk) first() (slot int64, ok bool) {
	head, n := binary.Uvarint(c.body)
	step := head >> 1
	if c.format != Rows || n <= 0 || step == 0 || step > uint64(c.slots()) {
		return 0, false
	}
	return c.slot(int64(step) - 1), true
}

// Peek is like [Parse], but does not allocate. It returns the names in n and
// leaves c.Pod empty.
func Peek(b []byte) (c Chunk, n Names, err error) {
	if len(b) == 0 {
		return c, n, corrupt("empty")
	}
	c.format = Format(b[0])
	if c.format != Rows && c.format != Columns {
		return c, n, corrupt("format version %d, this program reads %d and %d", b[0], Rows, Columns)
	}
	// This repeats model.ValidateResolution, which would double the cost of
	// Peek.
	seconds, m := binary.Uvarint(b[1:])
	if m <= 0 || seconds == 0 || seconds > model.BlockSeconds || model.BlockSeconds%uint32(seconds) != 0 {
		return c, n, corrupt("resolution of %d s", seconds)
	}
	b = b[1+m:]
	c.Resolution = time.Duration(seconds) * time.Second
	block, m := binary.Varint(b)
	// The bound prevents an overflow in the multiplication by BlockSeconds.
	if m <= 0 || block > 1<<40 || block < -(1<<40) {
		return c, n, corrupt("block start")
	}
	b = b[m:]
	c.Block = block * model.BlockSeconds
	n.Namespace, b = readName(b)
	n.Name, b = readName(b)
	n.UID, b = readName(b)
	if b == nil {
		return c, n, corrupt("name of the pod")
	}
	c.body = b
	return c, n, nil
}

// readName reads a name of at most [model.MaxName] bytes. On failure, rest is
// nil.
func readName(b []byte) (name, rest []byte) {
	l, n := uvarint(b, 0)
	if n == 0 || l > model.MaxName || uint64(len(b)-n) < l {
		return nil, nil
	}
	return b[n : n+int(l)], b[n+int(l):]
}
