package seriesset

import (
	"sort"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Steps are the evaluation times of an expression, in Unix milliseconds. If Every is 0, there is
// one step.
type Steps struct{ Start, End, Every int64 }

// AddComputed adds a series with the values of a query to the set.
func (s *Set) AddComputed(l labels.Labels, values []promql.FPoint, at Steps) error {
	points := RecordedPoints(values, at)
	if err := s.Reserve(int64(cap(points)) * PointBytes); err != nil {
		return err
	}
	return s.Add(Sampled(l, points))
}

// RecordedPoints returns the points that Prometheus would record for a series of a rule's result:
// its values, and a stale marker at each step where it ends.
func RecordedPoints(values []promql.FPoint, at Steps) []aggregate.Point {
	points := make([]aggregate.Point, 0, len(values)+1)
	for i, p := range values {
		points = append(points, aggregate.Point{T: p.T, V: p.F})
		if next := p.T + at.Every; at.Every > 0 && next <= at.End && (i == len(values)-1 || values[i+1].T > next) {
			points = append(points, aggregate.Point{T: next, V: eval.Absent()})
		}
	}
	return points
}

// Count returns the number of steps.
func (s Steps) Count() int { return int((s.End-s.Start)/max(1, s.Every)) + 1 }

// At returns the time of step i.
func (s Steps) At(i int) int64 { return s.Start + int64(i)*s.Every }

// Before returns the number of steps before t.
func (s Steps) Before(t int64) int {
	return sort.Search(s.Count(), func(i int) bool { return s.At(i) >= t })
}
