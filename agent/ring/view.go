package ring

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// A piece is a block that a query must read: a stored block, chunks from memory, or a block
// of a copy.
type piece struct {
	start      int64
	seq        uint64
	id         BlockID
	lost       int // see BlockInfo.Lost
	packed     bool
	index      *blockIndex // nil unless the block is in the store and intact
	isShared   bool        // another piece of the view has the same start
	copied     *CopiedBlock
	chunks     []entry // nil unless the block is in memory
	extensions []entry // only if the query needs them
}

// A view is a consistent snapshot of the ring for one query.
type view struct {
	query      model.Query
	keysOnly   bool            // the chunks' contents are not needed
	columns    chunk.ColumnSet // that the query needs of packs
	pieces     []piece
	store      *store           // nil if no stored block is among the pieces
	it         *pebble.Iterator // of the store
	incomplete error            // the reason why stored data is missing from the pieces
	table      tableReader
	bounds     keyBounds // of it
	packs      *packScan
	// idlePacks receives packs when the view is closed. It is nil without a ring.
	idlePacks *atomic.Pointer[packScan]
}

// entries yields the chunks of the node or pods in a piece. They have keys only if keysOnly is set. An error is yielded last.
func (v *view) entries(p piece) iter.Seq2[entry, error] {
	return v.scan(p, p.chunks, func(from entryReader, packed bool, visit func(entry) bool) error {
		if packed && v.query.Pods {
			return v.scanPacks(from, p, visit)
		}
		hasSlots := p.index != nil && p.index.slots != nil
		if hasSlots && needsOnlySlots(&v.query) {
			visit(entry{key: chunkKey(p.seq, model.PodRef{}), value: p.index.slots})
			return nil
		}
		return v.scanChunks(from, visit)
	})
}

func (v *view) scanChunks(from entryReader, visit func(entry) bool) error {
	q := &v.query
	selected := nameRange{prefix: prefix(q), keysOnly: v.keysOnly}
	if !q.Pods {
		return from.scan(selected, visit)
	}
	selected.from = []byte{1} // after the node's chunk and the extension chunks
	if q.Span == (model.PodSpan{}) {
		return from.scan(selected, visit)
	}
	selected.from = chunkKey(0, q.Span.First)[prefixSize:]
	last := chunkKey(0, q.Span.Last)[prefixSize:]
	return from.scan(selected, func(e entry) bool {
		inSpan := bytes.Compare(e.name(), last) < 0 || bytes.HasPrefix(e.name(), last)
		return inSpan && visit(e)
	})
}

func (v *view) scanPacks(from entryReader, p piece, visit func(entry) bool) error {
	v.packs.index = p.index
	v.packs.onlySums = needsOnlySums(&v.query) && p.hasUniquePods()
	if !v.keysOnly {
		return v.packs.run(from, &v.query, v.columns, func(b []byte) bool { return visit(entry{value: b}) })
	}
	return v.packs.run(from, &v.query, 0, func(b []byte) bool {
		c, _ := chunk.Parse(b) // Its header is valid.
		return visit(entry{key: chunkKey(0, c.Pod)})
	})
}

// extensions yields the extension chunks of a piece, or an error for each unreadable one.
func (v *view) extensions(p piece) iter.Seq2[chunk.Chunk, error] {
	selected := nameRange{prefix: []byte{0}, from: []byte{0, 1}} // after the node's chunk
	if v.query.Namespace != "" {
		selected.prefix = []byte("\x00" + v.query.Namespace + "\x00")
	}
	read := func(from entryReader, _ bool, visit func(entry) bool) error { return from.scan(selected, visit) }
	return func(yield func(chunk.Chunk, error) bool) {
		for e, err := range v.scan(p, p.extensions, read) {
			var c chunk.Chunk
			if err == nil {
				c, err = chunk.Parse(e.value)
			}
			if !yield(c, err) {
				return
			}
		}
	}
}

// A readFunc calls visit for some chunks of a block, until it returns false.
type readFunc func(from entryReader, packed bool, visit func(entry) bool) error

