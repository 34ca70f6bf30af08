package aggregate

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Key identifies a group. Labels that the request does not group by are empty.
type Key struct{ Node, Namespace, Pod, Container, Workload, WorkloadType string }

// Compare orders keys by their fields in turn.
func (k Key) Compare(o Key) int {
	return cmp.Or(
		strings.Compare(k.Node, o.Node), strings.Compare(k.Namespace, o.Namespace), strings.Compare(k.Pod, o.Pod),
		strings.Compare(k.Container, o.Container), strings.Compare(k.Workload, o.Workload), strings.Compare(k.WorkloadType, o.WorkloadType),
	)
}

// append encodes the labels of a group on one node.
func (k Key) append(b []byte, by Labels) []byte {
	for _, label := range []string{k.Namespace, k.Pod, k.Container} {
		b = protowire.AppendString(b, label)
	}
	if by.joined() {
		b = protowire.AppendString(protowire.AppendString(b, k.Workload), k.WorkloadType)
	}
	return b
}

// A group holds the aggregate of some series at each step, or NaN if there is none. An average is
// stored as sums and counts.
type group struct{ values, counts []float64 }

func newGroup(o Operator, steps int) *group {
	g := &group{values: absent(steps)}
	if o == Avg {
		g.counts = make([]float64, steps)
	}
	return g
}

// value returns the group's value at a step.
func (g *group) value(step int) float64 {
	if g.counts != nil {
		return g.values[step] / g.counts[step]
	}
	return g.values[step]
}

// passes reports whether the group has a value for which a comparison holds.
func (g *group) passes(c Comparison) bool {
	for step := range g.values {
		if v := g.value(step); v == v && c.Holds(v) {
			return true
		}
	}
	return false
}

func absent(steps int) []float64 { return slices.Repeat([]float64{math.NaN()}, steps) }

// Combine aggregates two values, of which either may be NaN. As in PromQL, [Min] and [Max] prefer a
// number. For [Count] and [Avg], it adds the counts or sums.
func (o Operator) Combine(a, b float64) float64 {
	switch {
	case o == Sum, o == Count, o == Avg:
		return a + b
	case a != a, o == Min && b < a, o == Max && b > a:
		return b
	}
	return a
}

// Join aggregates values into the values of a group, step by step. NaN means no value. For [Avg],
// it adds the sums.
func (o Operator) Join(into, values []float64) {
	into = into[:len(values)]
	switch o {
	case Min:
		for i, v := range values {
			if v < into[i] || into[i] != into[i] {
				into[i] = v
			}
		}
	case Max:
		for i, v := range values {
			if v > into[i] || into[i] != into[i] {
				into[i] = v
			}
		}
	case Group:
		for i, v := range values {
			if v == v {
				into[i] = v
			}
		}
	default:
		for i, v := range values {
			switch had := into[i]; {
			case had != had:
				into[i] = v
			case v == v:
				into[i] = had + v
			}
		}
	}
}

// Node evaluates a request on one node. r must read the result of [Request.Select]. Node calls yield
// with each group, encoded for [Merger.Add]. The bytes are valid until yield returns.
func Node(q *Request, r *query.Reader, resolution time.Duration, yield func([]byte) error) error {
	return q.group(func(add func(Key, []float64) bool) {
		for s, values := range q.series(r, resolution) {
			if !add(q.By.keyOf(s), values) {
				return
			}
		}
	}, yield)
}

// series yields each series and its values at all steps. The caller may modify the
// values, which are valid until the next iteration.
func (q *Request) series(r *query.Reader, resolution time.Duration) iter.Seq2[*query.Series, []float64] {
	return func(yield func(*query.Series, []float64) bool) {
		var points []Point
		one := make([]float64, q.Steps())
		current := make([]float64, q.Steps()) // the values of the plain selector
		for s := range r.Series() {
			if s.Kind&q.Of == 0 {
				continue
			}
			if points = Points(points[:0], s, q.Metric, resolution); len(points) == 0 {
				continue
			}
			if q.evaluate(one, current, points); !yield(s, one) {
				return
			}
		}
	}
}

// group aggregates the values of series by their keys, and yields the encoded groups.
func (q *Request) group(series iter.Seq2[Key, []float64], yield func([]byte) error) error {
	steps := q.Steps()
	groups := map[Key]*group{}
	var order []Key
	var b []byte
	for key, one := range series {
		if !slices.ContainsFunc(one, func(v float64) bool { return v == v }) {
			continue
		}
		if q.PerSeries { // Holding all series would take memory for each step of each ended pod.
			b = appendSeries(key.append(b[:0], q.By), one)
			if err := yield(b); err != nil {
				return err
			}
			continue
		}
		g := groups[key]
		if g == nil {
			g = newGroup(q.Operator, steps)
			groups[key] = g
			order = append(order, key)
		}
		g.add(q.Operator, one)
	}
	order = slices.DeleteFunc(order, func(key Key) bool { return !groups[key].passes(q.Having) })
	if top := newRanking(q); top != nil {
		for _, g := range groups {
			top.add(g)
		}
		order = slices.DeleteFunc(order, func(key Key) bool { return !top.ranks(groups[key]) })
	}
	for _, key := range order {
		b = groups[key].append(key.append(b[:0], q.By), !q.Function.Estimates())
		if err := yield(b); err != nil {
			return err
		}
	}
	return nil
}

// keyOf returns the key of the group that a series belongs to on its node.
func (l Labels) keyOf(s *query.Series) (key Key) {
	if l.Namespace {
		key.Namespace = s.Namespace
	}
	if l.Pod {
		key.Pod = s.Pod
	}
	if l.Container {
		key.Container = s.Container
	}
	return key
}

// evaluate sets the values of one series at all steps. It overwrites current, which must have the
// same length.
func (q *Request) evaluate(values, current []float64, points []Point) {
	q.Function.Steps(values, points, q.Start, q.Step.Milliseconds(), q.Window.Milliseconds(), q.Horizon)
	if q.Lookback > 0 {
		Function("").Steps(current, points, q.Start, q.Step.Milliseconds(), q.Lookback.Milliseconds(), 0)
		for i, v := range current {
			if math.IsNaN(v) {
				values[i] = math.NaN()
			}
		}
	}
	if q.Compare.Op != "" {
		for i, v := range values {
			if v == v {
				values[i] = q.Compare.Apply(v, math.NaN())
			}
		}
	}
}

// add adds a series to the group. It may modify values.
func (g *group) add(o Operator, values []float64) {
	switch o {
	case Count, Group:
		for i, v := range values {
			if v == v {
				values[i] = 1
			}
		}
	case Avg:
		for i, v := range values {
			if v == v {
				g.counts[i]++
			}
		}
	}
	o.Join(g.values, values)
}

// append encodes the group after its labels: its values, and the counts of an average.
func (g *group) append(b []byte, exact bool) []byte {
	b = appendValues(b, g.values, exact)
	return appendValues(b, g.counts, true)
}

// decode reads the values and counts of n steps, starting at step first. The other steps get no
// value.
func (g *group) decode(b []byte, first, n int) (err error) {
	if n < len(g.values) {
		g.values = absent(len(g.values))
		clear(g.counts)
	}
	if b, err = readValues(g.values[first:first+n], b); err == nil && g.counts != nil {
		b, err = readValues(g.counts[first:first+n], b)
	}
	if len(b) > 0 {
		return fmt.Errorf("%w: %d bytes too many for %d steps", errGroup, len(b), n)
	}
	return err
}

var errGroup = errors.New("malformed group")
