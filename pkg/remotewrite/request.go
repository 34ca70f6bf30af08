package remotewrite

import (
	"encoding/binary"
	"math"

	"github.com/prometheus/client_golang/exp/api/remote"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
)

// A version is a version of the protocol and its message.
type version int

const (
	// v2 is 2.0, io.prometheus.write.v2.Request, which holds each string once. See
	// https://prometheus.io/docs/specs/prw/remote_write_spec_2_0/.
	v2 version = iota
	// v1 is 1.0, prometheus.WriteRequest. See
	// https://prometheus.io/docs/specs/prw/remote_write_spec/.
	v1
)

// String returns "1.0" or "2.0".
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

// Protobuf field numbers. Both versions use the same for a series' labels and samples.
const (
	v1Series, v2Symbols, v2Series               = 1, 4, 5
	seriesLabels, seriesSamples, seriesMetadata = 1, 2, 5
	sampleValue, sampleTime                     = 1, 2
	labelName, labelValue                       = 1, 2
	metadataType, metadataHelp                  = 1, 3
)

// A MetricType is the type of a metric family, with its number in 2.0.
type MetricType uint64

// The types of metric families.
const (
	Unknown MetricType = iota
	Counter
	Gauge
	Histogram
)

// Metadata describes a metric family. Only 2.0 sends it.
type Metadata struct {
	Type MetricType
	Help string
}

// tag returns the tag of one of these fields, which all fit into a byte.
func tag(field protowire.Number, t protowire.Type) byte { return byte(protowire.EncodeTag(field, t)) }

// appendFieldHeader appends the tag and length of a length-delimited field.
func appendFieldHeader(b []byte, field protowire.Number, size int) []byte {
	return binary.AppendUvarint(append(b, tag(field, protowire.BytesType)), uint64(size))
}

// AppendSample appends a sample of a series. The time is in Unix milliseconds.
func AppendSample(b []byte, ms int64, v float64) []byte {
	milliseconds := uint64(ms)
	b = appendFieldHeader(b, seriesSamples, 2+protowire.SizeVarint(milliseconds)+protowire.SizeFixed64())
	b = protowire.AppendVarint(append(b, tag(sampleTime, protowire.VarintType)), milliseconds)
	return protowire.AppendFixed64(append(b, tag(sampleValue, protowire.Fixed64Type)), math.Float64bits(v))
}

// A Request is a message under construction. Its memory is reused for the next one.
type Request struct {
	dropped filter
	version version
	samples int
	series  []byte // encoded
	symbols []byte // of 2.0, encoded
	refs    map[string]uint64
	scratch []byte // one series, before its size is known
}

// reset empties the request.
func (r *Request) reset(v version) {
	r.version, r.samples = v, 0
	r.series, r.symbols = r.series[:0], r.symbols[:0]
	if r.refs == nil {
		r.refs = map[string]uint64{}
	}
	clear(r.refs)
	if v == v2 {
		r.ref("") // the first symbol must be empty
	}
}

// Size returns the size of the message, in bytes.
func (r *Request) Size() int { return len(r.symbols) + len(r.series) }

// MarshalToSizedBuffer writes the message to b, for [remote.API.Write].
func (r *Request) MarshalToSizedBuffer(b []byte) (int, error) {
	n := copy(b, r.symbols)
	return n + copy(b[n:], r.series), nil
}

// ref returns the index of a string in the symbol table of 2.0, and adds it if necessary.
func (r *Request) ref(s string) uint64 {
	n, ok := r.refs[s]
	if !ok {
		n = uint64(len(r.refs))
		r.refs[s] = n
		r.symbols = append(appendFieldHeader(r.symbols, v2Symbols, len(s)), s...)
	}
	return n
}

// appendLabels appends labels in the encoding of the request's version.
func (r *Request) appendLabels(b []byte, labels []exposition.Label) []byte {
	for _, l := range labels {
		if r.version == v2 {
			b = binary.AppendUvarint(binary.AppendUvarint(b, r.ref(l.Name)), r.ref(l.Value))
			continue
		}
		b = appendFieldHeader(b, seriesLabels, 2+protowire.SizeBytes(len(l.Name))+protowire.SizeBytes(len(l.Value)))
		b = append(appendFieldHeader(b, labelName, len(l.Name)), l.Name...)
		b = append(appendFieldHeader(b, labelValue, len(l.Value)), l.Value...)
	}
	return b
}

// Add adds a series of a family, unless [Config.Drop] selects it. The labels must be sorted by name, as by [WithExternal]. The samples
// are count results of [AppendSample], oldest first. Add retains neither slice.
func (r *Request) Add(m Metadata, labels []exposition.Label, samples []byte, count int) {
	if count == 0 || r.dropped.drops(labels) { // 2.0 forbids a series without samples.
		return
	}
	r.samples += count
	b := r.appendLabels(r.scratch[:0], labels)
	size := len(b)
	b = append(b, samples...)
	if r.version == v1 {
		r.series = appendFieldHeader(r.series, v1Series, len(b))
	} else { // the references to labels are one packed field
		b = r.appendMetadata(b, m)
		r.series = appendFieldHeader(r.series, v2Series, 1+protowire.SizeVarint(uint64(size))+len(b))
		r.series = appendFieldHeader(r.series, seriesLabels, size)
	}
	r.series, r.scratch = append(r.series, b...), b
}

// appendMetadata appends a family's metadata, which series have in 2.0 only.
func (r *Request) appendMetadata(b []byte, m Metadata) []byte {
	kind, help := uint64(m.Type), r.ref(m.Help)
	b = appendFieldHeader(b, seriesMetadata, 2+protowire.SizeVarint(kind)+protowire.SizeVarint(help))
	b = protowire.AppendVarint(append(b, tag(metadataType, protowire.VarintType)), kind)
	return protowire.AppendVarint(append(b, tag(metadataHelp, protowire.VarintType)), help)
}
