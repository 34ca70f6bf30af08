package filestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"strings"

	"github.com/rollcall-metrics/rollcall/agent/ring"
)

// format is the version of the frames, and so of all files and streams. A frame is a header and a
// payload. The header has these fields, with big-endian numbers:
//
//	bytes  field
//	1      format
//	15     kind: lower-case letters and digits, padded with zeros
//	8      sequence number of the block
//	8, 8   period of the block, in Unix seconds
//	4      length of the payload
//	4      CRC-32C of the preceding fields and the payload
const format = 1

const (
	headerSize = 48
	maxKind    = 15
	// maxPayload limits a file or a log, in bytes. It is forty times the block of a full node.
	maxPayload = 16 << 20
)

// The kinds of frames that this version reads. Only samples and unknown kinds are blocks.
const (
	kindSamples = "samples" // a ring.Table
	kindRecord  = "record"  // a record of the open block
	kindEntries = "entries" // uint64(offset), and the frames of a log from there on; see follow.go
	kindCurrent = "current" // no payload: the source has sent all that it has
	kindState   = "state"   // a state, as JSON
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// An ID identifies a file of a copy.
type ID struct {
	Kind string `json:"kind"`
	ring.BlockID
}

func (id ID) covers(o ID) bool { return id.Covers(o.BlockID) && id.Kind == o.Kind }

// isBlock reports whether id is valid for a block. The bound on times prevents overflows.
func (id ID) isBlock() bool {
	return id.Kind != "" && len(id.Kind) <= maxKind && strings.Trim(id.Kind, "abcdefghijklmnopqrstuvwxyz0123456789") == "" &&
		id.Kind != kindRecord && id.Kind != kindEntries && id.Kind != kindCurrent && id.Kind != kindState &&
		id.From >= 0 && !id.Empty() && id.To <= math.MaxUint32
}

func (id ID) fileName() string { return fmt.Sprintf("%s-%d-%d-%d", id.Kind, id.From, id.To, id.Seq) }

// parseFileName is the inverse of fileName.
func parseFileName(name string) (id ID, ok bool) {
	kind, numbers, _ := strings.Cut(name, "-")
	id.Kind = kind
	_, err := fmt.Sscanf(numbers, "%d-%d-%d", &id.From, &id.To, &id.Seq)
	return id, err == nil && id.isBlock() && id.fileName() == name
}

// A header is the first part of a frame.
type header struct {
	ID
	size int64 // of the payload
	raw  [headerSize]byte
}

// newFrame returns a frame with a copy of the payload.
func newFrame(id ID, payload []byte) []byte {
	b := make([]byte, 1+maxKind, headerSize+len(payload))
	b[0] = format
	copy(b[1:], id.Kind)
	for _, n := range []uint64{id.Seq, uint64(id.From), uint64(id.To)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.BigEndian.AppendUint32(b, crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, payload))
	return append(b, payload...)
}

var errCutShort = fmt.Errorf("%w: a frame is cut short", ring.ErrDamaged)

// readHeader returns io.EOF if r ends before the frame.
func readHeader(r io.Reader) (h header, err error) {
	b := h.raw[:]
	if n, err := io.ReadFull(r, b); err != nil {
		if n > 0 && errors.Is(err, io.ErrUnexpectedEOF) {
			err = errCutShort
		}
		return h, err
	}
	h.Kind = string(bytes.TrimRight(b[1:1+maxKind], "\x00"))
	h.Seq = binary.BigEndian.Uint64(b[16:])
	h.From, h.To = int64(binary.BigEndian.Uint64(b[24:])), int64(binary.BigEndian.Uint64(b[32:]))
	h.size = int64(binary.BigEndian.Uint32(b[40:]))
	switch {
	case b[0] != format:
		return h, fmt.Errorf("%w: a frame has format %d, and this program reads %d", ring.ErrDamaged, b[0], format)
	case h.size > maxPayload:
		return h, fmt.Errorf("%w: a frame of %d bytes is too large", ring.ErrDamaged, h.size)
	}
	return h, nil
}

// copyFrame writes the header and the payload, which it reads from r. It then verifies the checksum.
func (h *header) copyFrame(w io.Writer, r io.Reader) error {
	sum := crc32.New(castagnoli)
	_, _ = sum.Write(h.raw[:headerSize-4]) // never fails
	if _, err := w.Write(h.raw[:]); err != nil {
		return err
	}
	_, err := io.CopyN(io.MultiWriter(w, sum), r, h.size)
	switch {
	case errors.Is(err, io.EOF):
		return errCutShort
	case err == nil && sum.Sum32() != binary.BigEndian.Uint32(h.raw[headerSize-4:]):
		return fmt.Errorf("%w: the checksum of a frame is wrong", ring.ErrDamaged)
	}
	return err
}

// readFrame returns the whole frame. Its memory grows with the bytes that arrive, not with the
// length that the header claims.
func (h *header) readFrame(r io.Reader) ([]byte, error) {
	var b bytes.Buffer
	err := h.copyFrame(&b, r)
	return b.Bytes(), err
}
