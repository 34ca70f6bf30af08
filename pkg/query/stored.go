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
// iterated once. Read holds the chunks of all pods only if they are few, and otherwise reads one pod at a time.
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
	// blocks has the first and the last block of each pod. Its keys have no UID.
	blocks map[model.PodRef]blockRange
}

type blockRange struct{ first, last int64 }

func (s Stored) scan(q model.Query) (scan, error) {
	found := scan{blocks: map[model.PodRef]blockRange{}}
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
		if !selectsPod(&q, &c.Pod) {
			continue
		}
		pod := model.PodRef{Namespace: c.Pod.Namespace, Name: c.Pod.Name}
		blocks, seen := found.blocks[pod]
		if !seen {
			blocks.first = c.Block
		}
		blocks.last = c.Block
		found.blocks[pod] = blocks

		held += len(b)
		if held > maxHeld && len(found.blocks) > 1 {
			found.chunks, found.tooLarge = nil, true
		} else {
			found.chunks = append(found.chunks, bytes.Clone(b))
		}
	}
	return found, nil
}

// groups yields the chunks of a scan, or else those of each pod in order.
func (s Stored) groups(q model.Query, found *scan) iter.Seq2[[][]byte, error] {
	return func(yield func([][]byte, error) bool) {
		if !found.tooLarge {
			yield(found.chunks, nil)
			return
		}
		for _, pod := range slices.SortedFunc(maps.Keys(found.blocks), model.PodRef.Compare) {
			blocks, one := found.blocks[pod], q
			one.Namespace, one.Pod = pod.Namespace, pod.Name
			one.From, one.To = max(q.From, blocks.first), min(q.To, blocks.last+model.BlockSeconds-1)
			of, err := s.scan(one)
			if !yield(of.chunks, err) {
				return
			}
		}
	}
}
