package wire

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// The first byte of each group in a response to [LatestPath].
const (
	// PatchesGroup has a patch for each chunk of the scrape. The response then has no chunks.
	PatchesGroup byte = iota + 1
	// ReportGroup has the JSON of a copies.Report, and ReplyGroup the JSON of a targets.Reply. Both are compressed with Snappy.
	ReportGroup
	ReplyGroup
	// RemoteWriteGroup has the JSON of a delegation.Report, compressed in the same way.
	RemoteWriteGroup
)

// A Base is an earlier scrape that an aggregator still has. If the agent has the same, it returns only the bytes that differ.
type Base struct {
	Slot     int64
	Checksum uint32
	// Chunks are in the order of a response. They are not sent.
	Chunks [][]byte
}

// NewBase returns the base with the chunks of a slot.
func NewBase(slot int64, chunks [][]byte) *Base {
	b := &Base{Slot: slot, Chunks: chunks}
	for _, c := range chunks {
		b.Checksum = crc32.Update(b.Checksum, crc32.IEEETable, c)
	}
	return b
}

// BaseParam is the parameter of [LatestPath] whose value is [Base.String].
const BaseParam = "base"

// String returns the slot and the checksum.
func (b *Base) String() string {
	return strconv.FormatInt(b.Slot, 10) + "_" + strconv.FormatUint(uint64(b.Checksum), 16)
}

func parseBase(text string) (*Base, error) {
	slotText, checksumText, _ := strings.Cut(text, "_")
	slot, slotErr := strconv.ParseInt(slotText, 10, 64)
	checksum, checksumErr := strconv.ParseUint(checksumText, 16, 32)
	return &Base{Slot: slot, Checksum: uint32(checksum)}, errors.Join(slotErr, checksumErr)
}

// A patch describes a chunk by its differences from a chunk of the base. The names of a pod and the high bytes of its values
// rarely change from one slot to the next. A word is 8 bytes, and bitmaps begin with their lowest bit.
//
//	patch  = uvarint(index of the old chunk + 1, or 0 for none) uvarint(length) bitmap of the changed words, change…
//	change = byte(bitmap of the word's changed bytes) those bytes
//
// Bytes beyond the end of the old chunk count as 0.
const wordBytes = 8

// AppendPatch appends the patch that turns the base's chunk with an index into a chunk. The index is -1 for a new pod.
func (b *Base) AppendPatch(dst []byte, index int, chunk []byte) []byte {
	var old []byte
	if index >= 0 {
		old = b.Chunks[index]
	}
	dst = binary.AppendUvarint(dst, uint64(index+1))
	dst = binary.AppendUvarint(dst, uint64(len(chunk)))
	changedWords := len(dst)
	dst = append(dst, make([]byte, bitmapBytes(len(chunk)))...)
	var changedBytes int // the position of the current word's bitmap
	for i, value := range chunk {
		var was byte
		if i < len(old) {
			was = old[i]
		}
		if value == was {
			continue
		}
		word := i / wordBytes
		if at, bit := changedWords+word/8, byte(1)<<(word%8); dst[at]&bit == 0 {
			dst[at] |= bit
			changedBytes = len(dst)
			dst = append(dst, 0)
		}
		dst[changedBytes] |= 1 << (i % wordBytes)
		dst = append(dst, value)
	}
	return dst
}

// bitmapBytes returns the size of the bitmap of a chunk's words.
func bitmapBytes(length int) int { return (length + 8*wordBytes - 1) / (8 * wordBytes) }

// Apply returns the chunks of some patches, which may take limit bytes together. The chunks refer neither to the patches nor
// to the base. Errors wrap [ErrMalformed].
func (b *Base) Apply(patches []byte, limit int) ([][]byte, error) {
	// The first pass finds the size, because an aggregator keeps the buffers of thousands of nodes.
	count, size := 0, 0
	for rest := patches; len(rest) > 0; count++ {
		p, ok := b.cutPatch(&rest, limit-size)
		if !ok {
			return nil, malformed("a patch is invalid or too large")
		}
		size += p.length
	}
	chunks := make([][]byte, count)
	buffer := make([]byte, size)
	for i := range chunks {
		p, _ := b.cutPatch(&patches, limit)
		chunks[i] = slices.Clip(buffer[:p.length])
		buffer = buffer[p.length:]
		if !p.writeTo(chunks[i]) {
			return nil, malformed("a patch exceeds its chunk")
		}
	}
	return chunks, nil
}

// A patch has a change for each bit in changedWords.
type patch struct {
	old                   []byte
	length                int
	changedWords, changes []byte
}

// minChunkBytes is the size of the shortest header of a chunk.
const minChunkBytes = 6

// cutPatch removes the first patch from *rest. It returns false if that is invalid, or if its chunk exceeds limit bytes.
func (b *Base) cutPatch(rest *[]byte, limit int) (p patch, ok bool) {
	in := *rest
	number, n := binary.Uvarint(in)
	if n <= 0 || number > uint64(len(b.Chunks)) {
		return p, false
	}
	if number > 0 {
		p.old = b.Chunks[number-1]
	}
	in = in[n:]
	length, n := binary.Uvarint(in)
	if n <= 0 || length < minChunkBytes || length > uint64(limit) {
		return p, false
	}
	p.length = int(length)
	in = in[n:]
	if len(in) < bitmapBytes(p.length) {
		return p, false
	}
	p.changedWords = in[:bitmapBytes(p.length)]
	in = in[len(p.changedWords):]
	end := 0
	for _, words := range p.changedWords {
		for range bits.OnesCount8(words) {
			if end >= len(in) {
				return p, false
			}
			end += 1 + bits.OnesCount8(in[end])
		}
	}
	if end > len(in) {
		return p, false
	}
	p.changes = in[:end]
	*rest = in[end:]
	return p, true
}

// writeTo fills a chunk of zeros. It returns false if a change lies beyond the chunk.
func (p *patch) writeTo(chunk []byte) bool {
	copy(chunk, p.old)
	changes := p.changes
	for i, words := range p.changedWords {
		for ; words != 0; words &= words - 1 {
			start := (8*i + bits.TrailingZeros8(words)) * wordBytes
			changed := changes[0]
			changes = changes[1:]
			for ; changed != 0; changed &= changed - 1 {
				at := start + bits.TrailingZeros8(changed)
				if at >= len(chunk) {
					return false
				}
				chunk[at] = changes[0]
				changes = changes[1:]
			}
		}
	}
	return true
}
