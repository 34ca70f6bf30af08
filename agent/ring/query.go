package ring

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Reader queries the blocks of a ring, of a copy, or of both as one history.
type Reader struct {
	// Ring may be nil.
	Ring *Ring
	// Copy, if not nil, returns the copied blocks whose periods overlap the range [from, to].
	Copy func(from, to int64) []CopiedBlock
}

// A CopiedBlock is a block that is stored outside a ring.
type CopiedBlock struct {
	BlockID
	// Open opens the block. The reader calls done with the error of reading it, or nil. A nil
	// table without an error means that the block has expired.
	Open func() (t *Table, done func(error), err error)
}

// Chunks calls [Reader.Chunks] for the ring alone.
func (r *Ring) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	return Reader{Ring: r}.Chunks(ctx, q)
}

// Pods calls [Reader.Pods] for the ring alone.
func (r *Ring) Pods(ctx context.Context, q model.Query) ([]model.PodRef, error) {
	return Reader{Ring: r}.Pods(ctx, q)
}

// HasSamples calls [Reader.HasSamples] for the ring alone.
func (r *Ring) HasSamples(namespace, pod string) (bool, error) {
	return Reader{Ring: r}.HasSamples(namespace, pod)
}

// matches reports whether q selects pod. The zero PodRef is the node.
func matches(q *model.Query, pod model.PodRef) bool {
	if !q.Pods || pod == (model.PodRef{}) {
		return !q.Pods && pod == (model.PodRef{})
	}
	return (q.Namespace == "" || q.Namespace == pod.Namespace) && (q.Pod == "" || q.Pod == pod.Name)
}

// nodePrefix begins the name of the node's chunk, whose namespace and pod are empty.
const nodePrefix = "\x00\x00"

// prefix returns the prefix of the names of the chunks that q selects.
func prefix(q *model.Query) []byte {
	switch {
	case !q.Pods:
		return []byte(nodePrefix)
	case q.Namespace == "":
		return nil
	case q.Pod == "":
		return []byte(q.Namespace + "\x00")
	}
	return []byte(q.Namespace + "\x00" + q.Pod + "\x00")
}

// Chunks yields the encoded chunks that match the query. Blocks are ordered by time, and blocks that
// overlap in the order of writing. Within a block, chunks are ordered by namespace, name and
// UID. The bytes are valid until the next iteration. Metrics of [model.Extended] are included only
// if the query names them. Chunks may be by column, and then lack what the query does not select.
//
// An error is yielded last, and means that the result is incomplete. An unreadable block lacks its
// remaining chunks. If the store is unusable, only the blocks in memory are yielded. If ctx is
// done, the iteration stops early.
func (r Reader) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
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

// Pods returns the pods that have chunks matching the query, sorted by namespace, name and UID.
// After a read error, it also returns the pods that it could read.
func (r Reader) Pods(ctx context.Context, q model.Query) ([]model.PodRef, error) {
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
			names[string(e.name())] = struct{}{}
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

// HasSamples reports whether there is a sample of the pod, of any age. If pod is empty, any pod of
// the namespace counts.
func (r Reader) HasSamples(namespace, pod string) (bool, error) {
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
