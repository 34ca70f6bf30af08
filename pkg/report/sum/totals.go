package sum

import (
	"iter"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/packed"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// A Total is the usage of all pods of a namespace.
type Total struct {
	Namespace string
	// Pods is the number of distinct pod names.
	Pods int

	// points may omit those of present whose values are all 0. For means, that leaves about one for each step.
	points  columnar.Series
	present presence
}

// Slots returns the sum in each slot. Its columns are the query's metrics, in ascending order. The query must not be for
// means of steps.
func (t *Total) Slots() *columnar.Series { return &t.points }

// Downsample adds the sums to empty bins, which must have the query's step, aggregate and metrics.
func (t *Total) Downsample(bins *columnar.Bins) {
	bins.AddSeries(&t.points)
	if len(t.present) == 0 {
		return
	}
	var slots []int64
	for column := range t.points.Metrics() {
		slots = t.present.slotsOf(slots[:0], column)
		bins.SetSlots(column, slots)
	}
}

// Read adds up the series of a reader whose request has Sum set and no step. It
// yields the namespaces sorted by name, each valid until the next iteration.
//
// If newest is not 0, each series must have one point, and that point counts
// for the slot newest. The newest values of nodes can be from different slots.
func Read(r *query.Reader, columns []model.Metric, newest int64) iter.Seq[*Total] {
	return func(yield func(*Total) bool) {
		var t Total
		var pod string
		for s := range r.Series() {
			if t.Pods == 0 || s.Namespace != t.Namespace {
				if t.Pods > 0 && !yield(&t) {
					return
				}
				t.Namespace, t.Pods = s.Namespace, 0
				t.points.Reset("", columns)
			}
			if t.Pods == 0 || s.Pod != pod {
				t.Pods, pod = t.Pods+1, s.Pod
			}
			if newest != 0 {
				s.Points()[0].Slot = newest
			}
			t.points.Sum(s.Series)
		}
		if t.Pods > 0 {
			yield(&t)
		}
	}
}

// Totals adds up the records of many nodes. It is not safe for concurrent use.
type Totals struct {
	query   model.Query
	columns []model.Metric
	byName  map[string]*Total
	pods    map[[2]string]bool // by namespace and name
	// These hold the last record.
	record record
	table  chunk.Table
	series columnar.Series
}

// NewTotals returns empty totals for the query that the nodes received.
func NewTotals(q model.Query) *Totals {
	return &Totals{
		query: q, columns: q.Metrics.List(), byName: map[string]*Total{}, pods: map[[2]string]bool{},
		record: record{width: q.Metrics.Len()},
	}
}

// The approximate memory of a namespace or pod without its name, of a point
// without its values, and of a value, in bytes.
const entryBytes, pointBytes, valueBytes = 128, 32, 8

// Add adds a record of [Node], and returns by about how many bytes t has grown.
// It does not panic on any input, and does not retain the record. After an
// error, t is unchanged.
func (t *Totals) Add(encoded []byte) (grown int, err error) {
	d := packed.NewDecoder(encoded)
	namespace := d.Text()
	var pods []string
	for n := d.Len(1); n > 0 && !d.Failed(); n-- {
		pods = append(pods, d.Text())
	}
	t.record.readSpans(&d, &t.query)
	if d.Failed() || namespace == "" {
		return 0, errCorrupt
	}
	total := t.byName[namespace]
	if total == nil {
		total = &Total{Namespace: namespace, present: presence{}}
		total.points.Reset("", t.columns)
		t.byName[namespace] = total
		grown += entryBytes + len(namespace)
	}
	for _, pod := range pods {
		if key := [2]string{total.Namespace, pod}; !t.pods[key] {
			t.pods[key] = true
			total.Pods++
			grown += entryBytes + len(pod)
		}
	}
	forMeans := isForMeans(&t.query)
	if forMeans {
		grown += total.present.add(t.record.spans, len(t.columns))
	}
	before := total.points.Len()
	total.points.Sum(t.pointsOfRecord(!forMeans))
	return grown + (total.points.Len()-before)*(pointBytes+valueBytes*len(t.columns)), nil
}

// pointsOfRecord returns the slots of the last record. Unless withZeros is set, it omits those whose values are all 0.
func (t *Totals) pointsOfRecord(withZeros bool) *columnar.Series {
	lines, values := t.table.Lines[:0], t.table.Values[:0]
	zeros := make([]uint64, len(t.columns))
	for i, s := range t.record.spans {
		if first := t.record.valuesOf(i); withZeros || slices.Max(first) > 0 {
			lines = append(lines, chunk.Line{Slot: s.first, Has: s.has})
			values = append(values, first...)
		}
		for slot := s.first + s.gap; withZeros && slot <= s.last(); slot += s.gap {
			lines = append(lines, chunk.Line{Slot: slot, Has: s.has})
			values = append(values, zeros...)
		}
	}
	t.table.Lines = lines
	t.table.Values = values
	t.series.Reset("", t.columns)
	t.series.AddTable(&t.table)
	return &t.series
}

// Sorted returns the totals, sorted by namespace.
func (t *Totals) Sorted() []*Total {
	all := make([]*Total, 0, len(t.byName))
	for _, name := range slices.Sorted(maps.Keys(t.byName)) {
		all = append(all, t.byName[name])
	}
	return all
}
