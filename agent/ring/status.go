package ring

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A BlockInfo describes one block. It is stored with the block, as JSON.
type BlockInfo struct {
	// Seq numbers blocks in the order of their creation.
	Seq uint64 `json:"seq"`
	// Start is the start of the block. First and Last are its first and last slot with samples. All
	// are Unix seconds.
	Start int64 `json:"start"`
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	// Resolution is the sampling interval, in seconds.
	Resolution int64 `json:"resolution"`
	// Slots is the number of slots with samples.
	Slots int `json:"slots"`
	// Groups is the number of chunks: one for the node, one per pod, and the extension chunks.
	// Extensions is the number of extension chunks.
	Groups     int `json:"groups"`
	Extensions int `json:"beside,omitempty"`
	// Entries is the number of keys of a block in format 2, and otherwise 0.
	Entries int `json:"entries,omitempty"`
	// Bytes is the size of the chunks' bodies or, in format 2, of the values.
	Bytes int64 `json:"bytes"`
	// Lost is a lower bound on the chunks lost to a damaged store.
	Lost int `json:"lost,omitempty"`
	// Gaps lists the slots without samples.
	Gaps []Gap `json:"gaps,omitempty"`

	// index is not stored, and may be nil.
	index *blockIndex
}

func (b *BlockInfo) isPacked() bool { return b.Entries > 0 }

// entries returns the number of the block's keys, without that of its description.
func (b *BlockInfo) entries() int { return cmp.Or(b.Entries, b.Groups) }

// A storedInfo is the stored form of a [BlockInfo].
//
// To agents up to ddd9cfb, it describes a packed block as one without samples that has a chunk for each key. They then
// report or restore its time, and delete it when it expires. The other fields have the true numbers.
type storedInfo struct {
	BlockInfo
	PackedSlots  int `json:"packedSlots,omitempty"`
	PackedGroups int `json:"packedGroups,omitempty"`
}

// decodeBlockInfo is the inverse of encode. It rejects values that a ring cannot have written.
func decodeBlockInfo(text []byte) (b BlockInfo, err error) {
	var stored storedInfo
	if err := json.Unmarshal(text, &stored); err != nil {
		return b, err
	}
	b = stored.BlockInfo
	if b.isPacked() {
		b.Slots = stored.PackedSlots
		b.Groups = stored.PackedGroups
	}
	if b.Entries < 0 || b.Groups < 0 || b.Slots < 0 || b.Lost < 0 || b.Bytes < 0 || b.Start%model.BlockSeconds != 0 || b.Resolution > model.BlockSeconds {
		return b, fmt.Errorf("block %d is invalid", b.Seq)
	}
	return b, model.ValidateResolution(time.Duration(b.Resolution) * time.Second)
}

// encode returns the stored form of b. Marshalling numbers and strings cannot fail.
func (b *BlockInfo) encode() []byte {
	stored := storedInfo{BlockInfo: *b}
	if b.isPacked() {
		stored.PackedSlots = b.Slots
		stored.PackedGroups = b.Groups
		stored.Slots = 0
		stored.Groups = b.Entries
	}
	text, _ := json.Marshal(stored)
	return text
}

// seconds returns the sampled time in the block.
func (b *BlockInfo) seconds() int64 { return int64(b.Slots) * b.Resolution }

// overlaps reports whether the block's samples overlap the range [from, to].
func (b *BlockInfo) overlaps(from, to int64) bool {
	return b.Slots > 0 && b.First <= to && b.Last >= from
}

// A Gap is a run of slots without samples, both ends included, in Unix seconds.
type Gap struct {
	From int64  `json:"from"`
	To   int64  `json:"to"`
	Why  string `json:"why"`
}

// A State describes where the ring stores new samples.
type State string

const (
	// OnDisk means that each slot is on disk before Append returns.
	OnDisk State = "disk"
	// ReadOnly means that the history on disk is served, but new samples stay in memory.
	ReadOnly State = "read-only"
	// InMemory means that the history on disk is unreadable, and new samples stay in memory.
	InMemory State = "memory"
)

