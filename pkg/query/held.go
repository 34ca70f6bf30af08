package query

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

const (
	// pageBytes is the unit in which memory for chunks is allocated.
	pageBytes = 32 << 10
	// heldOverhead is the most memory that a chunk takes beyond its body, in bytes: a header without names, and a heldChunk.
	heldOverhead = 48
)

// heldChunks holds encoded chunks in several lists. It omits their names, which can take a quarter of a chunk by column.
type heldChunks struct {
	// pages has the bytes of the chunks. The last used one is that with the index page.
	pages  [][]byte
	page   int
	chunks []heldChunk
	bytes  int
}

// A heldChunk is the place of a chunk in the pages. next is the index of the next chunk in its list.
type heldChunk struct{ page, from, to, next int32 }

// A chunkList is a list in a [heldChunks]. The zero value is empty.
type chunkList struct{ first, last, len int32 }

// reset drops the chunks of all lists, and keeps their memory.
func (h *heldChunks) reset() {
	for i := range h.pages {
		h.pages[i] = h.pages[i][:0]
	}
	h.page = 0
	h.chunks = h.chunks[:0]
	h.bytes = 0
}

// add appends a copy of a chunk without names to a list.
func (h *heldChunks) add(list *chunkList, c *chunk.Chunk) {
	size := c.BodySize() + heldOverhead
	for h.page < len(h.pages) && len(h.pages[h.page])+size > cap(h.pages[h.page]) {
		h.page++
	}
	if h.page == len(h.pages) {
		h.pages = append(h.pages, make([]byte, 0, max(pageBytes, size)))
	}
	from := len(h.pages[h.page])
	h.pages[h.page] = c.Append(h.pages[h.page])
	h.bytes += size

	index := int32(len(h.chunks))
	h.chunks = append(h.chunks, heldChunk{page: int32(h.page), from: int32(from), to: int32(len(h.pages[h.page]))})
	if list.len == 0 {
		list.first = index
	} else {
		h.chunks[list.last].next = index
	}
	list.last = index
	list.len++
}

// all yields the chunks of a list, in the order in which they were added.
func (h *heldChunks) all(list chunkList) iter.Seq[chunk.Chunk] {
	return func(yield func(chunk.Chunk) bool) {
		index := list.first
		for range list.len {
			held := h.chunks[index]
			c, _, _ := chunk.Peek(h.pages[held.page][held.from:held.to]) // add has encoded it.
			if !yield(c) {
				return
			}
			index = held.next
		}
	}
}
