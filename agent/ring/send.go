package ring

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// Send writes the ring's history to w, for an [Inheritance] of another ring of this node. It writes
// the open block and the closed blocks with sequence numbers above after, including those that are
// only in memory. newest is the newest format that the other ring reads.
//
// The stream holds the keys and values of a store, in no particular order, each preceded by its
// length. It ends with a length of 0 and the CRC-32C of all preceding bytes.
func (r *Ring) Send(ctx context.Context, w io.Writer, after uint64, newest chunk.Format) error {
	r.mu.Lock()
	if r.closed || r.store == nil {
		defer r.mu.Unlock()
		if r.closed {
			return errClosed
		}
		return fmt.Errorf("history on disk cannot be read: %w", cmp.Or(r.state(), errOpening))
	}
	st, stored, memory := r.store, r.stored, r.memoryEntries()
	st.readers.Add(1)
	r.mu.Unlock()
	defer st.readers.Done()

	s := sender{w: bufio.NewWriterSize(w, sendBuffer)}
	wanted := slices.DeleteFunc(slices.Clone(stored), func(b BlockInfo) bool { return b.Seq <= after })
	err := st.eachBlock(wanted, newest, func(b *closedBlock) error {
		for _, e := range b.withInfo() {
			s.entry(e.key, e.value)
		}
		return ctx.Err()
	})
	if err != nil {
		return fmt.Errorf("send the ring: %w", err)
	}
	for _, e := range memory {
		s.entry(e.key, e.value)
	}
	if st.node != "" {
		s.entry([]byte{keyNode}, []byte(st.node))
	}
	return s.end()
}

// memoryEntries returns the store entries for the blocks in memory: the open block and, rarely, closed
// ones. The caller holds r.mu.
func (r *Ring) memoryEntries() []entry {
	var all []entry
	for _, b := range r.waiting {
		closed := b.closed()
		all = append(all, closed.withInfo()...)
	}
	if r.open != nil {
		all = append(all, entry{recordKey(r.open.last), r.open.record(extent{})})
	}
	return all
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sendBuffer is the size of the stream's buffer, in bytes.
const sendBuffer = 32 << 10

// A sender writes entries. After an error it writes nothing more.
type sender struct {
	w   *bufio.Writer
	sum uint32
	buf []byte
}

func (s *sender) entry(key, value []byte) {
	s.buf = binary.AppendUvarint(s.buf[:0], uint64(len(key)))
	s.buf = append(s.buf, key...)
	s.buf = binary.AppendUvarint(s.buf, uint64(len(value)))
	s.write(s.buf)
	s.write(value)
}

func (s *sender) write(b []byte) {
	s.sum = crc32.Update(s.sum, castagnoli, b)
	_, _ = s.w.Write(b) // end returns the error
}

func (s *sender) end() error {
	s.write([]byte{0})
	_, _ = s.w.Write(binary.BigEndian.AppendUint32(nil, s.sum))
	return s.w.Flush()
}
