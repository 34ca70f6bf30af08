package query

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A Reply is the response of one node.
type Reply struct {
	Node string
	// Chunks are the encoded chunks, in the order received. If two samples have the same slot,
	// the later one takes precedence.
	Chunks [][]byte
	// Steps are the downsampled chunks, in the order received. A reply may have both kinds.
	Steps []Steps
	// Known reports, if there are no chunks or steps, whether the node has older samples that
	// match the request.
	Known bool
	// SampleGaps is set if the node lacks samples of some requested slots.
	SampleGaps SampleGaps
	// Timeline is set by [Request.Fetch].
	Timeline Timeline
}

// Collect merges the replies to a request into a result with the coverage c. A node whose
// reply does not fit the request is added to the missing nodes.
func Collect(q *Request, replies []Reply, c coverage.Coverage) *Result {
	// Sorting makes every process resolve conflicts between nodes in the same way.
	slices.SortStableFunc(replies, func(x, y Reply) int { return cmp.Compare(x.Node, y.Node) })
	a := &Result{Coverage: c, timelines: map[string]Timeline{}}
	a.recordSampleGaps(q, replies)
	capacity := 0
	for i := range replies {
		capacity += max(1, len(replies[i].Chunks)+len(replies[i].Steps))
	}
	parts := make([]encodedPart, 0, capacity)
	for i := range replies {
		r := &replies[i]
		a.Known = a.Known || r.Known
		if q.Ends {
			a.timelines[r.Node] = r.Timeline
		}
		before := len(parts)
		for _, b := range r.Chunks {
			parts = a.collect(q, parts, r.Node, b, nil)
		}
		for i := range r.Steps {
			parts = a.collect(q, parts, r.Node, r.Steps[i].Values, &r.Steps[i])
		}
		if !q.Pods && len(parts) == before {
			parts = append(parts, encodedPart{node: r.Node})
		}
	}
	order := make([]int, len(parts))
	for i := range order {
		order[i] = i
	}
	if q.Pods {
		sortByPod(order, parts)
	}
	a.Parts = parseInOrder(order, parts)
	return a
}

// An encodedPart is a [Part] whose chunk is valid, but not parsed. The parsed header of a short chunk would take
// more memory than the chunk, and no budget counts it.
type encodedPart struct {
	node  string
	chunk []byte // nil for a node without samples
	steps *Steps
}

// collect appends a chunk to parts if it is valid.
func (a *Result) collect(q *Request, parts []encodedPart, node string, b []byte, steps *Steps) []encodedPart {
	c, _, err := q.peek(b)
	if err != nil {
		a.markUnreadable(node, err)
		return parts
	}
	a.longestInterval = max(a.longestInterval, c.Resolution)
	return append(parts, encodedPart{node: node, chunk: b, steps: steps})
}

// sortByPod sorts indexes of parts by the pod's namespace and name, and then by index.
func sortByPod(order []int, parts []encodedPart) {
	names := make([]chunk.Names, len(parts))
	for i := range parts {
		names[i], _ = chunk.NamesOf(parts[i].chunk) // The chunk is valid.
	}
	slices.SortFunc(order, func(i, j int) int {
		a, b := &names[i], &names[j]
		if order := bytes.Compare(a.Namespace, b.Namespace); order != 0 {
			return order
		}
		return cmp.Or(bytes.Compare(a.Name, b.Name), i-j)
	})
}

// parseInOrder yields the parts with the given indexes. Each is valid until the next iteration.
func parseInOrder(order []int, parts []encodedPart) iter.Seq2[*Part, error] {
	return func(yield func(*Part, error) bool) {
		var p Part
		for _, i := range order {
			encoded, previous := &parts[i], p.Chunk.Pod
			p = Part{Node: encoded.node, Steps: encoded.steps}
			var err error
			if encoded.chunk != nil {
				p.Chunk, err = chunk.ParseLike(encoded.chunk, previous)
			}
			if !yield(&p, err) {
				return
			}
		}
	}
}

var errOtherKind = errors.New("chunk of a pod in a query for nodes, or of a node in a query for pods")

// Parse parses a chunk. It fails unless the chunk belongs to a pod (if ofPod is set) or to a
// node (if it is not).
func Parse(b []byte, ofPod bool) (chunk.Chunk, error) {
	c, err := chunk.Parse(b)
	if err == nil && ofPod == (c.Pod == model.PodRef{}) {
		err = errOtherKind
	}
	return c, err
}

// markUnreadable marks a node as missing if err is not nil.
func (a *Result) markUnreadable(node string, err error) {
	if err != nil {
		a.Coverage.MarkMissing(coverage.Missing{Node: node, Outcome: coverage.Truncated, Err: err.Error()})
	}
}
