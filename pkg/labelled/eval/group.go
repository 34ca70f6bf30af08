package eval

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Group is one series of the result of an aggregate, or a part of it.
type Group struct {
	Labels labels.Labels
	// Values has an element for each step; see [IsAbsent].
	Values []float64
	// Counts is set only in a part of an average, whose values are sums.
	Counts []float64
}

// Absent returns the marker of a step without a value. It is the stale marker, which no arithmetic yields.
func Absent() float64 { return math.Float64frombits(value.StaleNaN) }

// IsAbsent reports whether v marks a step without a value. Any other NaN is a value.
func IsAbsent(v float64) bool { return value.IsStaleNaN(v) }

// HasValue reports whether any step has a value.
func HasValue(values []float64) bool {
	return slices.ContainsFunc(values, func(v float64) bool { return !IsAbsent(v) })
}

// NoValues returns the values of a group that is absent at all steps.
func NoValues(steps int) []float64 { return slices.Repeat([]float64{Absent()}, steps) }

// newGroup returns a part whose values are undefined.
func newGroup(o *Operation) *Group {
	g := &Group{Values: make([]float64, o.Steps())}
	if o.Operator == aggregate.Avg {
		g.Counts = make([]float64, o.Steps())
	}
	return g
}

// clone returns a copy of the part with other labels.
func (g *Group) clone(l labels.Labels) *Group {
	return &Group{l, slices.Clone(g.Values), slices.Clone(g.Counts)}
}

// value returns the value of a step, which for an average is a quotient.
func (g *Group) value(step int) float64 {
	v := g.Values[step]
	if g.Counts == nil || IsAbsent(v) {
		return v
	}
	return v / g.Counts[step]
}

// prepare turns the values of one series into its part of a group.
func (g *Group) prepare(o aggregate.Operator) {
	switch o {
	case aggregate.Count, aggregate.Group:
		for i, v := range g.Values {
			if !IsAbsent(v) {
				g.Values[i] = 1
			}
		}
	case aggregate.Avg:
		clear(g.Counts)
		for i, v := range g.Values {
			if !IsAbsent(v) {
				g.Counts[i] = 1
			}
		}
	}
}

// passes reports whether the group has a value for which a comparison holds.
func (g *Group) passes(c aggregate.Comparison) bool {
	for step := range g.Values {
		if v := g.value(step); !IsAbsent(v) && c.Holds(v) {
			return true
		}
	}
	return false
}

// add adds another part of the group.
func (g *Group) add(o aggregate.Operator, part *Group) {
	if o == aggregate.Sum || o == aggregate.Count || o == aggregate.Avg {
		addSteps(g.Values, part.Values)
	} else {
		chooseSteps(o, g.Values, part.Values)
	}
	for i, n := range part.Counts {
		g.Counts[i] += n
	}
}

// addSteps adds the value of each step to sums.
func addSteps(sums, values []float64) {
	sums = sums[:len(values)]
	for i, v := range values {
		switch sum := sums[i] + v; {
		case !math.IsNaN(sum): // Neither is absent.
			sums[i] = sum
		case IsAbsent(v):
		case IsAbsent(sums[i]):
			sums[i] = v
		default:
			sums[i] = sum
		}
	}
}

// chooseSteps keeps the minimum or the maximum of each step in chosen. For another operator, it keeps any value.
func chooseSteps(o aggregate.Operator, chosen, values []float64) {
	chosen = chosen[:len(values)]
	isMin, isMax := o == aggregate.Min, o == aggregate.Max
	for i, v := range values {
		switch had := chosen[i]; {
		case IsAbsent(v):
		case isMin && v < had, isMax && v > had, math.IsNaN(had): // As in PromQL, a number wins over NaN.
			chosen[i] = v
		}
	}
}

// A grouping selects the labels of a series that its group has.
type grouping struct {
	names   []string // sorted
	without bool
}

// grouping returns the grouping of the operation's result.
func (o *Operation) grouping() grouping {
	if o.Operator == "" {
		return grouping{without: true}
	}
	names := slices.Clone(o.Grouping)
	if o.Without {
		names = append(names, model.NameLabel)
	}
	slices.Sort(names)
	return grouping{slices.Compact(names), o.Without}
}

// keeps reports whether groups have a label.
func (g grouping) keeps(label string) bool { return slices.Contains(g.names, label) != g.without }

// keeping returns a grouping that also keeps a label.
func (g grouping) keeping(label string) grouping {
	if g.keeps(label) {
		return g
	}
	if g.without {
		g.names = slices.DeleteFunc(slices.Clone(g.names), func(name string) bool { return name == label })
		return g
	}
	g.names = append(slices.Clone(g.names), label)
	slices.Sort(g.names)
	return g
}

// key returns bytes that identify the group of a series. It overwrites buffer.
func (g grouping) key(buffer []byte, series labels.Labels) []byte {
	if g.without {
		return series.BytesWithoutLabels(buffer, g.names...)
	}
	return series.BytesWithLabels(buffer, g.names...)
}

// labels returns the labels of the group of a series. It overwrites b.
func (g grouping) labels(b *labels.ScratchBuilder, series labels.Labels) labels.Labels {
	if g.without && len(g.names) == 0 {
		return series
	}
	b.Reset()
	series.Range(func(l labels.Label) {
		if g.keeps(l.Name) {
			b.Add(l.Name, l.Value)
		}
	})
	return b.Labels()
}
