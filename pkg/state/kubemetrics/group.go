package kubemetrics

import (
	"encoding/binary"
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A cell is the aggregate of count series at one step. Its value is their minimum, maximum or sum.
type cell struct {
	value float64
	count uint64
}

func (c *cell) join(o aggregate.Operator, other cell) {
	switch {
	case other.count == 0:
	case c.count == 0:
		c.value = other.value
	case o == aggregate.Min:
		c.value = min(c.value, other.value)
	case o == aggregate.Max, o == PerSeries:
		c.value = max(c.value, other.value)
	default:
		c.value += other.value
	}
	c.count += other.count
}

// result returns the value of the aggregation, or NaN if it has none.
func (c cell) result(o aggregate.Operator) float64 {
	switch {
	case c.count == 0:
		return math.NaN()
	case o == aggregate.Count:
		return float64(c.count)
	case o == aggregate.Group:
		return 1
	case o == aggregate.Avg:
		return c.value / float64(c.count)
	default:
		return c.value
	}
}

// A run is a cell that repeats at the steps from from up to but not including to.
type run struct {
	from, to int32
	cell
}

// appendRun appends one step, or extends the last run by it.
func appendRun(runs []run, step int, c cell) []run {
	if n := len(runs) - 1; n >= 0 && int(runs[n].to) == step && runs[n].cell == c {
		runs[n].to++
		return runs
	}
	return append(runs, run{int32(step), int32(step + 1), c})
}

// A group is the aggregate of some series. Most series never change during a query, so their cost must
// not depend on the number of steps.
type group struct {
	constant cell  // applies to all steps
	runs     []run // may overlap
}

// A grid holds the operator and the steps that the groups of one query share.
type grid struct {
	operator aggregate.Operator
	steps    int
	cells    []cell // the result of expand
}

// add adds a run to a group, which keeps at most two runs per step.
func (d *grid) add(g *group, r run) {
	if int(r.to-r.from) == d.steps {
		g.constant.join(d.operator, r.cell)
		return
	}
	if len(g.runs) >= 2*d.steps {
		d.compact(g)
	}
	g.runs = append(g.runs, r)
}

// expand returns the aggregate of runs at each step. The result is valid until the next call.
func (d *grid) expand(runs []run) []cell {
	if d.cells == nil {
		d.cells = make([]cell, d.steps)
	}
	clear(d.cells)
	for _, r := range runs {
		for i := r.from; i < r.to; i++ {
			d.cells[i].join(d.operator, r.cell)
		}
	}
	return d.cells
}

// compact joins the overlapping runs of a group.
func (d *grid) compact(g *group) {
	if len(g.runs) < 2 {
		return
	}
	cells := d.expand(g.runs)
	g.runs = g.runs[:0]
	for i, c := range cells {
		if c.count > 0 {
			g.runs = appendRun(g.runs, i, c)
		}
	}
}

// append encodes a run: its first step, its length, its count and its value.
func (r run) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(r.from))
	b = binary.AppendUvarint(b, uint64(r.to-r.from))
	return appendValue(binary.AppendUvarint(b, r.count), r.value)
}

// run decodes a run of a query with a number of steps.
func (r *reader) run(steps int) run {
	from, n, count, value := r.number(), r.number(), r.number(), r.value()
	if from >= uint64(steps) || n == 0 || n > uint64(steps)-from || count == 0 || count > math.MaxUint32 {
		r.fail()
	}
	return run{int32(from), int32(from + n), cell{value, count}}
}
