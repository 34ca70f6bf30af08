package columnar

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Series holds the points of a node, a pod, or a container across its
// restarts. Reset reuses the memory for the next series. A Series is not safe
// for concurrent use.
type Series struct {
	// Name is the container's name. It is empty for the node or the pod itself.
	Name    string
	metrics []model.Metric
	// values holds len(metrics) values per point.
	points   []Point
	values   []uint64
	unsorted bool
	// counts is parallel to values if the points are steps, and otherwise empty.
	counts []uint64
}

// A Point is one slot of a series. [Series.Values] returns its values.
type Point struct {
	Slot int64 // Unix seconds
	// Has is the mask of present columns: bit i is metric i of the series.
	Has uint32
	// Interval is the sampling interval with which the slot was stored, in seconds.
	// [Series.Add] does not set it.
	Interval int32
	start    int64 // of the entity, Unix seconds
	at       int   // index of its first value
}

// Start returns the start time of the point's entity in Unix seconds, or 0 if
// it is unknown.
func (p *Point) Start() int64 { return p.start }

// Reset empties the series and sets its name and columns. The caller must not
// modify metrics while the series is in use.
func (s *Series) Reset(name string, metrics []model.Metric) {
	s.Name, s.metrics = name, metrics
	s.points, s.values, s.counts, s.unsorted = s.points[:0], s.values[:0], s.counts[:0], false
}

// Metrics returns the columns, which the caller must not modify.
func (s *Series) Metrics() []model.Metric { return s.metrics }

// Len returns the number of points.
func (s *Series) Len() int { return len(s.points) }

// Points returns the points. After Finish, they are sorted by slot.
func (s *Series) Points() []Point { return s.points }

// Values returns a point's value for each metric. An absent value is 0.
func (s *Series) Values(p *Point) []uint64 { return s.values[p.at : p.at+len(s.metrics)] }

// Counts returns the number of slots that each mean of a step is computed from.
// The series must come from [Bins.Points]. Columns that are not means have 0.
func (s *Series) Counts(p *Point) []uint64 { return s.counts[p.at : p.at+len(s.metrics)] }

// Add adds a sample of an entity that started at start. It ignores a sample
// that has none of the metrics. If two samples share a slot, the younger
// entity's wins; for equal start times, the one added later wins.
func (s *Series) Add(slot, start int64, v *model.Values) {
	p := Point{Slot: slot, start: start, at: len(s.values)}
	for i, m := range s.metrics {
		x, ok := v.Get(m)
		if ok {
			p.Has |= 1 << i
		}
		s.values = append(s.values, x)
	}
	s.add(p)
}

// AddTable adds the lines of a table that has the series' columns, as Add would.
func (s *Series) AddTable(t *chunk.Table) {
	lines, values, width := t.Lines, t.Values, len(s.metrics)
	for ; len(lines) > 0 && s.Len() > 0 && lines[0].Slot <= s.points[s.Len()-1].Slot; lines, values = lines[1:], values[width:] {
		s.values = append(s.values, values[:width]...)
		s.add(Point{lines[0].Slot, lines[0].Has, t.Interval, t.Start, len(s.values) - width})
	}
	n := s.Len()
	s.points = slices.Grow(s.points, len(lines))[:n+len(lines)]
	added := s.points[n:]
	for i, l := range lines { // these all follow the last point
		p := &added[i]
		p.Slot = l.Slot
		p.Has = l.Has
		p.Interval = t.Interval
		p.start = t.Start
		p.at = len(s.values) + i*width
	}
	s.values = append(s.values, values...)
}

// add adds a point whose values are at the end of s.values.
func (s *Series) add(p Point) {
	n := len(s.points)
	switch {
	case p.Has == 0:
		s.values = s.values[:p.at]
		return
	case n == 0 || s.points[n-1].Slot < p.Slot:
	case s.points[n-1].Slot > p.Slot:
		s.unsorted = true
	case s.points[n-1].start > p.start:
		s.values = s.values[:p.at]
		return
	default: // replace in place, so that duplicates from a node cost no memory
		last := s.points[n-1].at
		copy(s.values[last:], s.values[p.at:])
		s.points, s.values, p.at = s.points[:n-1], s.values[:p.at], last
	}
	s.points = append(s.points, p)
}

// KeepNewest keeps the last point only.
func (s *Series) KeepNewest() {
	if n := len(s.points); n > 1 {
		s.points[0] = s.points[n-1]
		s.points = s.points[:1]
	}
}

// Finish sorts the points by slot and keeps one for each.
func (s *Series) Finish() {
	if !s.unsorted {
		return
	}
	slices.SortStableFunc(s.points, func(a, b Point) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.start, b.start))
	})
	kept := s.points[:0]
	for i, p := range s.points {
		if i+1 == len(s.points) || s.points[i+1].Slot != p.Slot {
			kept = append(kept, p)
		}
	}
	s.points, s.unsorted = kept, false
}
