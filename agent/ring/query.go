package ring

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// matches reports whether q selects pod. The zero PodRef is the node.
func matches(q *model.Query, pod model.PodRef) bool {
	if !q.Pods || pod == (model.PodRef{}) {
		return !q.Pods && pod == (model.PodRef{})
	}
	return (q.Namespace == "" || q.Namespace == pod.Namespace) && (q.Pod == "" || q.Pod == pod.Name)
}

// prefix returns the key prefix of the chunks that q selects in block seq.
func prefix(q *model.Query, seq uint64) []byte {
	k := chunkPrefix(seq)
	if !q.Pods {
		return append(k, 0, 0)
	}
	if q.Namespace == "" {
		return k
	}
	k = append(append(k, q.Namespace...), 0)
	if q.Pod == "" {
		return k
	}
	return append(append(k, q.Pod...), 0)
}

// A piece is a block that a query must read: a stored block, or chunks copied from memory.
type piece struct {
	start      int64
	seq        uint64
	chunks     []entry // nil for a stored block
	extensions []entry // only if the query needs them
}

// Chunks yields the encoded chunks that match the query. Blocks are ordered by time, and blocks of
// the same time in the order of writing. Within a block, chunks are ordered by namespace, name and
// UID. The bytes are valid until the next iteration. Metrics of [model.Extended] are included only
// if the query names them.
//
// An error is yielded last, and means that the result is incomplete. An unreadable block lacks its
// remaining chunks. If the store is unusable, only the blocks in memory are yielded. If ctx is
// done, the iteration stops early.
func (r *Ring) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		v, err := r.openView(q, false)
		if err != nil {
			yield(nil, err)
			return
		}
		defer v.close()
		failed := v.incomplete
		entries := v.entries
		switch {
		case q.Volumes:
			entries = v.volumes
		case q.Metrics&model.Extended != 0:
			entries = newJoiner(v).entries
		}
		for _, p := range v.pieces {
			for e, err := range entries(p) {
				if ctx.Err() != nil {
					yield(nil, ctx.Err())
					return
				}
				if err != nil {
					// Continue with the readable chunks.
					failed = errors.Join(failed, err)
					continue
				}
				if !yield(e.value, nil) {
					return
				}
			}
		}
		if failed != nil {
			yield(nil, failed)
		}
	}
}

// A view is a consistent snapshot of the ring for one query.
type view struct {
	query      model.Query
	keysOnly   bool // the chunks' contents are not needed
	pieces     []piece
	store      *store           // nil if no stored block is among the pieces
	it         *pebble.Iterator // of the store
	incomplete error            // the reason why stored data is missing from the pieces
}

// An entry is a chunk and its key.
type entry struct{ key, value []byte }

// entries yields the chunks of the node or pods in a piece, as scan does.
func (v *view) entries(p piece) iter.Seq2[entry, error] {
	return v.scan(p, p.chunks, prefix(&v.query, p.seq), func(name []byte) bool {
		return !v.query.Pods || name[0] != 0 // otherwise it is the node's chunk or an extension chunk
	})
}

