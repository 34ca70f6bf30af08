package ring

import "time"

const (
	// chunkOverhead is the disk space of a chunk in addition to its body, in bytes: names, key and
	// its share of a table's index.
	chunkOverhead = 200
	// entryOverhead is the same for an entry of a packed block, whose value has the names.
	entryOverhead = 64
	// overhead is the disk space of the store in addition to the blocks, in bytes: up to three
	// logs, and four tables of records, which exist twice during a compaction. TestMaxDisk checks
	// that it suffices.
	overhead = 7 << 20
)

// size estimates the block's size on disk, in bytes.
func (b *BlockInfo) size() int64 {
	if b.isPacked() {
		return b.Bytes + int64(b.Entries)*entryOverhead
	}
	return b.Bytes + int64(b.Groups)*chunkOverhead
}

// budget returns the bytes available for blocks. A compaction may rewrite all blocks before it
// deletes the old tables, so it is half of the space.
func (c *Config) budget() int64 { return (c.MaxDisk - overhead) / 2 }

// expire deletes blocks in the order of writing. It deletes blocks beyond the retention, several at
// a time, and blocks beyond the size limit. Retention counts sampled time and ignores the clock, so
// a clock jump never deletes history.
func (r *Ring) expire(st *store) error {
	r.dropAside()
	r.mu.Lock()
	n, dropped := r.expired()
	if n == 0 {
		r.mu.Unlock()
		return nil
	}
	seq := r.stored[n-1].Seq + 1
	r.mu.Unlock()
	if err := st.deleteBlocks(seq); err != nil {
		return err
	}
	r.metrics.dropped.Add(float64(dropped))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored = append([]BlockInfo{}, r.stored[n:]...)
	return nil
}

// expired returns the number of blocks to delete, and how many of them are still within the
// retention. The caller holds r.mu.
func (r *Ring) expired() (n, dropped int) {
	var have, size int64
	for i := range r.stored {
		have += r.stored[i].seconds()
		size += r.stored[i].size()
	}
	old := 0
	for old < len(r.stored) && have-r.stored[old].seconds() >= int64(r.cfg.Retention/time.Second) {
		have -= r.stored[old].seconds()
		old++
	}
	if old < deleteBlocks {
		old = 0
	}
	full := 0
	for ; full < len(r.stored) && size > r.cfg.budget(); full++ {
		size -= r.stored[full].size()
	}
	if full <= old {
		return old, 0
	}
	// Delete a few more, so that not every new block causes a deletion.
	full = max(full, min(deleteBlocks, len(r.stored)/8))
	return full, full - old
}

// dropAside removes the set-aside stores if they and the blocks together exceed the budget. They
// are deleted before any block.
func (r *Ring) dropAside() {
	r.mu.Lock()
	used := r.disk
	for _, a := range r.aside {
		used += a.Bytes
	}
	drop := len(r.aside) > 0 && used > r.cfg.budget()
	r.mu.Unlock()
	if !drop {
		return
	}
	r.dir.dropAside(0)
	aside := r.dir.aside()
	r.mu.Lock()
	r.aside = aside
	r.mu.Unlock()
}
