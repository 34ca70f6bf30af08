package eval

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	valueBytes, pointBytes = 8, 16
	// entryBytes is the memory of a series or a group without its labels and values.
	entryBytes = 256
	// maxDecoders limits the buffers of a merger. With more, they would mostly wait for its lock.
	maxDecoders = 8
)

// A Merger combines the records of all nodes for one operation. Only [Merger.Add], [Merger.AddSome] and [Merger.Err] are safe for concurrent use.
type Merger struct {
	operation Operation
	grouping  grouping
	limit     int
	reserve   func(bytes int64) error
	// decoders has a buffer for each node whose records may be decoded at the same time.
	decoders chan *recordBuffer
	calls    atomic.Int64

	mu     sync.Mutex
	err    error
	series []labelled.Series
	// senders has, for each scraped series that is not joined yet, the call of Add that has brought it.
	senders []int64
	// firstCalls has the first call of [Merger.AddSome] for each node. The later calls count as that one.
	firstCalls map[string]int64
	groups     map[string]*Group // by the encoding of their labels in a record, so that most need no decoding
	top        *ranking
	// pruneAt is the number of groups at which outranked ones are dropped next.
	pruneAt int

	// values and bytes are held now. reserved is the maximum of bytes so far.
	values, bytes, reserved int

	// groupValues is the number of values and counts of a group. It is 0 before the first.
	groupValues int
	created     []string // the keys of the groups that the current node has added
	builder     labels.ScratchBuilder
	key         []byte
}

// A recordBuffer holds a decoded record.
type recordBuffer struct {
	part    *Group // nil until it is needed
	call    int64  // of [Merger.Add]
	builder labels.ScratchBuilder
}

// NewMerger returns a merger that holds at most limit values or points. A listed series counts as one.
func NewMerger(o Operation, limit int) *Merger {
	decoders := min(runtime.GOMAXPROCS(0), maxDecoders)
	if o.Top != 0 { // The groups of one node are ranked together.
		decoders = 1
	}
	m := &Merger{operation: o, grouping: o.grouping(), limit: limit, decoders: make(chan *recordBuffer, decoders), groups: map[string]*Group{}}
	for range decoders {
		m.decoders <- new(recordBuffer)
	}
	return m
}

// Operation returns the operation that the merger was created for.
func (m *Merger) Operation() Operation { return m.operation }

// Charge makes the merger call reserve for the memory that it retains.
func (m *Merger) Charge(reserve func(bytes int64) error) { m.reserve = reserve }

// Err returns the error that concerns the whole query and not one node, if there was one. It is an
// [aggregate.TooMuchError], or an error of the function passed to [Merger.Charge].
func (m *Merger) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}

// Add validates and adds all records of one node. It does not retain their bytes. The operation must be
// valid. After an error, the merger has the records before the one that failed.
func (m *Merger) Add(records ...[]byte) error { return m.addAs(m.calls.Add(1), records) }

// AddSome is like [Merger.Add], for a node whose records arrive in several calls.
func (m *Merger) AddSome(node string, records ...[]byte) error {
	m.mu.Lock()
	if m.firstCalls == nil {
		m.firstCalls = map[string]int64{}
	}
	if m.firstCalls[node] == 0 {
		m.firstCalls[node] = m.calls.Add(1)
	}
	call := m.firstCalls[node]
	m.mu.Unlock()
	return m.addAs(call, records)
}

