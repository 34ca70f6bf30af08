package remotewrite

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/prometheus/client_golang/exp/api/remote"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
)

// A version is one of the protocol's, and of its message.
type version int

const (
	// v2 is 2.0, io.prometheus.write.v2.Request: each string is in it once. See
	// https://prometheus.io/docs/specs/prw/remote_write_spec_2_0/.
	v2 version = iota
	// v1 is 1.0, prometheus.WriteRequest. See
	// https://prometheus.io/docs/specs/prw/remote_write_spec/.
	v1
)

// String is the version as documents have it.
func (v version) String() string {
	if v == v1 {
		return "1.0"
	}
	return "2.0"
}

func (v version) messageType() remote.WriteMessageType {
	if v == v1 {
		return remote.WriteV1MessageType
	}
	return remote.WriteV2MessageType
}

func (v version) other() version { return v1 - v }

// Numbers of fields. Both versions have the same for a series' labels and samples.
const (
	v1Series, v2Symbols, v2Series                = 1, 4, 5
	seriesLabels, seriesSamples, seriesAbout     = 1, 2, 5
	sampleValue, sampleTime                      = 1, 2
	labelName, labelValue                        = 1, 2
	aboutType, aboutHelp, typeCounter, typeGauge = 1, 3, 1, 2
)

// tag returns the tag of one of these fields, which all fit into a byte.
func tag(field protowire.Number, t protowire.Type) byte { return byte(protowire.EncodeTag(field, t)) }

// begin appends what precedes a field's value of that size.
func begin(b []byte, field protowire.Number, size int) []byte {
	return binary.AppendUvarint(append(b, tag(field, protowire.BytesType)), uint64(size))
}

// A sample is a value of a series, and when it was measured, in Unix milliseconds.
type sample struct {
	at int64
	x  float64
}

// size is that of the sample's two fields, in bytes.
func (s sample) size() int { return 1 + 8 + 1 + protowire.SizeVarint(uint64(s.at)) }

// A name is a family as a request has it.
type name struct {
	family, help string
	counter      bool
	// label and about are its name and its metadata, encoded for the request that is
	// being made; empty if that has none of it yet.
	label, about []byte
}

// A request is a message as it grows. Its memory is used again for the next one.
type request struct {
	version version
	samples int
	series  []byte // encoded
	symbols []byte // of 2.0, encoded
	refs    map[string]uint64
	names   []*name // those that are encoded
}

// reset empties the request.
func (r *request) reset(v version) {
	r.version, r.samples = v, 0
	r.series, r.symbols = r.series[:0], r.symbols[:0]
	for _, n := range r.names {
		n.label, n.about = n.label[:0], n.about[:0]
	}
	r.names = r.names[:0]
	if r.refs == nil {
		r.refs = map[string]uint64{}
	}
	clear(r.refs)
	if v == v2 {
		r.ref("") // the first has to be empty
	}
}

// Size is that of the message, in bytes.
func (r *request) Size() int { return len(r.symbols) + len(r.series) }

// MarshalToSizedBuffer writes the message to b, for [remote.API.Write].
func (r *request) MarshalToSizedBuffer(b []byte) (int, error) {
	n := copy(b, r.symbols)
	return n + copy(b[n:], r.series), nil
}

// ref returns the number of a string in 2.0.
func (r *request) ref(s string) uint64 {
	n, ok := r.refs[s]
	if !ok {
		n = uint64(len(r.refs))
		r.refs[s] = n
		r.symbols = append(begin(r.symbols, v2Symbols, len(s)), s...)
	}
	return n
}

// label appends a label as a series has it.
func (r *request) label(b []byte, l exposition.Label) []byte {
	if r.version == v2 {
		return binary.AppendUvarint(binary.AppendUvarint(b, r.ref(l.Name)), r.ref(l.Value))
	}
	b = begin(b, seriesLabels, 2+protowire.SizeBytes(len(l.Name))+protowire.SizeBytes(len(l.Value)))
	b = append(begin(b, labelName, len(l.Name)), l.Name...)
	return append(begin(b, labelValue, len(l.Value)), l.Value...)
}

// An identity is the labels of an entity, encoded: those before the name of the family,
// and those after it.
type identity struct{ before, after []byte }

// nameLabel is the label with the family's name.
const nameLabel = "__name__"

// identity encodes labels, which it sorts, into the memory of id.
func (r *request) identity(id identity, labels []exposition.Label) identity {
	slices.SortFunc(labels, func(a, b exposition.Label) int { return cmp.Compare(a.Name, b.Name) })
	id.before, id.after = id.before[:0], id.after[:0]
	for _, l := range labels {
		if l.Name < nameLabel {
			id.before = r.label(id.before, l)
		} else {
			id.after = r.label(id.after, l)
		}
	}
	return id
}

// add adds a series.
func (r *request) add(id identity, n *name, samples []sample) {
	if len(n.label) == 0 {
		r.encode(n)
	}
	labels := len(id.before) + len(n.label) + len(id.after)
	size := labels + len(n.about)
	for _, s := range samples {
		size += 2 + s.size()
	}
	b := r.series
	if r.version == v2 {
		b = begin(begin(b, v2Series, size+1+protowire.SizeVarint(uint64(labels))), seriesLabels, labels)
	} else {
		b = begin(b, v1Series, size)
	}
	b = append(append(append(b, id.before...), n.label...), id.after...)
	for _, s := range samples {
		b = append(b, tag(seriesSamples, protowire.BytesType), byte(s.size()), tag(sampleValue, protowire.Fixed64Type))
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(s.x))
		b = protowire.AppendVarint(append(b, tag(sampleTime, protowire.VarintType)), uint64(s.at))
	}
	r.series = append(b, n.about...)
	r.samples += len(samples)
}

// encode encodes a name for this request.
func (r *request) encode(n *name) {
	n.label = r.label(n.label, exposition.Label{Name: nameLabel, Value: n.family})
	r.names = append(r.names, n)
	if r.version == v1 {
		return
	}
	kind := uint64(typeGauge)
	if n.counter {
		kind = typeCounter
	}
	help := r.ref(n.help)
	n.about = begin(n.about, seriesAbout, 2+protowire.SizeVarint(kind)+protowire.SizeVarint(help))
	n.about = protowire.AppendVarint(append(n.about, tag(aboutType, protowire.VarintType)), kind)
	n.about = protowire.AppendVarint(append(n.about, tag(aboutHelp, protowire.VarintType)), help)
}
