package ring

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// A closedBlock is a block in its stored form.
type closedBlock struct {
	info    BlockInfo
	entries entryList
}

// closed returns a copy of the block in format 1.
func (b *block) closed() closedBlock {
	c := closedBlock{info: b.info(len(b.sampled))}
	for _, g := range b.allGroups() {
		c.entries = append(c.entries, entry{chunkKey(b.seq, g.Header().Pod), g.AppendChunk(nil)})
	}
	sortEntries(c.entries)
	return c
}

// pack converts the block to format 2, if it has pods and that can hold them.
func (c *closedBlock) pack() {
	c.entries = c.entries.packed()
	if !c.entries.isPacked() {
		return
	}
	c.info.Entries = len(c.entries)
	c.info.Bytes = 0
	for _, e := range c.entries {
		c.info.Bytes += int64(len(e.value))
	}
}

// unpack converts the block to format 1. Unreadable chunks count as lost.
func (c *closedBlock) unpack() {
	if !c.info.isPacked() {
		return
	}
	c.entries, _ = c.entries.unpacked() // The number of chunks shows a failure.
	c.info.Lost = max(c.info.Lost, c.info.Groups-len(c.entries))
	c.info.Groups = len(c.entries)
	c.info.Entries = 0
	c.info.Bytes = 0
	for _, e := range c.entries {
		parsed, _ := chunk.Parse(e.value) // An invalid chunk has no body.
		c.info.Bytes += int64(parsed.BodySize())
	}
}

// buildIndex sets the index of the block, for its current format.
func (c *closedBlock) buildIndex() {
	var indexes indexer
	for _, e := range c.entries {
		indexes.add(c.info.Seq, e)
	}
	indexes.attach(&c.info)
}

// withInfo returns all keys and values that store the block.
func (c *closedBlock) withInfo() []entry {
	return append(slices.Clip(c.entries), entry{blockKey(c.info.Seq), c.info.encode()})
}
