package columnar

import (
	"errors"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// An Out receives the output of a [Pushdown]. The bytes are valid only during
// the call.
type Out interface {
	// Chunk receives a chunk, either as stored or with fewer rows and metrics.
	Chunk(b []byte) error
	// Binned receives a downsampled chunk and its weights, which may be nil.
	Binned(values, weights []byte) error
}

// A Pushdown applies a query to a node's stored chunks. It removes unselected
// containers, metrics and slots, and downsamples if the query has a step. Its output is by row. A
// chunk that needs no change is passed on as it is.
//
// A Pushdown buffers at most the chunks of one block. It is not safe for
// concurrent use.
type Pushdown struct {
	out       Out
	selection selection
	filter    filter
	stepper   stepper
	pod       model.PodRef // of the previous chunk
	sent      bool         // whether out has received anything

	// held buffers the chunks of one block for downsampling. Several can belong
	// to pods of the same name, and then the younger pod's samples win.
	held  []chunk.Chunk
	bytes []byte // backing store of held
}

// NewPushdown returns a Pushdown for one query. The query's step may be shorter
// than the sampling interval; some steps are then empty.
func NewPushdown(q model.Query, out Out) *Pushdown {
	n := &Pushdown{out: out, selection: selectionOf(q)}
	n.filter.selection = &n.selection
	if q.Step > 0 {
		n.stepper.init(&n.selection)
	}
	return n
}

// Add processes the next stored chunk. Chunks must belong to the node or pods
// that the query selects, and arrive in block order.
//
// Add returns an error from Out, or a decoding error in this or an earlier
// chunk. After a decoding error, the caller can continue with the next chunk.
func (n *Pushdown) Add(b []byte) error {
	c, err := chunk.ParseLike(b, n.pod)
	if err != nil {
		return err
	}
	n.pod = c.Pod
	if !n.selection.Where.Pod(c.Pod.Namespace, c.Pod.Name) {
		return nil
	}
	n.selection.observe(&c)
	switch {
	case n.selection.Step > 0:
		return n.hold(b, c)
	case n.selection.all(&c) && !chunk.IsByColumn(b):
		return n.send(b, nil)
	}
	return n.send(n.filter.narrow(c))
}

// send passes b to Out unless it is empty. It returns Out's error or else err,
// the decoding error that truncated b.
func (n *Pushdown) send(b []byte, err error) error {
	if len(b) == 0 {
		return err
	}
	n.sent = true
	if failed := n.out.Chunk(b); failed != nil {
		return failed
	}
	return err
}

// hold buffers a chunk until its block is complete.
func (n *Pushdown) hold(b []byte, c chunk.Chunk) (err error) {
	if len(n.held) > 0 && n.held[0].Block != c.Block {
		err = n.release()
	}
	from := len(n.bytes)
	n.bytes = append(n.bytes, b...)
	c, _ = chunk.ParseLike(n.bytes[from:], c.Pod) // the same bytes were parsed before
	n.held = append(n.held, c)
	return err
}

// release downsamples and sends the buffered chunks, pod by pod.
func (n *Pushdown) release() error {
	slices.SortStableFunc(n.held, func(a, b chunk.Chunk) int { return byName(&a, &b) })
	var failed error
	for all := n.held; len(all) > 0; {
		i := 1
		for i < len(all) && byName(&all[i], &all[0]) == 0 {
			i++
		}
		failed = errors.Join(failed, n.steps(all[:i]))
		all = all[i:]
	}
	clear(n.held)
	n.held, n.bytes = n.held[:0], n.bytes[:0]
	return failed
}

func byName(a, b *chunk.Chunk) int {
	x, y := a.Pod, b.Pod
	x.UID, y.UID = "", ""
	return x.Compare(y)
}

// steps downsamples and sends the chunks of one pod and block. If a sum exceeds
// 64 bits, it sends the selected slots instead.
func (n *Pushdown) steps(chunks []chunk.Chunk) error {
	fits, err := n.stepper.read(chunks)
	if fits {
		sent, failed := n.stepper.write(chunks[0].Pod, n.out)
		n.sent = n.sent || sent
		return errors.Join(err, failed)
	}
	err = nil // narrow reports it again
	for _, c := range chunks {
		err = errors.Join(err, n.send(n.filter.narrow(c)))
	}
	return err
}

// End flushes the buffered chunks.
//
// If the query names a container and chunks were added but nothing was sent,
// End sends a placeholder chunk. It has one row without values if the container
// exists, but outside the time range or without the metrics. Otherwise it has
// no rows.
func (n *Pushdown) End() error {
	err := n.release()
	if b := n.selection.placeholder(); b != nil && !n.sent {
		return n.send(b, err)
	}
	return err
}
