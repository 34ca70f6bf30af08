package ring

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Tail describes an open block whose records, those of a [Follower], are stored elsewhere. It
// holds no samples and decodes none. The zero Tail expects the first record of a block.
type Tail struct {
	// ID is the block's ID as of the last record.
	ID BlockID
	// Began is set if the last record was the first of its block.
	Began bool
	// Namespaces lists the namespaces of the groups that the last record added.
	Namespaces []string

	resolution         time.Duration
	last               int // index of the last sampled slot
	groups, extensions int
}

// Add returns the tail after another record, which must begin a block or continue this one.
// Errors wrap [ErrDamaged].
func (t Tail) Add(record []byte) (Tail, error) {
	return t.add(record, &rawGroups{}, &rawGroups{})
}

func (t Tail) add(record []byte, groups, extensions *rawGroups) (Tail, error) {
	h, err := parseRecord(record)
	switch {
	case err != nil:
		return t, fmt.Errorf("%w: %w", ErrDamaged, err)
	case h.prev < 0:
		t = Tail{ID: BlockID{Seq: h.seq}, resolution: h.resolution}
	case h.prev != t.last || h.seq != t.ID.Seq || h.resolution != t.resolution || h.start != model.BlockOf(t.ID.From):
		return t, fmt.Errorf("%w: a record does not continue the open block", ErrDamaged)
	}
	header := chunk.Header{Block: h.start, Resolution: h.resolution}
	groups.header, groups.n, groups.namespaces = header, t.groups, nil
	extensions.header, extensions.n, extensions.namespaces = header, t.extensions, nil
	slots, err := h.read(groups, extensions)
	if err == nil && len(slots) == 0 {
		err = errors.New("a record has no slot")
	}
	if err != nil {
		return t, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	step := int64(h.resolution / time.Second)
	t.Began = h.prev < 0
	if t.Began {
		t.ID.From = h.start + int64(slots[0])*step
	}
	t.last, t.groups, t.extensions = slots[len(slots)-1], groups.n, extensions.n
	t.ID.To = h.start + int64(t.last+1)*step
	t.Namespaces = slices.Concat(groups.namespaces, extensions.namespaces)
	return t, nil
}

// TableOf returns the encoded [Table] of the block that has these records. It has format 1.
// Errors wrap [ErrDamaged].
func TableOf(records [][]byte) ([]byte, error) {
	var t Tail
	groups, extensions := &rawGroups{keep: true}, &rawGroups{keep: true}
	for i, record := range records {
		var err error
		if t, err = t.add(record, groups, extensions); err != nil {
			return nil, err
		}
		if t.Began && i > 0 {
			return nil, fmt.Errorf("%w: records of two blocks", ErrDamaged)
		}
	}
	return encodeTable(t.resolution, append(groups.chunks, extensions.chunks...)), nil
}

// A rawGroups is a groupList that does not decode tuples. It only counts the groups, unless keep is
// set.
type rawGroups struct {
	keep       bool
	header     chunk.Header
	n          int
	chunks     []entry
	namespaces []string
}

func (g *rawGroups) count() int { return g.n }

func (g *rawGroups) add(pod model.PodRef) error {
	g.n++
	if g.n > maxGroups/2 { // a table holds two such lists
		return errors.New("too many groups")
	}
	g.namespaces = appendNamespace(g.namespaces, pod)
	if g.keep {
		empty := chunk.Chunk{Header: g.header}
		empty.Pod = pod
		g.chunks = append(g.chunks, entry{chunkKey(0, pod), empty.Append(nil)})
	}
	return nil
}

func (g *rawGroups) extend(group int, tuples []byte) error {
	if g.keep {
		g.chunks[group].value = append(g.chunks[group].value, tuples...)
	}
	return nil
}