// scan yields the result of read for a piece, and then any error. inMemory has the entries if the piece is in memory.
func (v *view) scan(p piece, inMemory entryList, read readFunc) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		more := true
		visit := func(e entry) bool {
			more = yield(e, nil)
			return more
		}
		what := "block"
		var err error
		switch {
		case p.copied != nil:
			what = "copied block"
			err = v.readCopy(p, read, visit)
		case p.chunks != nil:
			err = read(inMemory, false, visit)
		default:
			err = read(v.storedBlock(p.seq), p.packed, visit)
		}
		if err != nil && more {
			yield(entry{}, fmt.Errorf("read the %s of %d: %w", what, p.start, err))
		}
	}
}

func (v *view) storedBlock(seq uint64) storedBlock {
	return storedBlock{store: v.store, it: v.it, bounds: &v.bounds, seq: seq}
}

func (v *view) readCopy(p piece, read readFunc, visit func(entry) bool) error {
	t, done, err := p.copied.Open()
	if t == nil {
		return err
	}
	err = v.table.open(t)
	if lastSlot := p.id.To - v.table.resolution; err == nil && lastSlot >= v.query.From {
		err = read(&v.table, v.table.packed, visit)
	}
	done(err)
	return err
}

// close releases the view.
func (v *view) close() {
	if v.idlePacks != nil {
		v.packs.reset()
		v.idlePacks.Store(v.packs)
	}
	if v.store != nil {
		_ = v.it.Close() // only repeats the read error
		v.store.readers.Done()
	}
}

// openView returns a consistent view: the matching blocks and an iterator over the
// stored ones. If keysOnly is set, chunks are not read. The caller must close the view.
func (r Reader) openView(q model.Query, keysOnly bool) (*view, error) {
	v := &view{query: q, keysOnly: keysOnly, columns: columnsOf(&q)}
	if r.Ring != nil {
		if err := r.Ring.selectPieces(v); err != nil {
			return nil, err
		}
		v.idlePacks = &r.Ring.idlePacks
		v.packs = v.idlePacks.Swap(nil)
	}
	if v.packs == nil {
		v.packs = new(packScan)
	}
	if r.Copy != nil {
		v.addCopied(r.Copy(q.From, q.To))
	}
	lost := 0
	for i := range v.pieces {
		lost += v.pieces[i].lost
	}
	if lost > 0 {
		v.incomplete = fmt.Errorf("a damaged store has lost %s of this time; see /debug/ring", obs.Count(lost, "chunk"))
	}
	sortPieces(v.pieces)
	markShared(v.pieces)
	return v, v.openStore()
}

// addCopied adds the blocks of a copy, except those that the ring has intact. They replace the
// ring's shorter versions, and the damaged blocks whose time they cover.
func (v *view) addCopied(blocks []CopiedBlock) {
	own := len(v.pieces)
	for i := range blocks {
		b := &blocks[i]
		if !slices.ContainsFunc(v.pieces[:own], func(p piece) bool { return p.lost == 0 && p.id.Covers(b.BlockID) }) {
			v.pieces = append(v.pieces, piece{start: model.BlockOf(b.From), seq: b.Seq, id: b.BlockID, copied: b})
		}
	}
	v.pieces = slices.DeleteFunc(v.pieces, func(p piece) bool {
		return p.copied == nil && slices.ContainsFunc(blocks, func(b CopiedBlock) bool {
			return p.lost > 0 && b.From <= p.id.From && b.To >= p.id.To || b.Covers(p.id) && b.To > p.id.To
		})
	})
}

// sortPieces sorts by time, and pieces that overlap by sequence number. The numbers alone do not
// suffice within 15 minutes, because they begin anew when an agent starts with an empty disk.
func sortPieces(pieces []piece) {
	slices.SortStableFunc(pieces, func(a, b piece) int {
		return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.seq, b.seq), cmp.Compare(a.id.From, b.id.From))
	})
	for i := range pieces {
		for j := i; j > 0 && pieces[j].precedes(&pieces[j-1]); j-- {
			pieces[j], pieces[j-1] = pieces[j-1], pieces[j]
		}
	}
}

