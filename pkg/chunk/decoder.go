package chunk

import (
	"encoding/binary"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Row is one sample as a [Decoder] yields it.
type Row struct {
	// Slot is the slot's start, in Unix seconds.
	Slot int64
	model.Sample
}

// A Decoder iterates over the rows of a chunk in slot order:
//
//	var d chunk.Decoder
//	d.Reset(c)
//	for d.Next() {
//		row := d.Row()
//		…
//	}
//	if d.Err() != nil { … }
//
// Reset reuses the decoder's memory for the next chunk. A Decoder does not panic
// on any input.
type Decoder struct {
	header Header
	slots  int64 // of the block
	slot   int64 // of the tuple
	state  state
	// The unread bytes begin at body[at]. Reslicing instead would write a
	// pointer for each row, which is slow during garbage collection.
	body  []byte
	at    int
	row   int // index in state.entities of the current row
	next  int // next row of the tuple, an index of state.live; len(live) = tuple is done
	err   error
	skip  uint32 // mask of the metrics to skip
	wants func(name string) bool

	tables []Table
	runs   []Run

	// The other fields are for chunks by column.
	byColumn bool
	columns  *columnReader
	cursor   rowCursor
}

// Only restricts decoding, from the next Reset on, to the given metrics and to
// the entities for which wants returns true. A nil wants selects all entities.
// Rows may still contain other metrics. Skipping values is faster than decoding
// them, but does not validate them.
func (d *Decoder) Only(metrics model.Metrics, wants func(name string) bool) {
	if metrics.Has(model.WorkingSet) {
		metrics |= 1 << model.Usage // see code
	}
	d.skip, d.wants = allMetrics&^uint32(metrics), wants
}

// Reset positions d before the first row of c.
func (d *Decoder) Reset(c Chunk) {
	d.header, d.body, d.at = c.Header, c.body, 0
	d.state.reset()
	d.next, d.err = 0, nil
	if len(c.body) > 0 { // the zero Chunk has no resolution
		d.slots = c.slots()
	}
	d.byColumn = c.format == Columns
	if d.byColumn {
		d.err = d.resetColumns(&c)
	}
}

// Next advances to the next row. It returns false at the end or after an error.
func (d *Decoder) Next() bool {
	if d.err != nil {
		return false
	}
	if d.byColumn {
		return d.nextOfColumns()
	}
	if d.next == len(d.state.live) {
		if d.at == len(d.body) {
			return false
		}
		if err := d.readTuple(); err != nil {
			d.err = err
			return false
		}
		d.next = 0
	}
	i := d.state.live[d.next]
	e := &d.state.entities[i]
	changed, at := e.readRow(d.body, d.at)
	if at == 0 {
		d.err = d.corruptRow(i)
		return false
	}
	e.update(d.slot, changed)
	d.at, d.row = at, i
	d.next++
	return true
}

func (d *Decoder) corruptRow(entity int) error {
	return corrupt("row of entity %d in slot %d of block %d", entity, d.state.index, d.header.Block)
}

// Row returns the current row. It is valid until the next call to Next or
// Reset.
func (d *Decoder) Row() *Row { return &d.state.entities[d.row].row }

// Err returns the error that stopped the iteration, if any. It wraps
// [ErrCorrupt].
func (d *Decoder) Err() error { return d.err }

// Check decodes a whole chunk. It returns the slot of the first row, or 0 if
// there is none. The result whole reports whether all rows are valid; err
// concerns only the header.
func (d *Decoder) Check(b []byte) (first int64, whole bool, err error) {
	c, _, err := Peek(b)
	if err != nil {
		return 0, false, err
	}
	first, _ = c.first()
	for d.Reset(c); d.Next(); {
	}
	return first, d.err == nil, nil
}

// readTuple reads a tuple's head, up to its first row.
func (d *Decoder) readTuple() error {
	head, at := uvarint(d.body, d.at)
	if at == 0 {
		return corrupt("head of a tuple")
	}
	d.at = at
	step := head >> 1
	if step == 0 || step > uint64(d.slots-1-d.state.index) {
		return corrupt("step of %d slots after slot %d", step, d.state.index)
	}
	d.state.index += int64(step)
	d.slot = d.header.slot(d.state.index)
	if head&1 != 0 {
		return d.readSet()
	}
	if len(d.state.live) == 0 {
		return corrupt("first tuple names no entities")
	}
	return nil
}

// define adds an entity. Consecutive chunks usually have the same names at the
// same indexes, so it reuses the previous name if it can.
func (d *Decoder) define(name []byte, start int64) {
	i := len(d.state.entities)
	if i < cap(d.state.entities) {
		d.state.entities = d.state.entities[:i+1]
	} else {
		d.state.entities = append(d.state.entities, entity{})
	}
	e := &d.state.entities[i]
	row := &e.row
	if row.Name != string(name) {
		row.Name = string(name)
	}
	row.Start, row.Values = start, model.Values{}
	e.coder, e.skip = coder{}, d.skip
	if d.wants != nil && !d.wants(row.Name) {
		e.skip = allMetrics
	}
}

func (d *Decoder) readSet() error {
	rest := d.body[d.at:]
	defs, n := binary.Uvarint(rest)
	if n <= 0 || defs > uint64(maxEntities-len(d.state.entities)) {
		return corrupt("number of new entities")
	}
	rest = rest[n:]
	for range defs {
		var name []byte
		name, rest = readName(rest)
		if rest == nil {
			return corrupt("name of an entity")
		}
		start, n := binary.Uvarint(rest)
		if n <= 0 {
			return corrupt("start of entity %q", name)
		}
		rest = rest[n:]
		d.define(name, int64(unzigzag(start))+d.header.Block)
	}
	size := (len(d.state.entities) + 7) / 8
	if len(rest) < size {
		return corrupt("set of entities")
	}
	d.state.live = d.state.live[:0]
	for i := range size * 8 {
		if rest[i/8]&(1<<(i%8)) == 0 {
			continue
		}
		if i >= len(d.state.entities) {
			return corrupt("row of an entity that was not defined")
		}
		d.state.live = append(d.state.live, i)
	}
	if len(d.state.live) == 0 {
		return corrupt("tuple without rows")
	}
	d.at = len(d.body) - len(rest) + size
	return nil
}
