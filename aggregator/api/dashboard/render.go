package dashboard

import (
	"io"
	"strconv"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// flushAt is the size at which buffered JSON is written: a few packets.
const flushAt = 32 << 10

// A renderer streams a response.
type renderer struct {
	window     *window
	request    *request
	from, to   int64 // slots, both included, in Unix seconds
	resolution int64
	// before holds the JSON that precedes each slot's value. ending is the JSON between an
	// item's points and its name.
	before []string
	ending string
	points []uint64 // scratch: the pod's or node's value of each slot, or none
	buf    []byte
}

// render writes the response. It stops at a failed write, which means that the client has
// disconnected.
func (h *Handler) render(w io.Writer, v *window, q *request, edge int64) {
	r := renderer{window: v, request: q, to: edge, resolution: h.cache.resolution()}
	r.from = edge - (h.cache.shown()-1)*r.resolution
	r.points = make([]uint64, h.cache.shown())
	r.before = make([]string, len(r.points))
	for i := range r.before {
		r.before[i] = `{"timestamp":"` + time.Unix(r.slot(i), 0).UTC().Format(time.RFC3339) + `","value":`
	}
	r.ending = `],"metricName":` + string(coverage.AppendString(nil, q.named)) + `,"uids":[`
	r.buf = append(r.buf, `{"items":`...)
	separator := byte('[')
	for _, name := range q.names {
		if !r.sum(name) {
			continue
		}
		r.buf = append(r.buf, separator)
		separator = ','
		r.item(name)
		if len(r.buf) >= flushAt {
			if _, err := w.Write(r.buf); err != nil {
				return
			}
			r.buf = r.buf[:0]
		}
	}
	if separator == '[' {
		r.buf = append(r.buf, "null}\n"...)
	} else {
		r.buf = append(r.buf, "]}\n"...)
	}
	_, _ = w.Write(r.buf)
}

// slot returns the slot of point i.
func (r *renderer) slot(i int) int64 { return r.from + int64(i)*r.resolution }

// item appends the result of the last call of sum.
func (r *renderer) item(name string) {
	b := append(r.buf, `{"dataPoints":[],"metricPoints":[`...)
	first := true
	for i, value := range r.points {
		if value == none {
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(b, r.before[i]...)
		b = strconv.AppendUint(b, value, 10)
		b = append(b, '}')
	}
	b = append(b, r.ending...)
	b = coverage.AppendString(b, name)
	r.buf = append(b, ']', '}')
}

// sum adds up a pod's containers for each slot, and reports whether there is any value. If
// two nodes have the pod, the one on which it started last wins.
func (r *renderer) sum(name string) (any bool) {
	v := r.window
	v.mu.Lock()
	defer v.mu.Unlock()
	all := v.subjects[name]
	if len(all) == 0 {
		return false
	}
	for i := range r.points {
		r.points[i] = none
		var started int64
		for _, s := range all {
			if sum, start := s.sum(r.request, r.slot(i), r.resolution); sum != none && (r.points[i] == none || start > started) {
				r.points[i], started, any = sum, start, true
			}
		}
	}
	return any
}

// sum returns the total of a slot, and the start time of its youngest container.
func (s *subject) sum(q *request, slot, resolution int64) (sum uint64, start int64) {
	sum = none
	for _, t := range s.tracks {
		value := t.at(q.metric, slot, resolution)
		if value == none {
			continue
		}
		if sum == none {
			sum = 0
		}
		sum += value
		start = max(start, t.start)
	}
	return sum, start
}
