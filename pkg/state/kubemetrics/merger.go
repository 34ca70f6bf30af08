package kubemetrics

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Merger combines the records of an [Aggregate] from all logs. It is not safe for concurrent use.
type Merger struct {
	grid
	limit, values int
	reserve       func(bytes int64) error
	index         map[string]int // into groups, by key
	groups        []merged
	read          []run // the runs of the last record
}

type merged struct {
	group
	labels state.Labels
	values int // an upper bound of the steps that have a value
}

// NewMerger returns a merger for a valid operation, whose result may have at most limit values. Unless
// reserve is nil, the merger calls it with the memory that each record adds.
func NewMerger(a *Aggregate, limit int, reserve func(bytes int64) error) *Merger {
	return &Merger{grid: grid{operator: a.Operator, steps: a.Steps()}, limit: limit, reserve: reserve, index: map[string]int{}}
}

// Add adds a record. It does not retain it. An [aggregate.TooMuchError] or an error from reserve concerns
// the whole query. A malformed record changes nothing.
func (m *Merger) Add(record []byte) error {
	r := reader{rest: record}
	encoded := r.bytes()
	for m.read = m.read[:0]; len(r.rest) > 0 && len(m.read) <= m.steps; {
		m.read = append(m.read, r.run(m.steps))
	}
	if r.err != nil || len(r.rest) > 0 || len(m.read) == 0 {
		return errRecord
	}
	size := 0
	i, ok := m.index[string(encoded)]
	if !ok {
		key, labels, err := parseKey(encoded)
		if err != nil {
			return err
		}
		i, size = len(m.groups), seriesBytes+len(key)+labelBytes*len(labels)
		m.index[key], m.groups = i, append(m.groups, merged{labels: labels})
	}
	g := &m.groups[i]
	had := cap(g.runs)
	for _, r := range m.read {
		m.add(&g.group, r)
		more := min(int(r.to-r.from), m.steps-g.values)
		g.values, m.values = g.values+more, m.values+more
	}
	if m.values > m.limit {
		return &aggregate.TooMuchError{Limit: m.limit}
	}
	size += spanBytes * (cap(g.runs) - had)
	if m.reserve == nil || size == 0 {
		return nil
	}
	return m.reserve(int64(size))
}

// Groups yields the labels of each group, and its value at each step, or NaN where it has none. The
// values are valid until the next iteration.
func (m *Merger) Groups() iter.Seq2[state.Labels, []float64] {
	return func(yield func(state.Labels, []float64) bool) {
		values := make([]float64, m.steps)
		for i := range m.groups {
			g := &m.groups[i]
			for step, c := range m.expand(g.runs) {
				c.join(m.operator, g.constant)
				values[step] = c.result(m.operator)
			}
			if !yield(g.labels, values) {
				return
			}
		}
	}
}
