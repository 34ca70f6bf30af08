package ring

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A BlockID identifies a block among those of a node, and how far the block had grown. Its period
// lasts from the first sample to the end of the last sampled slot.
type BlockID struct {
	Seq uint64 `json:"seq"`
	period.Period
}

// Covers reports whether id is the same block as o, with at least the same slots.
func (id BlockID) Covers(o BlockID) bool {
	return id.Seq == o.Seq && id.From == o.From && id.To >= o.To
}

func (b *BlockInfo) id() BlockID {
	return BlockID{b.Seq, period.Period{From: b.First, To: b.Last + b.Resolution}}
}

// id uses the block's first sequence number, so that renumber does not change it.
func (b *block) id() BlockID {
	id := BlockID{b.seq, period.Period{From: b.first(), To: b.slot(b.last) + int64(b.resolution/time.Second)}}
	if len(b.earlier) > 0 {
		id.Seq = b.earlier[0]
	}
	return id
}

// Blocks lists the blocks that the ring can serve in full, including the open one, in the order of
// writing. It omits blocks that have lost chunks, and those of a store that cannot be read. It
// never waits for the disk.
func (r *Ring) Blocks() []BlockID {
	r.mu.Lock()
	defer r.mu.Unlock()
	ids := make([]BlockID, 0, len(r.stored)+len(r.waiting)+1)
	for i := range r.stored {
		if b := &r.stored[i]; r.store != nil && b.Slots > 0 && b.Lost == 0 {
			ids = append(ids, b.id())
		}
	}
	for _, b := range r.inMemory() {
		ids = append(ids, b.id())
	}
	return ids
}

// Periods returns the union of the periods of [Ring.Blocks].
func (r *Ring) Periods() period.Set { return PeriodsOf(r.Blocks()) }

// PeriodsOf returns the union of the blocks' periods. It is fastest if they are sorted by time.
func PeriodsOf(blocks []BlockID) period.Set {
	var joined []period.Period
	for _, b := range blocks {
		if last := len(joined) - 1; last >= 0 && joined[last].To == b.From {
			joined[last].To = b.To
		} else {
			joined = append(joined, b.Period)
		}
	}
	return period.Of(joined...)
}

// Bytes estimates the size of a copy of the ring.
func (r *Ring) Bytes() (size int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.stored {
		size += r.stored[i].size()
	}
	for _, b := range r.inMemory() {
		info := b.info(b.last)
		size += info.size()
	}
	return size
}

// Full reports whether the ring may have deleted blocks to stay within its size limit. It deletes
// up to an eighth of them at a time, so it counts as full from three quarters on.
func (r *Ring) Full() bool { return r.Bytes() > r.cfg.budget()/4*3 }

// Budget returns the value of [Ring.Bytes] from which the ring deletes blocks early.
func (r *Ring) Budget() int64 { return r.cfg.budget() }

// MaxDisk returns the limit of the ring's size, in bytes.
func (r *Ring) MaxDisk() int64 { return r.cfg.MaxDisk }

// Reserve returns the free space that the ring needs to grow to its limit, in bytes.
func (r *Ring) Reserve() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return MinFree + max(0, r.cfg.MaxDisk-r.disk)
}

// Format returns the format in which the agent stores closed blocks.
func (r *Ring) Format() chunk.Format { return cmp.Or(r.cfg.Format, chunk.Columns) }

// Export returns a block of [Ring.Blocks] as an encoded [Table], and its ID, because the open
// block may have grown since.
func (r *Ring) Export(id BlockID) ([]byte, BlockID, error) {
	r.mu.Lock()
	for _, b := range r.inMemory() {
		if now := b.id(); now.Covers(id) {
			chunks := b.closed().entries
			r.mu.Unlock()
			return encodeTable(b.resolution, chunks), now, nil
		}
	}
	i := slices.IndexFunc(r.stored, func(b BlockInfo) bool { return b.id().Covers(id) })
	if i < 0 || r.store == nil || r.closed {
		r.mu.Unlock()
		return nil, id, fmt.Errorf("the block of %d is no longer in the ring", id.From)
	}
	info, v := r.stored[i], &view{store: r.store}
	v.store.readers.Add(1)
	r.mu.Unlock()

	if err := v.openStore(); err != nil {
		return nil, id, err
	}
	defer v.close()
	chunks, err := readAll(v.storedBlock(info.Seq))
	if err != nil {
		return nil, id, fmt.Errorf("read the block of %d: %w", info.Start, err)
	}
	if len(chunks) != info.entries() {
		return nil, id, fmt.Errorf("the block of %d has just expired", id.From)
	}
	return encodeTable(time.Duration(info.Resolution)*time.Second, chunks), info.id(), nil
}

// ErrCutOff means that a [Follower] may have missed a block. Its caller must begin anew.
var ErrCutOff = errors.New("the follower fell behind, or the ring was reopened")

// A Follower reads the open block as it grows. It is only a position in the ring, so it needs no
// queue, and Append never waits for it. It is not safe for concurrent use.
type Follower struct {
	ring          *Ring
	block         *block // nil before the first sample
	sent          extent
	begun, merges uint64 // the ring's counters, as of block
}

// Follow returns a follower that begins with the open block.
func (r *Ring) Follow() *Follower {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &Follower{ring: r, block: r.open, begun: r.begun, merges: r.merges}
}

// Next returns a record for [Tail.Add] with the samples appended since the last call, whether or
// not they are on disk, and the ID of their block. A block's first record holds all of it so far.
// If there are no new samples, the record is nil, and wake is closed when the next slot is appended
// or missed.
func (f *Follower) Next() (record []byte, id BlockID, wake <-chan struct{}, err error) {
	r := f.ring
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.merges != f.merges:
		return nil, id, nil, ErrCutOff
	case f.block != nil && f.block.last >= f.sent.slots:
	case r.begun > f.begun+1:
		return nil, id, nil, ErrCutOff
	case r.begun > f.begun && r.open != nil:
		f.block, f.sent, f.begun = r.open, extent{}, r.begun
	case r.closed:
		return nil, id, nil, errClosed
	default:
		return nil, id, r.next, nil
	}
	id = f.block.id()
	record, f.sent = f.block.recordAs(id.Seq, f.sent), f.block.extent()
	return record, id, nil, nil
}