// extensions yields the extension chunks of a piece, or an error for each unreadable one.
func (v *view) extensions(p piece) iter.Seq2[chunk.Chunk, error] {
	want := append(chunkPrefix(p.seq), 0)
	if v.query.Namespace != "" {
		want = append(append(want, v.query.Namespace...), 0)
	}
	return func(yield func(chunk.Chunk, error) bool) {
		for e, err := range v.scan(p, p.extensions, want, func(name []byte) bool { return name[1] != 0 }) {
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

// scan yields inMemory if the piece is in memory. Otherwise it yields the stored entries whose keys
// have the prefix want and whose names satisfy match. A read error ends the sequence and marks the
// store as broken, so that the writer checks it and sets it aside if necessary.
func (v *view) scan(p piece, inMemory []entry, want []byte, match func(name []byte) bool) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		if p.chunks != nil {
			for _, c := range inMemory {
				if !yield(c, nil) {
					return
				}
			}
			return
		}
		for v.it.SeekGE(want); v.it.Valid() && bytes.HasPrefix(v.it.Key(), want); v.it.Next() {
			if v.store.closing.Load() {
				yield(entry{}, fmt.Errorf("read the block of %d: %w", p.start, cmp.Or(v.store.broken(), errClosed)))
				return
			}
			e := entry{key: v.it.Key()}
			if !match(e.key[len(chunkPrefix(0)):]) {
				continue
			}
			if !v.keysOnly {
				e.value, _ = v.it.ValueAndErr() // the iterator keeps the error
			}
			if v.it.Error() != nil || !yield(e, nil) {
				break
			}
		}
		if err := v.it.Error(); err != nil {
			err = fmt.Errorf("read the block of %d: %w", p.start, err)
			v.store.fail(err)
			yield(entry{}, err)
		}
	}
}

// close releases the view.
func (v *view) close() {
	if v.store != nil {
		_ = v.it.Close() // only repeats the read error
		v.store.readers.Done()
	}
}

// openView returns a consistent view of the ring: the matching blocks and an iterator over the
// stored ones. If keysOnly is set, chunks are not read. The caller must close the view.
func (r *Ring) openView(q model.Query, keysOnly bool) (*view, error) {
	v, err := r.selectPieces(q, keysOnly)
	if err != nil || v.store == nil {
		return v, err
	}
	// This runs without the ring's lock, because Pebble may wait for the disk.
	v.it, err = v.store.db.NewIter(&pebble.IterOptions{LowerBound: []byte{keyChunk}, UpperBound: []byte{keyChunk + 1}})
	if err != nil {
		v.store.readers.Done()
		return nil, fmt.Errorf("read the ring: %w", err)
	}
	return v, nil
}

// selectPieces selects the pieces and copies those in memory. Unless keysOnly is set, that is 400 KB on a
// full node.
func (r *Ring) selectPieces(q model.Query, keysOnly bool) (*view, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, errClosed
	}
	v := &view{query: q, keysOnly: keysOnly}
	memory := r.inMemory()
	if r.store == nil && (len(memory) == 0 || q.From < memory[0].first()) {
		v.incomplete = fmt.Errorf("history on disk cannot be read: %w", cmp.Or(r.state(), errOpening))
	}
	if r.store != nil {
		lost := 0
		for i := range r.stored {
			if b := &r.stored[i]; b.overlaps(q.From, q.To) {
				v.pieces = append(v.pieces, piece{start: b.Start, seq: b.Seq})
				lost += b.Lost
			}
		}
		if lost > 0 {
			v.incomplete = fmt.Errorf("a damaged store has lost %s of this time; see /debug/ring", obs.Count(lost, "chunk"))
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
		p := piece{start: b.start, seq: b.seq, chunks: []entry{}}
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
	slices.SortStableFunc(v.pieces, func(a, b piece) int {
		return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.seq, b.seq))
	})
	return v, nil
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
	slices.SortFunc(all, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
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

// Pods returns the pods that have chunks matching the query, sorted by namespace, name and UID.
// After a read error, it also returns the pods that it could read.
func (r *Ring) Pods(ctx context.Context, q model.Query) ([]model.PodRef, error) {
	v, err := r.openView(q, true)
	if err != nil {
		return nil, err
	}
	defer v.close()
	failed := v.incomplete
	names := map[string]struct{}{}
	for _, p := range v.pieces {
		for e, err := range v.entries(p) {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err != nil {
				failed = errors.Join(failed, err)
				break
			}
			names[string(e.key[len(chunkPrefix(0)):])] = struct{}{}
		}
	}
	pods := make([]model.PodRef, 0, len(names))
	for name := range names {
		if parts := strings.Split(name, "\x00"); len(parts) == 3 {
			pods = append(pods, model.PodRef{Namespace: parts[0], Name: parts[1], UID: parts[2]})
		}
	}
	slices.SortFunc(pods, model.PodRef.Compare)
	return pods, failed
}

// HasSamples reports whether the ring has a sample of the pod, of any age. If pod is empty, any pod of
// the namespace counts.
func (r *Ring) HasSamples(namespace, pod string) (bool, error) {
	q := model.Query{Pods: true, Namespace: namespace, Pod: pod, From: -1 << 62, To: 1 << 62}
	v, err := r.openView(q, true)
	if err != nil {
		return false, err
	}
	defer v.close()
	for _, p := range slices.Backward(v.pieces) {
		for _, err := range v.entries(p) {
			return err == nil, err
		}
	}
	return false, v.incomplete
}
