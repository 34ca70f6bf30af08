package query

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// maxHeld limits the chunks that [Stored.Read] holds for several pods, in bytes.
const maxHeld = 8 << 20

// heldOverhead is the memory that it takes to list and sort a chunk, in bytes.
const heldOverhead = 150

// Stored is the history of one node, on the machine that stores it.
type Stored struct {
	Node string
	// Chunks yields the chunks that match a query, in time order. The bytes are valid until the next
	// iteration, and an error is yielded last.
	Chunks func(model.Query) iter.Seq2[[]byte, error]
	// Progress, if not nil, is called before each chunk is decoded. Its error ends the reading.
	Progress func() error
}

// Read calls use with a reader of the whole series that match a request. The reader's series can be
// iterated once. If the chunks of all pods are too large to hold, Read reads them again in parts.
//
// After an error, the series that use has seen are incomplete.
func (s Stored) Read(q Request, columns []model.Metric, use func(*Reader) error) error {
	var timeline Timeline
	var timelineErr error
	if q.Ends { // A slot that is sampled after the pods were read would end every series.
		timeline, timelineErr = timelineOf(q.Query, s.Chunks(timelineQuery(q.Query)))
	}
	found, err := s.scan(q.Query)
	if err != nil {
		return err
	}
	if found.any && timelineErr != nil {
		return timelineErr
	}

	var failed error
	result := &Result{timelines: map[string]Timeline{s.Node: timeline}, longestInterval: found.longestInterval}
	result.Parts = func(yield func(*Part, error) bool) {
		for chunks, err := range s.groups(q.Query, &found) {
			group := Collect(&q, []Reply{{Node: s.Node, Chunks: chunks}}, coverage.Coverage{})
			failed = cmp.Or(err, group.firstError())
			if failed != nil {
				return
			}
			for part := range group.Parts {
				if s.Progress != nil {
					failed = s.Progress()
				}
				if failed != nil || !yield(part, nil) {
					return
				}
			}
		}
	}
	err = use(NewReader(q, result, columns))
	return cmp.Or(err, failed, result.firstError())
}

// firstError returns the error of the first missing node, or nil.
func (a *Result) firstError() error {
	if len(a.Coverage.Missing) == 0 {
		return nil
	}
	return errors.New(a.Coverage.Missing[0].Err)
}

// A scan is the result of one pass over the chunks of a query.
type scan struct {
	any             bool
	longestInterval time.Duration
	// chunks holds all selected chunks, unless tooLarge is set.
	chunks   [][]byte
	tooLarge bool
	// pods describes the chunks of each pod. Its keys have no UID.
	pods map[model.PodRef]extent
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

func (s Stored) scan(q model.Query) (scan, error) {
	found := scan{pods: map[model.PodRef]extent{}}
	held := 0
	for b, err := range s.Chunks(q) {
		var c chunk.Chunk
		if err == nil {
			c, err = Parse(b, q.Pods)
		}
		if err != nil {
			return found, err
		}
		found.any = true
		found.longestInterval = max(found.longestInterval, c.Resolution)
		if !selectsPod(&q, &c.Pod) || !q.Span.Has(c.Pod.Namespace, c.Pod.Name) {
			continue
		}
		pod := model.PodRef{Namespace: c.Pod.Namespace, Name: c.Pod.Name}
		size := len(b) + heldOverhead
		found.pods[pod] = found.pods[pod].plus(extent{c.Block, c.Block, size})

		held += size
		if held > maxHeld && len(found.pods) > 1 && q.Span == (model.PodSpan{}) {
			found.chunks, found.tooLarge = nil, true
		} else {
			found.chunks = append(found.chunks, bytes.Clone(b))
		}
	}
	return found, nil
}

// groups yields the chunks of a scan, or else those of consecutive spans of its pods.
func (s Stored) groups(q model.Query, found *scan) iter.Seq2[[][]byte, error] {
	return func(yield func([][]byte, error) bool) {
		if !found.tooLarge {
			yield(found.chunks, nil)
			return
		}
		for span, size := range found.spans() {
			part := q
			part.Span = span
			part.From = max(q.From, size.first)
			part.To = min(q.To, size.last+model.BlockSeconds-1)
			of, err := s.scan(part)
			if !yield(of.chunks, err) {
				return
			}
		}
	}
}

// spans divides the pods into spans whose chunks can be held together, and yields them in order.
func (found *scan) spans() iter.Seq2[model.PodSpan, extent] {
	return func(yield func(model.PodSpan, extent) bool) {
		pods := slices.SortedFunc(maps.Keys(found.pods), model.PodRef.Compare)
		for len(pods) > 0 {
			size := found.pods[pods[0]]
			n := 1
			for n < len(pods) && size.bytes+found.pods[pods[n]].bytes <= maxHeld {
				size = size.plus(found.pods[pods[n]])
				n++
			}
			if !yield(model.PodSpan{First: pods[0], Last: pods[n-1]}, size) {
				return
			}
			pods = pods[n:]
		}
	}
}
