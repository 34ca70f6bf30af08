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

const (
	// pageBytes is the unit in which a scan allocates memory for chunks.
	pageBytes = 32 << 10
	// heldOverhead is the memory that it takes to list a chunk, in bytes.
	heldOverhead = 48
	// maxKnownPods limits the pods that a scan remembers after their chunks are decoded, and maxKeptChunks the room of each.
	maxKnownPods, maxKeptChunks = 1024, 32
)

// ReadBlocks decodes the chunks of one node or of its pods, which must arrive in block order. It calls
// visit for the part of each series that lies in one block. It holds one block at a time,
// because two of its chunks can have the same slots of a pod. With NoOwn, it visits only containers.
//
// ReadBlocks reports whether there was any chunk, and returns the first error. After an error,
// it still visits all readable samples.
func ReadBlocks(q model.Query, chunks iter.Seq2[[]byte, error], columns []model.Metric, visit func(*Series)) (known bool, failed error) {
	if q.NoOwn {
		q.Where = q.Where.With(model.Present(model.ContainerLabel))
	}
	var s scan
	s.begin(Request{Query: q})
	result := &Result{Parts: func(yield func(*Part, error) bool) { s.yieldParts("", yield) }}
	s.reader.Reset(s.request, result, columns)
	flush := func() {
		for series := range s.reader.Series() {
			visit(series)
		}
		failed = cmp.Or(failed, result.firstError())
		s.drop()
	}
	var block int64
	for b, err := range chunks {
		known = known || err == nil
		header, names, invalid := s.request.peek(b)
		if err != nil || invalid != nil {
			failed = cmp.Or(failed, err, invalid)
			continue
		}
		if header.Block != block {
			flush()
			block = header.Block
		}
		if p := s.podOf(names); p.selected {
			s.hold(p, b)
		}
	}
	flush()
	return known, failed
}

// A scan turns the chunks of one node, which arrive in block order, into series. It holds them encoded until its caller needs the
// series: after each block, or after all blocks of a window. It then reuses its memory.
type scan struct {
	request Request
	// pods is keyed by namespace and name. held has those with chunks.
	pods map[[2]string]*scannedPod
	held []*scannedPod
	// pages has the bytes of the chunks. The last used one is that with the index page.
	pages [][]byte
	page  int
	bytes int

	reader Reader
}

// A scannedPod is a pod and its namesakes, or the node.
type scannedPod struct {
	model.PodRef // without a UID
	selected     bool
	chunks       [][]byte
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
	return selectsPod(&s.request.Query, pod) && s.request.Span.Has(pod.Namespace, pod.Name)
}

// drop forgets the chunks.
func (s *scan) drop() {
	for _, p := range s.held {
		p.chunks = p.chunks[:0]
		if cap(p.chunks) > maxKeptChunks {
			p.chunks = nil
		}
	}
	s.held = s.held[:0]
	for i := range s.pages {
		s.pages[i] = s.pages[i][:0]
	}
	s.page = 0
	s.bytes = 0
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

// hold copies a valid chunk of a pod.
func (s *scan) hold(p *scannedPod, b []byte) {
	for s.page < len(s.pages) && len(s.pages[s.page])+len(b) > cap(s.pages[s.page]) {
		s.page++
	}
	if s.page == len(s.pages) {
		s.pages = append(s.pages, make([]byte, 0, max(pageBytes, len(b))))
	}
	page := append(s.pages[s.page], b...)
	s.pages[s.page] = page
	if len(p.chunks) == 0 {
		s.held = append(s.held, p)
	}
	p.chunks = append(p.chunks, page[len(page)-len(b):])
	s.bytes += len(b) + heldOverhead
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
		for _, b := range p.chunks {
			var err error
			part.Chunk, err = chunk.ParseOf(b, p.Namespace, p.Name)
			if !yield(&part, err) {
				return false
			}
		}
	}
	return true
}

// peek returns the header of a chunk without allocating. It fails unless the chunk fits the request.
func (q *Request) peek(b []byte) (chunk.Header, chunk.Names, error) {
	h, n, err := chunk.Peek(b)
	ofNode := len(n.Namespace)+len(n.Name)+len(n.UID) == 0
	switch {
	case err != nil:
	case q.Pods == ofNode:
		err = errOtherKind
	case h.Block > q.To || h.Block+model.BlockSeconds <= q.FirstStep():
		// The node's clock is wrong, or its agent misread the request.
		err = fmt.Errorf("samples of %v instead of the requested time range", time.Unix(h.Block, 0).UTC().Format(time.RFC3339))
	}
	return h, n, err
}
