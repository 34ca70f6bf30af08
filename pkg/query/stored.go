package query

import (
	"cmp"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxHeld limits the chunks that [Stored.Read] holds for several pods, in bytes.
	maxHeld = 8 << 20
	// progressEvery is the number of chunks that are decoded between two calls of [Stored.Progress].
	progressEvery = 16
)

// Stored is the history of one node, on the machine that stores it. It is not safe for concurrent use.
type Stored struct {
	Node string
	// Chunks yields the chunks that match a query, in time order. The bytes are valid until the next
	// iteration, and an error is yielded last.
	Chunks func(model.Query) iter.Seq2[[]byte, error]
	// Progress, if not nil, is called while chunks are decoded. Its error ends the reading.
	Progress func() error

	// idle has the memory of the last call of Read.
	idle *scan
}

// Read calls use with a reader of the whole series that match a request. The reader's series can be
// iterated once. If the chunks of all pods are too large to hold, Read reads them again in parts.
//
// After an error, the series that use has seen are incomplete.
func (s *Stored) Read(q Request, columns []model.Metric, use func(*Reader) error) error {
	var timeline Timeline
	var timelineErr error
	if q.Ends { // A slot that is sampled after the pods were read would end every series.
		timeline, timelineErr = timelineOf(q.Query, s.Chunks(timelineQuery(q.Query)))
	}
	w := window{Stored: s, scan: cmp.Or(s.idle, new(scan))}
	s.idle = nil // use may call Read.
	defer func() { s.idle = w.scan }()
	if err := w.fill(q); err != nil {
		return err
	}
	if w.any && timelineErr != nil {
		return timelineErr
	}
	result := &Result{Parts: w.parts(q), timelines: map[string]Timeline{s.Node: timeline}, longestInterval: w.longestInterval}
	w.reader.Reset(q, result, columns)
	err := use(&w.reader)
	return cmp.Or(err, w.failed, result.firstError())
}

// firstError returns the error of the first missing node, or nil.
func (a *Result) firstError() error {
	if len(a.Coverage.Missing) == 0 {
		return nil
	}
	return errors.New(a.Coverage.Missing[0].Err)
}

// A window is a scan that holds all blocks of a request.
type window struct {
	*Stored
	*scan
	// any is set if there was a chunk, whether it is selected or not.
	any             bool
	longestInterval time.Duration
	// extents describes the chunks of each pod if they are too large to hold. Otherwise it is nil.
	extents map[model.PodRef]extent
	failed  error
}

// An extent describes some chunks: their first and last block, and their size.
type extent struct {
	first, last int64
	bytes       int
}

func (e extent) plus(o extent) extent {
	if e.bytes == 0 {
		return o
	}
	return extent{min(e.first, o.first), max(e.last, o.last), e.bytes + o.bytes}
}

// fill holds the chunks of a request, or else measures them.
func (w *window) fill(q Request) error {
	w.begin(q)
	isSpan := q.Span != model.PodSpan{}
	for b, err := range w.Chunks(q.Query) {
		c, names, invalid := q.peek(b)
		if err != nil || invalid != nil {
			return cmp.Or(err, invalid)
		}
		w.any = true
		w.longestInterval = max(w.longestInterval, c.Resolution)
		if p := w.podOf(names); p.selected {
			w.hold(p, &c)
		}
		if w.chunks.bytes > maxHeld && len(w.held) > 1 && !isSpan {
			w.measure()
		}
	}
	if w.extents != nil && !isSpan {
		w.measure()
	}
	return nil
}

// measure replaces the chunks by their extents.
func (w *window) measure() {
	if w.extents == nil {
		w.extents = map[model.PodRef]extent{}
	}
	for _, p := range w.held {
		e := w.extents[p.PodRef]
		for c := range w.chunks.all(p.chunks) {
			e = e.plus(extent{c.Block, c.Block, c.BodySize() + heldOverhead})
		}
		w.extents[p.PodRef] = e
	}
	w.drop()
}

// parts yields the chunks of the request with which the window was filled. It sets w.failed if it stops early.
func (w *window) parts(q Request) iter.Seq2[*Part, error] {
	return func(yield func(*Part, error) bool) {
		count := 0
		withProgress := func(p *Part, err error) bool {
			if w.Progress != nil && count%progressEvery == 0 {
				w.failed = w.Progress()
			}
			count++
			return w.failed == nil && yield(p, err)
		}
		if w.extents == nil {
			w.yieldParts(w.Node, withProgress)
			return
		}
		for span, size := range spansOf(w.extents) {
			part := q
			part.Span = span
			part.From = max(q.From, size.first)
			part.To = min(q.To, size.last+model.BlockSeconds-1)
			w.failed = w.fill(part)
			if w.failed != nil || !w.yieldParts(w.Node, withProgress) {
				return
			}
		}
	}
}

// spansOf divides pods into spans whose chunks can be held together, and yields them in order.
func spansOf(extents map[model.PodRef]extent) iter.Seq2[model.PodSpan, extent] {
	return func(yield func(model.PodSpan, extent) bool) {
		pods := slices.SortedFunc(maps.Keys(extents), model.PodRef.Compare)
		for len(pods) > 0 {
			size := extents[pods[0]]
			n := 1
			for n < len(pods) && size.bytes+extents[pods[n]].bytes <= maxHeld {
				size = size.plus(extents[pods[n]])
				n++
			}
			if !yield(model.PodSpan{First: pods[0], Last: pods[n-1]}, size) {
				return
			}
			pods = pods[n:]
		}
	}
}