// A Status describes the ring, for /debug/ring.
type Status struct {
	State State `json:"state"`
	// Error is the reason why State is not OnDisk. Since is the time at which that began.
	Error string    `json:"error,omitempty"`
	Since time.Time `json:"since,omitzero"`
	// Fault classifies Error.
	Fault Fault  `json:"-"`
	Dir   string `json:"dir"`
	// Oldest is the first slot with samples, and Newest the slot appended last. Both are Unix
	// seconds, or 0 if the ring is empty.
	Oldest int64 `json:"oldest"`
	Newest int64 `json:"newest"`
	// DiskBytes is the size of the store, including its log. MaxDisk is the directory's limit.
	// FreeBytes is the file system's free space at the last write, or 0 if unknown.
	DiskBytes int64 `json:"diskBytes"`
	MaxDisk   int64 `json:"maxDisk"`
	FreeBytes int64 `json:"freeBytes"`
	// Unstored is the number of slots that are only in memory. Lost is the number of chunks that
	// Blocks lost to a damaged store.
	Unstored int `json:"unstored"`
	Lost     int `json:"lost"`
	// SetAside are the stores that were set aside, oldest first.
	SetAside []SetAside `json:"setAside"`
	// Open is the block that is being filled. Waiting lists the closed blocks that are not on disk
	// yet. Blocks lists those on disk, in the order of writing.
	Open    *BlockInfo  `json:"open,omitempty"`
	Waiting []BlockInfo `json:"waiting,omitempty"`
	Blocks  []BlockInfo `json:"blocks"`
}

// Status describes the ring. It never waits for the disk.
func (r *Ring) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Status{
		State: OnDisk, Dir: r.cfg.Dir, Blocks: append([]BlockInfo{}, r.stored...), MaxDisk: r.cfg.MaxDisk,
		DiskBytes: r.disk, FreeBytes: r.free, SetAside: append([]SetAside{}, r.aside...), Lost: lostChunks(r.stored),
	}
	if err := r.state(); err != nil {
		s.State, s.Error, s.Since = ReadOnly, err.Error(), r.errSince
		s.Fault = faultOf(err)
		if r.err == nil {
			s.Since = r.busy
		}
	}
	if r.store == nil {
		s.State = InMemory
	}
	for _, b := range r.waiting {
		s.Waiting = append(s.Waiting, b.info(len(b.sampled)))
		s.Unstored += b.unstored()
	}
	if r.open != nil {
		info := r.open.info(r.open.last)
		s.Open = &info
		s.Unstored += r.open.unstored()
	}
	for _, infos := range [][]BlockInfo{s.Blocks, s.Waiting} {
		for i := range infos {
			s.span(&infos[i])
		}
	}
	if s.Open != nil {
		s.span(s.Open)
	}
	return s
}

// span updates Oldest and Newest with a block. It must be called in the order of writing.
func (s *Status) span(b *BlockInfo) {
	if b.Slots == 0 {
		return
	}
	if s.Newest == 0 || b.First < s.Oldest {
		s.Oldest = b.First
	}
	s.Newest = b.Last
}

// All returns all blocks in the order of writing. If a block continues the previous one within the
// same 15 minutes, as after a restart, neither lists the other's samples as a gap.
func (s *Status) All() []BlockInfo {
	all := slices.Concat(s.Blocks, s.Waiting)
	if s.Open != nil {
		all = append(all, *s.Open)
	}
	for i := 1; i < len(all); i++ {
		a, b := &all[i-1], &all[i]
		if a.Slots == 0 || a.Start != b.Start || a.Last >= b.First {
			continue
		}
		a.Gaps = slices.DeleteFunc(slices.Clone(a.Gaps), func(g Gap) bool { return g.From > a.Last })
		var gaps []Gap
		for _, g := range b.Gaps {
			g.From = max(g.From, a.Last+a.Resolution)
			if g.From <= g.To {
				gaps = append(gaps, g)
			}
		}
		b.Gaps = gaps
	}
	return all
}
