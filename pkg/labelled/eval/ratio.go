package eval

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

const (
	// maxOperandBytes limits the records that a node holds back for the ratios of one request.
	maxOperandBytes = 1 << 20
	// maxLogReads limits the ratios of one request for which a node reads its change log.
	maxLogReads = 8
	// quietLog is twice the time for which the change log of a quiet node may get no update.
	quietLog = 10 * time.Minute
)

// A Ratio marks an aggregate with one step as an operand of "a / b > c", in which series match on all labels but the name.
// Nodes may omit the groups whose quotient fails the comparison. It is a hint, so the caller must still compare. Agents up to
// 9bb9f453 ignore it.
//
// Either Pair or States is set. No group may span nodes.
type Ratio struct {
	Compare aggregate.Comparison `json:"compare"`
	// Pair is equal in both operands, and differs from the Pair of any other operands. It has no effect unless both are in
	// one request, with the same step and scope.
	Pair      string `json:"pair,omitempty"`
	IsDivisor bool   `json:"isDivisor,omitempty"`
	// States is a divisor that the node computes from its change log, at the step of the dividend. Its own times are
	// ignored. It has no effect without [Request.HasWholeLog].
	States *kubemetrics.Aggregate `json:"states,omitempty"`
}

// passes reports whether the quotient of an operand's value and its counterpart passes the comparison.
func (r *Ratio) passes(own, other float64) bool {
	if r.IsDivisor {
		return r.Compare.Holds(other / own)
	}
	return r.Compare.Holds(own / other)
}

// isOperand reports whether the operation has a [Ratio], and each of its records is a whole group with one value.
func (o *Operation) isOperand() bool {
	if o.Ratio == nil || o.Kind != Aggregate || o.Steps() != 1 {
		return false
	}
	return o.keepsGroupsWhole()
}

// pairsWith reports whether two operands are the two sides of one quotient.
func (o *Operation) pairsWith(other *Operation) bool {
	if o.Ratio.Pair != other.Ratio.Pair || o.Ratio.IsDivisor == other.Ratio.IsDivisor {
		return false
	}
	return o.Start == other.Start && reflect.DeepEqual(o.Scope, other.Scope)
}

// A ratioFilter passes on the records of a request. It holds back the records of operands until all operations have run.
type ratioFilter struct {
	node    *Node
	request *Request
	yield   func(operation int, record []byte) error

	held     map[int][][]byte // by operation
	bytes    int              // of all records that were held
	logReads int
}

func newRatioFilter(n *Node, r *Request, yield func(operation int, record []byte) error) *ratioFilter {
	return &ratioFilter{node: n, request: r, yield: yield, held: map[int][][]byte{}}
}

// add holds or yields a record.
func (f *ratioFilter) add(operation int, record []byte) error {
	if f.isOverfull() || !f.request.Operations[operation].isOperand() {
		return f.yield(operation, record)
	}
	f.held[operation] = append(f.held[operation], bytes.Clone(record))
	f.bytes += len(record)
	return nil
}

// isOverfull reports whether some records of operands may not have been held.
func (f *ratioFilter) isOverfull() bool { return f.bytes > maxOperandBytes }

// flush yields the held records, apart from the groups that cannot pass their comparison.
func (f *ratioFilter) flush() error {
	operands := map[int]*operand{}
	for i, records := range f.held {
		operands[i] = decodeOperand(&f.request.Operations[i], records)
	}
	for _, i := range slices.Sorted(maps.Keys(f.held)) {
		omits := f.omissions(operands[i], operands)
		for j, record := range f.held[i] {
			if omits(operands[i].keys[j]) {
				continue
			}
			if err := f.yield(i, record); err != nil {
				return err
			}
		}
	}
	return nil
}

// omissions returns a function that reports whether a group of an operand may be omitted.
func (f *ratioFilter) omissions(own *operand, all map[int]*operand) func(key labels.Labels) bool {
	none := func(labels.Labels) bool { return false }
	if f.isOverfull() || own.isAmbiguous {
		return none
	}
	ratio := own.Ratio
	if ratio.States != nil {
		divisors, ok := f.readStates(*ratio.States, own.Start)
		if !ok {
			return none
		}
		keepsNamespace := own.grouping().keeps(model.NamespaceLabel) // Otherwise a key has it only for the check of the scope.
		return func(key labels.Labels) bool {
			isOfOneNamespace := keepsNamespace && key.Has(model.NamespaceLabel)
			if !isOfOneNamespace && !own.Scope.AllNamespaces {
				return false // The divisor may include pods outside the scope.
			}
			divisor, exists := divisors[key]
			return !exists || !ratio.passes(own.values[key], divisor)
		}
	}
	for _, other := range all {
		if !own.pairsWith(other.Operation) || other.isAmbiguous {
			continue
		}
		return func(key labels.Labels) bool {
			value, exists := other.values[key] // If it does not, an approximation or another node may have it.
			return exists && !ratio.passes(own.values[key], value)
		}
	}
	return none
}

// readStates returns the groups of an aggregate of the node's change log at a time in Unix milliseconds. It fails
// if the log may lack any.
func (f *ratioFilter) readStates(a kubemetrics.Aggregate, atMs int64) (groups map[labels.Labels]float64, ok bool) {
	canRead := f.node.ReadLog != nil && !f.node.Copy && f.logReads < maxLogReads
	if !canRead || !f.request.HasWholeLog {
		return nil, false
	}
	f.logReads++
	filter := a.Selection.Filter(period.Period{From: atMs/1000 - seconds(quietLog), To: atMs/1000 + 1})
	log, err := f.node.ReadLog(&filter)
	if err != nil || len(log.Watched) == 0 {
		return nil, false
	}
	// Nothing has changed since the log's last second.
	a.Start = min(atMs, (log.Watched.Bounds().To-1)*1000)
	a.End = a.Start
	merger := kubemetrics.NewMerger(&a, maxHeldGroups, nil)
	if a.Run(&state.Source{Node: f.node.Name, Log: log, Resolution: f.node.Resolution}, merger.Add) != nil {
		return nil, false
	}
	groups = map[labels.Labels]float64{}
	var b labels.ScratchBuilder
	for pairs, values := range merger.Groups() {
		b.Reset()
		for _, pair := range pairs {
			b.Add(pair[0], pair[1])
		}
		groups[matchingKey(b.Labels())] = values[0]
	}
	return groups, true
}

// An operand is the result of an operation with a [Ratio] on one node.
type operand struct {
	*Operation
	// keys has the [matchingKey] of each record, and values has the value of each key.
	keys   []labels.Labels
	values map[labels.Labels]float64
	// isAmbiguous is set if some records have the same key, as the parts of a group do.
	isAmbiguous bool
}

// decodeOperand decodes records as the aggregator does, so that both compare the same rounded values.
func decodeOperand(o *Operation, records [][]byte) *operand {
	decoded := &operand{Operation: o, values: make(map[labels.Labels]float64, len(records))}
	g := newGroup(o)
	var b labels.ScratchBuilder
	for _, record := range records {
		encoded, err := g.decode(o, record)
		d := decoder{b: encoded}
		key := matchingKey(d.labels(&b))
		_, isRepeated := decoded.values[key]
		if err != nil || d.failed || isRepeated {
			decoded.isAmbiguous = true
		}
		decoded.keys = append(decoded.keys, key)
		decoded.values[key] = g.value(0)
	}
	return decoded
}

// matchingKey returns the labels on which a division matches series.
func matchingKey(series labels.Labels) labels.Labels {
	return series.WithoutEmpty().DropReserved(func(name string) bool { return name == model.NameLabel })
}
