package eval

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Group is one series of the result of an aggregate.
type Group struct {
	Labels labels.Labels
	// Values has an element for each step; see [IsAbsent].
	Values []float64
}

// Absent returns the marker of a step without a value. It is the stale marker, which no arithmetic yields.
func Absent() float64 { return math.Float64frombits(value.StaleNaN) }

// IsAbsent reports whether v marks a step without a value. Any other NaN is a value.
func IsAbsent(v float64) bool { return value.IsStaleNaN(v) }

// A group is a Group to which series can be added. An average is held as sums and counts.
type group struct {
	Group
	counts []float64
}

// newGroup returns a group whose values are undefined.
func newGroup(o *Operation) *group {
	g := &group{Group: Group{Values: make([]float64, o.Steps())}}
	if o.Operator == aggregate.Avg {
		g.counts = make([]float64, o.Steps())
	}
	return g
}

func (g *group) clone() *group {
	return &group{Group{g.Labels, slices.Clone(g.Values)}, slices.Clone(g.counts)}
}

// evaluate makes g the group of one series, and reports whether it has a value. The function is applied
// to points. If the operation has both a window and a lookback, the plain selector is applied to current.
func (g *group) evaluate(o *Operation, points, current []aggregate.Point) (found bool) {
	length := o.Window
	if o.Function == "" {
		length = o.Lookback
	}
	o.Function.StepsOr(Absent(), g.Values, points, o.Start, o.Step.Milliseconds(), length.Milliseconds(), o.Horizon)
	if o.Window > 0 && o.Lookback > 0 {
		plain := make([]float64, len(g.Values))
		aggregate.Function("").StepsOr(Absent(), plain, current, o.Start, o.Step.Milliseconds(), o.Lookback.Milliseconds(), 0)
		for i, v := range plain {
			if IsAbsent(v) {
				g.Values[i] = v
			}
		}
	}
	clear(g.counts)
	for i, v := range g.Values {
		if IsAbsent(v) {
			continue
		}
		if g.Values[i] = o.Compare.Apply(v, Absent()); IsAbsent(g.Values[i]) {
			continue
		}
		found = true
		switch o.Operator {
		case aggregate.Count, aggregate.Group:
			g.Values[i] = 1
		case aggregate.Avg:
			g.counts[i] = 1
		}
	}
	return found
}

// passes reports whether the group has a value for which a comparison holds.
func (g *group) passes(c aggregate.Comparison) bool {
	for i, v := range g.Values {
		if IsAbsent(v) {
			continue
		}
		if g.counts != nil {
			v /= g.counts[i]
		}
		if c.Holds(v) {
			return true
		}
	}
	return false
}

// join adds another part of the group.
func (g *group) join(o aggregate.Operator, part *group) {
	for i, v := range part.Values {
		switch {
		case IsAbsent(v):
		case IsAbsent(g.Values[i]):
			g.Values[i] = v
		default:
			g.Values[i] = o.Combine(g.Values[i], v)
		}
	}
	for i, n := range part.counts {
		g.counts[i] += n
	}
}
