package eval

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A scraped series moves with its pod if its labels stay the same, as when a monitor sets instance to the name of
// a StatefulSet's pod. Several nodes then have parts of it.

// needsWholeSeries reports whether an aggregate is wrong if two nodes each compute a part of a series. A sum of rates is
// not: a pod's counters begin anew when it moves.
func (o *Operation) needsWholeSeries() bool {
	sumsRates := o.Operator == aggregate.Sum && (o.Function == "rate" || o.Function == "increase") && o.Compare.Op == ""
	return o.Scraped && o.Kind == Aggregate && !sumsRates
}

// MaxOrigins limits the origins that a node reports for an operation, so that its report fits in a frame. A node that
// reaches the limit may have others.
const MaxOrigins = 8192

// An originSet holds the distinct origins of some series. An origin is a hash of the labels that identify a target. If
// two nodes have the same one, they may have parts of the same series.
type originSet struct {
	// hashes has at most [MaxOrigins] elements.
	hashes map[uint64]bool
	buffer []byte
}

func (s *originSet) add(series labels.Labels) {
	if len(s.hashes) == MaxOrigins {
		return
	}
	var hash uint64
	hash, s.buffer = series.HashForLabels(s.buffer, "instance", "job", model.NamespaceLabel, model.PodLabel) // They are sorted.
	if s.hashes == nil {
		s.hashes = map[uint64]bool{}
	}
	s.hashes[hash] = true
}

func (s *originSet) sorted() []uint64 { return slices.Sorted(maps.Keys(s.hashes)) }

// joinMoved joins the parts of each series in a list that is sorted by labels. It reuses the slice.
func joinMoved(all []labelled.Series) []labelled.Series {
	joined := all[:0]
	for len(all) > 0 {
		n := 1
		for n < len(all) && labels.Equal(all[n].Labels, all[0].Labels) {
			n++
		}
		whole := all[0]
		if n > 1 {
			whole.Points = joinPoints(all[:n])
		}
		joined = append(joined, whole)
		all = all[n:]
	}
	return joined
}

// joinPoints returns the points of all parts in order. It omits a stale marker while another part goes on.
func joinPoints(parts []labelled.Series) []aggregate.Point {
	type partPoint struct {
		aggregate.Point
		part int
	}
	var all []partPoint
	for i := range parts {
		for _, p := range parts[i].Points {
			all = append(all, partPoint{p, i})
		}
	}
	slices.SortStableFunc(all, func(a, b partPoint) int { return cmp.Compare(a.T, b.T) })
	var points []aggregate.Point
	// These are the times of the latest value of each part, and of any.
	latestOf, latest := make([]int64, len(parts)), int64(0)
	for _, p := range all {
		if !p.IsStale() {
			latestOf[p.part], latest = p.T, p.T
		}
		last := len(points) - 1
		switch {
		case p.IsStale() && latestOf[p.part] < latest:
		case last < 0 || p.T > points[last].T:
			points = append(points, p.Point)
		case points[last].IsStale():
			points[last] = p.Point
		}
	}
	return points
}
