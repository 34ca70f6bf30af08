package query

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxKnownPods limits the pods that a scan remembers after their chunks are decoded.
const maxKnownPods = 1024

// Blocks reads the samples of one node or of its pods, one block at a time.
type Blocks struct {
	// Query must have no step. With NoOwn, only containers are visited.
	Query   model.Query
	Columns []model.Metric
	// Selects, if not nil, further restricts the pods.
	Selects func(namespace, pod string) bool
	// OnPod, if not nil, is called at least once for each selected pod, before its samples are visited.
	OnPod func(model.PodRef)
}

// Read decodes chunks, which must arrive in block order. It calls visit for the part of each series that lies in one
// block. It holds a whole block, because two of its chunks can have the same slots of a pod.
//
// Read reports whether there was any chunk, and returns the first error. After an error, it still visits all readable samples.
func (b Blocks) Read(chunks iter.Seq2[[]byte, error], visit func(*RunSeries)) (known bool, failed error) {
	q := b.Query
	if q.NoOwn {
		q.Where = q.Where.With(model.Present(model.ContainerLabel))
	}
	s := scan{filter: b.Selects}
	s.begin(Request{Query: q})
	result := &Result{Parts: func(yield func(*Part, error) bool) { s.yieldParts("", yield) }}
	s.reader.Reset(s.request, result, b.Columns)
	flush := func() {
		for series := range s.reader.Runs() {
			visit(series)
		}
		failed = cmp.Or(failed, result.firstError())
		s.drop()
	}
	var block int64
	for encoded, err := range chunks {
		known = known || err == nil
		c, names, invalid := s.request.peek(encoded)
		if err != nil || invalid != nil {
			failed = cmp.Or(failed, err, invalid)
			continue
		}
		if c.Block != block {
			flush()
			block = c.Block
		}
		p := s.podOf(names)
		if !p.selected {
			continue
		}
		if b.OnPod != nil && p.changeUID(names.UID) {
			b.OnPod(model.PodRef{Namespace: p.Namespace, Name: p.Name, UID: p.lastUID})
		}
		s.hold(p, &c)
	}
	flush()
	return known, failed
}

// A scan turns the chunks of one node, which arrive in block order, into series. It holds them encoded until its caller needs the
// series: after each block, or after all blocks of a window. It then reuses its memory.
type scan struct {
	request Request
	filter  func(namespace, pod string) bool // may be nil
	// pods is keyed by namespace and name. held has those with chunks.
	pods   map[[2]string]*scannedPod
	held   []*scannedPod
	chunks heldChunks

	reader Reader
}

// A scannedPod is a pod and its namesakes, or the node.
type scannedPod struct {
	model.PodRef // without a UID
	selected     bool
	chunks       chunkList
	lastUID      string
	hasUID       bool
}

// changeUID records the UID of a chunk, and reports whether it is the first or differs from the previous one.
func (p *scannedPod) changeUID(uid []byte) bool {
	if p.hasUID && p.lastUID == string(uid) {
		return false
	}
	p.lastUID = string(uid)
	p.hasUID = true
	return true
}

// begin prepares the scan for a request.
func (s *scan) begin(q Request) {
	s.drop()
	s.request = q
	for _, p := range s.pods {
		p.selected = s.selects(&p.PodRef)
	}
}

func (s *scan) selects(pod *model.PodRef) bool {
	isRequested := selectsPod(&s.request.Query, pod) && s.request.Span.Has(pod.Namespace, pod.Name)
	return isRequested && (s.filter == nil || s.filter(pod.Namespace, pod.Name))
}

// drop forgets the chunks.
func (s *scan) drop() {
	for _, p := range s.held {
		p.chunks = chunkList{}
	}
	s.held = s.held[:0]
	s.chunks.reset()
	if s.pods == nil || len(s.pods) > maxKnownPods {
		s.pods = map[[2]string]*scannedPod{}
	}
}

// podOf returns the pod with some names. It is valid until the next call of drop.
func (s *scan) podOf(n chunk.Names) *scannedPod {
	p := s.pods[[2]string{string(n.Namespace), string(n.Name)}]
	if p == nil {
		p = &scannedPod{PodRef: model.PodRef{Namespace: string(n.Namespace), Name: string(n.Name)}}
		p.selected = s.selects(&p.PodRef)
		s.pods[[2]string{p.Namespace, p.Name}] = p
	}
	return p
}

// hold copies a chunk of a pod.
func (s *scan) hold(p *scannedPod, c *chunk.Chunk) {
	if p.chunks.len == 0 {
		s.held = append(s.held, p)
	}
	s.chunks.add(&p.chunks, c)
}

// yieldParts yields the chunks in the order of their pods, and reports whether yield has always returned true.
func (s *scan) yieldParts(node string, yield func(*Part, error) bool) bool {
	part := Part{Node: node}
	if !s.request.Pods && len(s.held) == 0 { // A node has a series even without samples.
		return yield(&part, nil)
	}
	slices.SortFunc(s.held, func(a, b *scannedPod) int {
		if a.Namespace != b.Namespace {
			return cmp.Compare(a.Namespace, b.Namespace)
		}
		return cmp.Compare(a.Name, b.Name)
	})
	for _, p := range s.held {
		for part.Chunk = range s.chunks.all(p.chunks) {
			part.Chunk.Pod = p.PodRef
			if !yield(&part, nil) {
				return false
			}
		}
	}
	return true
}

// peek is like [chunk.Peek]. It fails unless the chunk fits the request.
func (q *Request) peek(b []byte) (chunk.Chunk, chunk.Names, error) {
	c, n, err := chunk.Peek(b)
	ofNode := len(n.Namespace)+len(n.Name)+len(n.UID) == 0
	switch {
	case err != nil:
	case q.Pods == ofNode:
		err = errOtherKind
	case c.Block > q.To || c.Block+model.BlockSeconds <= q.FirstStep():
		// The node's clock is wrong, or its agent misread the request.
		err = fmt.Errorf("samples of %v instead of the requested time range", time.Unix(c.Block, 0).UTC().Format(time.RFC3339))
	}
	return c, n, err
}
