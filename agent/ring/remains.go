package ring

import (
	"bytes"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// remains describes the entries of one block that a [salvage] has found. It counts each once, although a table and
// a log may both have it.
type remains struct {
	seq uint64
	// slots has the slots of the chunks, and no groups. It is nil until a chunk has shown the block's time.
	slots *block
	// chunks has the names of those outside packs.
	chunks map[string]bool
	packs  map[uint16]packRemains

	entries int
	bytes   int64
}

type packRemains struct {
	// chunks and listed are from the directory, and are 0 without it.
	chunks        int
	listed, found chunk.ColumnSet
}

func newRemains(seq uint64) *remains {
	return &remains{seq: seq, chunks: map[string]bool{}, packs: map[uint16]packRemains{}}
}

// add reports whether an entry is valid and new, and adds it if so.
func (r *remains) add(e entry, d *chunk.Decoder) bool {
	add := r.addChunk
	if e.isOfPack() {
		add = r.addToPack
	}
	if !add(e, d) {
		return false
	}
	r.entries++
	r.bytes += int64(len(e.value))
	return true
}

func (r *remains) addChunk(e entry, d *chunk.Decoder) bool {
	c, err := chunk.Parse(e.value)
	valid := err == nil && !chunk.IsByColumn(e.value) && bytes.Equal(e.key, chunkKey(r.seq, c.Pod))
	if !valid || r.chunks[string(e.name())] || !r.addSlots(c, d) {
		return false
	}
	r.chunks[string(e.name())] = true
	return true
}

// addToPack relies on the checksums for a column, which cannot be decoded by itself.
func (r *remains) addToPack(e entry, d *chunk.Decoder) bool {
	number, column, ok := parsePackName(e.name())
	p := r.packs[number]
	isDirectory := column == 0
	if !ok || p.found&column != 0 || isDirectory && p.chunks > 0 {
		return false
	}
	p.found |= column
	if isDirectory {
		var reader chunk.PackReader
		listed, err := reader.Open(e.value, func(chunk.Names) bool { return true })
		if err != nil {
			return false
		}
		p.listed = listed
		for b := range reader.Chunks() {
			c, _ := chunk.Parse(b) // Its header is valid.
			if !r.addSlots(c, d) {
				return false
			}
			p.chunks++
		}
	}
	r.packs[number] = p
	return true
}

// addSlots reports whether a chunk belongs to the block and decodes completely, and adds its slots if so.
func (r *remains) addSlots(c chunk.Chunk, d *chunk.Decoder) bool {
	b := r.slots
	if b == nil {
		b = newBlock(r.seq, c.Block, c.Resolution)
	}
	if b.start != c.Block || b.resolution != c.Resolution {
		return false
	}
	var indexes []int
	for d.Reset(c); d.Next(); {
		if i, ok := b.slotIndex(d.Row().Slot); ok {
			indexes = append(indexes, i)
		}
	}
	if d.Err() != nil {
		return false
	}
	for _, i := range indexes {
		b.sampled[i] = true
	}
	r.slots = b
	return true
}

// describe returns the description of the remains, given the stored one, which may be zero. It returns false if not even
// the block's time is known.
func (r *remains) describe(info BlockInfo) (_ BlockInfo, known bool) {
	// An agent up to ddd9cfb passes on only its own view of a packed block; see [storedInfo].
	listed := info.Resolution != 0 && (info.isPacked() || len(r.packs) == 0)
	switch {
	case listed && r.entries == info.entries():
		return info, true
	case !listed && r.slots == nil:
		return info, false
	case !listed:
		lost := info.Lost
		info = r.slots.info(len(r.slots.sampled))
		info.Lost = lost
	}
	whole := len(r.chunks)
	broken := 0
	for _, p := range r.packs {
		if p.chunks > 0 && p.found == p.listed {
			whole += p.chunks
		} else {
			broken += max(1, p.chunks)
		}
	}
	info.Lost = max(info.Lost+max(0, info.Groups-whole), broken)
	info.Groups = whole
	info.Bytes = r.bytes
	info.Entries = 0
	if len(r.packs) > 0 {
		info.Entries = r.entries
	}
	return info, true
}