// addAs adds records as part of one call of [Merger.Add].
func (m *Merger) addAs(call int64, records [][]byte) (err error) {
	add := m.addSeries
	if m.operation.Kind == Aggregate {
		add = m.addPart
	}
	buffer := <-m.decoders
	defer func() { m.decoders <- buffer }()
	buffer.call = call
	for _, record := range records {
		err = add(buffer, record)
		if err != nil {
			break
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rank()
	return cmp.Or(m.err, err)
}

func (m *Merger) addSeries(buffer *recordBuffer, record []byte) error {
	s, err := decodeSeries(record, &buffer.builder)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.series = append(m.series, s)
	if m.operation.Scraped {
		m.senders = append(m.senders, buffer.call)
	}
	m.values += max(1, len(s.Points))
	m.bytes += entryBytes + int(s.Labels.ByteSize()) + pointBytes*len(s.Points)
	return m.checkLimits()
}

func (m *Merger) addPart(buffer *recordBuffer, record []byte) error {
	if buffer.part == nil {
		buffer.part = newGroup(&m.operation)
	}
	encoded, err := buffer.part.decode(&m.operation, record)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(m.err, m.merge(encoded, buffer.part))
}

// merge adds a part to the group with some encoded labels. The caller holds m.mu.
func (m *Merger) merge(encoded []byte, part *Group) error {
	if m.groupValues == 0 {
		m.groupValues = len(part.Values) + len(part.Counts)
		m.top = newRanking(&m.operation)
		m.bytes += cap(m.decoders)*m.sizeOf("") + m.top.bytes()
	}
	if g := m.groups[string(encoded)]; g != nil {
		g.add(m.operation.Operator, part)
		return nil
	}

	// The group is new, or the node has grouped by more labels.
	d := decoder{b: encoded}
	l := m.grouping.labels(&m.builder, d.labels(&m.builder))
	if err := d.end(); err != nil {
		return err
	}
	m.key = appendLabels(m.key[:0], l)
	if g := m.groups[string(m.key)]; g != nil {
		g.add(m.operation.Operator, part)
		return nil
	}
	key := string(m.key)
	m.groups[key] = part.clone(l)
	m.values += len(part.Values)
	m.bytes += m.sizeOf(key)
	if m.top != nil {
		m.created = append(m.created, key)
		return m.reserveBytes() // The group may be dropped before it counts.
	}
	return m.checkLimits()
}

// sizeOf returns the memory of the group with a key.
func (m *Merger) sizeOf(key string) int {
	return entryBytes + 2*len(key) + valueBytes*m.groupValues
}

// rank drops groups that topk cannot choose. The current node's groups are complete, because none spans nodes.
func (m *Merger) rank() {
	if m.top == nil || m.err != nil {
		return
	}
	for _, key := range m.created {
		m.top.add(m.groups[key])
	}
	for _, key := range m.created {
		m.dropOutranked(key)
	}
	m.created = m.created[:0]
	if len(m.groups) >= m.pruneAt || m.values > m.limit {
		m.prune()
		m.pruneAt = 2 * len(m.groups)
		if m.values > m.limit/4*3 { // Avoid pruning for every node.
			m.top = nil
		}
	}
	_ = m.checkLimits() // It sets m.err.
}

func (m *Merger) prune() {
	for key := range m.groups {
		m.dropOutranked(key)
	}
}

func (m *Merger) dropOutranked(key string) {
	if !m.top.accepts(m.groups[key]) {
		delete(m.groups, key)
		m.values -= m.operation.Steps()
		m.bytes -= m.sizeOf(key)
	}
}

// checkLimits sets and returns m.err.
func (m *Merger) checkLimits() error {
	if m.err == nil && m.values > m.limit {
		m.err = &aggregate.TooMuchError{Limit: m.limit}
	}
	return m.reserveBytes()
}

// reserveBytes sets and returns m.err.
func (m *Merger) reserveBytes() error {
	if m.err == nil && m.reserve != nil && m.bytes > m.reserved {
		m.err = m.reserve(int64(m.bytes - m.reserved))
		m.reserved = m.bytes
	}
	return m.err
}

// Series returns the result of any operation but [Aggregate], sorted by labels.
func (m *Merger) Series() []labelled.Series {
	endSuperseded(m.series, m.senders)
	m.senders = nil
	slices.SortFunc(m.series, func(a, b labelled.Series) int { return labels.Compare(a.Labels, b.Labels) })
	if m.operation.Scraped {
		m.series = joinMoved(m.series)
	}
	return m.series
}

// Groups returns the result of [Aggregate], sorted by labels. Nothing may be added afterwards.
func (m *Merger) Groups() []Group {
	m.prune()
	all := make([]Group, 0, len(m.groups))
	for _, g := range m.groups {
		for step := range g.Counts {
			g.Values[step] = g.value(step)
		}
		g.Counts = nil
		all = append(all, *g)
	}
	slices.SortFunc(all, func(a, b Group) int { return labels.Compare(a.Labels, b.Labels) })
	return all
}
