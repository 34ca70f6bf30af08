package sum

import (
	"errors"
	"iter"
	"net/url"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Path is the peer API's endpoint for the sums of namespaces.
const Path = "/peer/v1/sums"

// ParseQuery parses a query for sums that [wire.Values] encoded.
func ParseQuery(v url.Values) (model.Query, error) {
	q, err := wire.ParseQuery(v)
	if err == nil && (!q.Sum || q.Metrics == 0) {
		err = errors.New("a query for sums needs the parameters sum and metrics")
	}
	return q, err
}

// heldPoints is the number of points after which a node sends its sums so far.
// It limits an agent's memory to a few megabytes.
const heldPoints = 50_000

// Node adds up a node's stored chunks by namespace. q must have Sum set. Node
// calls yield with records for [Totals.Add], each valid only during the call.
// A namespace can have several records.
//
// The results are those of [query.ReadBlocks].
func Node(q model.Query, chunks iter.Seq2[[]byte, error], yield func([]byte)) (known bool, failed error) {
	type namespace struct {
		pods  map[string]bool
		total columnar.Series
	}
	all, points, columns := map[string]*namespace{}, 0, q.Metrics.List()
	flush := func() {
		var b []byte
		for name, n := range all {
			if isForMeans(&q) {
				concentrate(&n.total, q.Step)
			}
			b = appendRecord(b[:0], name, n.pods, &n.total, len(columns))
			yield(b)
		}
		clear(all)
		points = 0
	}
	slots := q
	slots.Step = 0
	known, failed = query.ReadBlocks(slots, chunks, columns, func(pod *query.Series) {
		n := all[pod.Namespace]
		if n == nil {
			n = &namespace{pods: map[string]bool{}}
			n.total.Reset("", columns)
			all[pod.Namespace] = n
		}
		before := n.total.Len()
		n.pods[pod.Pod] = true
		n.total.Sum(pod.Series)
		points += n.total.Len() - before
		if points >= heldPoints {
			flush()
		}
	})
	flush()
	return known, failed
}

func isForMeans(q *model.Query) bool { return q.Step > 0 && q.Agg == model.Mean }

// concentrate moves the sum of each step to its first slot, and sets the other
// slots to 0. That changes neither the mean of the step, nor that of a sum with
// other series. A record needs almost no space for zeros.
func concentrate(s *columnar.Series, step int64) {
	var first [model.NumMetrics]*uint64 // of each column in the current step
	current := int64(-1)
	for i := range s.Points() {
		p := &s.Points()[i]
		if p.Slot/step != current {
			current = p.Slot / step
			clear(first[:])
		}
		for values, col := s.Values(p), 0; col < len(values); col++ {
			if first[col] != nil {
				*first[col], values[col] = *first[col]+values[col], 0
			} else if p.Has&(1<<col) != 0 {
				first[col] = &values[col]
			}
		}
	}
}