// markShared sets isShared in sorted pieces.
func markShared(pieces []piece) {
	for i := 1; i < len(pieces); i++ {
		if pieces[i-1].start == pieces[i].start {
			pieces[i-1].isShared = true
			pieces[i].isShared = true
		}
	}
}

// hasUniquePods reports whether the piece is known to have the only chunk of each of its pods' names in these 15 minutes.
func (p *piece) hasUniquePods() bool {
	if p.index == nil {
		return false
	}
	return !p.isShared && !p.index.hasNamesakes
}

// precedes reports whether p is older than o, whatever their sequence numbers. A ring's first block
// may overlap the last block of the ring before it, because a new agent samples the current slot
// again.
func (p *piece) precedes(o *piece) bool {
	return p.id.To <= o.id.From || p.copied != nil && o.id.Seq <= 1 && p.id.From < o.id.From && p.id.To <= o.id.To
}

// openStore creates the iterator, if the view has a store. It must run without the ring's lock,
// because Pebble may wait for the disk. After an error, the view must not be closed.
func (v *view) openStore() (err error) {
	if v.store == nil {
		return nil
	}
	v.it, err = v.store.db.NewIter(&pebble.IterOptions{LowerBound: []byte{keyChunk}, UpperBound: []byte{keyChunk + 1}})
	if err != nil {
		v.store.readers.Done()
		return fmt.Errorf("read the ring: %w", err)
	}
	return nil
}

// selectPieces adds the ring's pieces to v, and copies those in memory. Unless keysOnly is set, that
// is 400 KB on a full node.
func (r *Ring) selectPieces(v *view) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return errClosed
	}
	q, keysOnly := v.query, v.keysOnly
	memory := r.inMemory()
	if r.store == nil && (len(memory) == 0 || q.From < memory[0].first()) {
		v.incomplete = fmt.Errorf("history on disk cannot be read: %w", cmp.Or(r.state(), errOpening))
	}
	if r.store != nil {
		for i := range r.stored {
			if b := &r.stored[i]; b.overlaps(q.From, q.To) {
				v.pieces = append(v.pieces, piece{start: b.Start, seq: b.Seq, id: b.id(), lost: b.Lost, packed: b.isPacked(), index: b.index})
			}
		}
		if len(v.pieces) > 0 {
			v.store = r.store
			v.store.readers.Add(1)
		}
	}
	for _, b := range memory {
		info := b.info(b.last)
		if !info.overlaps(q.From, q.To) {
			continue
		}
		p := piece{start: b.start, seq: b.seq, id: b.id(), chunks: []entry{}}
		if !q.Volumes {
			p.chunks = b.entries(b.seq, keysOnly, func(pod model.PodRef) bool { return matches(&q, pod) })
		}
		if q.Volumes || q.Metrics&model.Extended != 0 {
			p.extensions = b.extensions.entries(b.seq, keysOnly, func(ref model.PodRef) bool {
				namespace, _ := parseExtensionRef(ref)
				return q.Namespace == "" || q.Namespace == namespace
			})
		}
		v.pieces = append(v.pieces, p)
	}
	return nil
}

// entries returns copies of the chunks that satisfy match, or only their keys, sorted by key.
func (s *chunkSet) entries(seq uint64, keysOnly bool, match func(model.PodRef) bool) []entry {
	all := []entry{}
	for _, g := range s.groups {
		if !match(g.Header().Pod) {
			continue
		}
		e := entry{key: chunkKey(seq, g.Header().Pod)}
		if !keysOnly {
			e.value = g.AppendChunk(nil)
		}
		all = append(all, e)
	}
	sortEntries(all)
	return all
}

// inMemory returns the blocks in memory, oldest first. The caller holds r.mu.
func (r *Ring) inMemory() []*block {
	blocks := slices.Clone(r.waiting)
	if r.open != nil {
		blocks = append(blocks, r.open)
	}
	return blocks
}
