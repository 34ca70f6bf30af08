package eval

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	valueBytes, pointBytes = 8, 16
	// entryBytes is the memory of a series or a group without its labels and values.
	entryBytes = 192
)

// A Merger combines the records of all nodes for one operation. It is not safe for concurrent use.
type Merger struct {
	operation Operation
	limit     int
	values    int // held so far
	take      func(bytes int64) error
	err       error

	series []labelled.Series
	groups map[string]*group // by encoded labels

	one     *group // the part that is being added
	builder *labels.Builder
	key     []byte
}

// NewMerger returns a merger that holds at most limit values or points. A listed series counts as one.
func NewMerger(o Operation, limit int) *Merger {
	return &Merger{operation: o, limit: limit, groups: map[string]*group{}, builder: labels.NewBuilder(labels.EmptyLabels())}
}

// Operation returns the operation that the merger was created for.
func (m *Merger) Operation() Operation { return m.operation }

// Charge makes the merger call take for the memory that it retains.
func (m *Merger) Charge(take func(bytes int64) error) { m.take = take }

// Err returns the error that concerns the whole query and not one node, if there was one. It is an
// [aggregate.TooMuchError], or an error of the function passed to [Merger.Charge].
func (m *Merger) Err() error { return m.err }

// Add validates and adds a record. It does not retain the bytes. The operation must be valid.
func (m *Merger) Add(record []byte) error {
	if m.operation.Kind == Aggregate {
		if err := m.part().decode(record); err != nil {
			return err
		}
		return m.addPart()
	}
	s, err := decodeSeries(record)
	if err != nil {
		return err
	}
	return m.addSeries(s)
}

// AddPoints adds a series that the caller has computed, as a node would add it. It applies neither
// matchers nor the scope, and adds no points. It does not retain points.
func (m *Merger) AddPoints(series labels.Labels, points []aggregate.Point) error {
	switch m.operation.Kind {
	case Select:
		return m.addSeries(labelled.Series{Labels: series, Points: slices.Clone(points)})
	case List:
		return m.addSeries(labelled.Series{Labels: series})
	}
	if !m.part().evaluate(&m.operation, points, points) {
		return nil
	}
	m.one.Labels = series
	return m.addPart()
}

func (m *Merger) part() *group {
	if m.one == nil {
		m.one = newGroup(&m.operation)
	}
	return m.one
}

func (m *Merger) addSeries(s labelled.Series) error {
	if m.hold(max(1, len(s.Points)), int(s.Labels.ByteSize())+pointBytes*len(s.Points)) == nil {
		m.series = append(m.series, s)
	}
	return m.err
}

func (m *Merger) addPart() error {
	m.one.Labels = m.operation.groupOf(m.builder, m.one.Labels)
	m.key = m.one.Labels.Bytes(m.key)
	if g := m.groups[string(m.key)]; g != nil {
		g.join(m.operation.Operator, m.one)
	} else if m.hold(len(m.one.Values), 2*len(m.key)+valueBytes*(len(m.one.Values)+len(m.one.counts))) == nil {
		m.groups[string(m.key)] = m.one.clone()
	}
	return m.err
}

// hold accounts for a new series or group.
func (m *Merger) hold(values, bytes int) error {
	switch m.values += values; {
	case m.err != nil:
	case m.values > m.limit:
		m.err = &aggregate.TooMuchError{Most: m.limit}
	case m.take != nil:
		m.err = m.take(int64(entryBytes + bytes))
	}
	return m.err
}

// Series returns the result of [Select] or [List], sorted by labels.
func (m *Merger) Series() []labelled.Series {
	slices.SortFunc(m.series, func(a, b labelled.Series) int { return labels.Compare(a.Labels, b.Labels) })
	return m.series
}

// Groups returns the result of [Aggregate], sorted by labels. Nothing may be added afterwards.
func (m *Merger) Groups() []Group {
	all := make([]Group, 0, len(m.groups))
	for _, g := range m.groups {
		for i, n := range g.counts {
			if !IsAbsent(g.Values[i]) {
				g.Values[i] /= n
			}
		}
		g.counts = nil
		all = append(all, g.Group)
	}
	slices.SortFunc(all, func(a, b Group) int { return labels.Compare(a.Labels, b.Labels) })
	return all
}
