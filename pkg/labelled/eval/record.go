package eval

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A record holds a series, or a node's part of a group. Counts and lengths are uvarints.
//
//	series: labels, source, interval in milliseconds, count of points, times, values
//	group:  labels, the value of each step and, for an average, the count of each step; for the summary,
//	        both are packed as in packed.go, and a count of 0 is sent as absent
//	labels: count, then each name and value with its length, sorted by name
//	times:  for each point, the change of the distance to the previous one, as a varint
//	values: for each value, its bits XOR those of the previous one. A byte has the number of leading zero
//	        bytes in its high half and of trailing ones in its low half, and the other bytes follow. The
//	        byte 0xff and a count stand for that many repetitions of the previous value.
const repeated = 0xff

// maxText limits a label name or value, in bytes.
const maxText = 64 << 10

var errRecord = errors.New("malformed record of a series")

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendLabels(b []byte, all labels.Labels) []byte {
	all = all.WithoutEmpty()
	b = binary.AppendUvarint(b, uint64(all.Len()))
	all.Range(func(l labels.Label) { b = appendText(appendText(b, l.Name), l.Value) })
	return b
}

// appendValues appends n values.
func appendValues(b []byte, n int, value func(i int) float64) []byte {
	var last uint64
	for i := 0; i < n; {
		from := i
		for i < n && math.Float64bits(value(i)) == last {
			i++
		}
		if i > from {
			b = binary.AppendUvarint(append(b, repeated), uint64(i-from))
			continue
		}
		changed := math.Float64bits(value(i)) ^ last
		leading := bits.LeadingZeros64(changed) / 8
		trailing := bits.TrailingZeros64(changed) / 8
		b = append(b, byte(leading<<4|trailing))
		for at := trailing; at < 8-leading; at++ {
			b = append(b, byte(changed>>(8*at)))
		}
		last ^= changed
		i++
	}
	return b
}

func appendSeries(b []byte, s *labelled.Series) []byte {
	b = appendText(appendLabels(b, s.Labels), string(s.Source))
	b = binary.AppendUvarint(b, uint64(s.Interval.Milliseconds()))
	b = binary.AppendUvarint(b, uint64(len(s.Points)))
	var last, distance int64
	for _, p := range s.Points {
		b = binary.AppendVarint(b, p.T-last-distance)
		last, distance = p.T, p.T-last
	}
	return appendValues(b, len(s.Points), func(i int) float64 { return s.Points[i].V })
}

// appendIntervals appends the optional end of a series' record. A series with one interval needs none.
func appendIntervals(b []byte, all aggregate.Intervals) []byte {
	if len(all) < 2 {
		return b
	}
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, i := range all {
		b = binary.AppendUvarint(b, uint64(max(0, i.From)))
		b = binary.AppendUvarint(b, uint64(i.Length.Milliseconds()))
	}
	return b
}

func appendGroup(b []byte, o *Operation, g *Group) []byte {
	b = appendLabels(b, g.Labels)
	if o.Summary {
		b = appendPacked(b, g.Values, o.Rounds())
		counts := slices.Clone(g.Counts)
		for i, n := range counts {
			if n == 0 {
				counts[i] = Absent() // A run of absent steps is smaller than one of zeros.
			}
		}
		return appendPacked(b, counts, false)
	}
	b = appendValues(b, len(g.Values), func(i int) float64 { return g.Values[i] })
	return appendValues(b, len(g.Counts), func(i int) float64 { return g.Counts[i] })
}

// A decoder reads an untrusted record. After a failure, its results are meaningless.
type decoder struct {
	b      []byte
	failed bool
}

// require fails the decoder unless ok is true. It reports whether the decoder is still valid.
func (d *decoder) require(ok bool) bool {
	d.failed = d.failed || !ok
	return !d.failed
}

// end returns an error unless exactly the whole record was read.
func (d *decoder) end() error {
	if !d.require(len(d.b) == 0) {
		return errRecord
	}
	return nil
}

// number reads a uvarint of at most limit.
func (d *decoder) number(limit int) int {
	v, n := binary.Uvarint(d.b)
	if !d.require(n > 0 && v <= uint64(limit)) {
		return 0
	}
	d.b = d.b[n:]
	return int(v)
}

func (d *decoder) bytes(n int) (b []byte) {
	if d.require(n <= len(d.b)) {
		b, d.b = d.b[:n], d.b[n:]
	}
	return b
}

func (d *decoder) text() string {
	return strings.ToValidUTF8(string(d.bytes(d.number(maxText))), "\uFFFD")
}

// labels reads labels. It overwrites b.
func (d *decoder) labels(b *labels.ScratchBuilder) labels.Labels {
	b.Reset()
	last := ""
	for range d.number(maxGrouping) {
		name := d.text()
		value := d.text()
		if !d.require(name > last && value != "") {
			return labels.EmptyLabels()
		}
		b.Add(name, value)
		last = name
	}
	return b.Labels()
}

// label returns the value of one of the labels that follow, and leaves them unread.
func (d *decoder) label(name string) (value []byte) {
	all := d.b
	for range d.number(maxGrouping) {
		n := d.bytes(d.number(maxText))
		v := d.bytes(d.number(maxText))
		if string(n) == name {
			value = v
		}
	}
	d.b = all
	return value
}

// encodedLabels reads labels without decoding or validating them.
func (d *decoder) encodedLabels() []byte {
	all := d.b
	for range 2 * d.number(maxGrouping) {
		d.bytes(d.number(maxText))
	}
	return all[:len(all)-len(d.b)]
}

// values reads n values.
func (d *decoder) values(n int, set func(i int, v float64)) {
	var last uint64
	for i := 0; i < n; {
		head := d.bytes(1)
		count := 1
		if d.failed {
			return
		}
		if leading, trailing := int(head[0]>>4), int(head[0]&15); head[0] == repeated {
			count = d.number(n - i)
		} else if d.require(leading+trailing < 8) {
			for at, c := range d.bytes(8 - leading - trailing) {
				last ^= uint64(c) << (8 * (trailing + at))
			}
		}
		for range count {
			set(i, math.Float64frombits(last))
			i++
		}
	}
}

// decodeSeries decodes a series, whose points must be in the order of time. It overwrites b.
func decodeSeries(record []byte, b *labels.ScratchBuilder) (s labelled.Series, _ error) {
	d := decoder{b: record}
	s.Labels = d.labels(b)
	s.Source = labelled.Source(d.text())
	s.Interval = time.Duration(d.number(int(maxInterval.Milliseconds()))) * time.Millisecond
	s.Points = make([]aggregate.Point, d.number(len(d.b))) // A time takes at least a byte.
	var last, distance int64
	for i := range s.Points {
		change, n := binary.Varint(d.b)
		distance += change
		t := last + distance
		if !d.require(n > 0 && -2*maxTime < t && t < 2*maxTime && (i == 0 || t > last)) {
			break
		}
		s.Points[i].T, last, d.b = t, t, d.b[n:]
	}
	d.values(len(s.Points), func(i int, v float64) { s.Points[i].V = v })
	if len(d.b) > 0 {
		s.Intervals = d.intervals()
	}
	return s, d.end()
}

// intervals decodes the output of [appendIntervals].
func (d *decoder) intervals() (all aggregate.Intervals) {
	n := d.number(len(d.b))
	for range n {
		from := int64(d.number(maxTime))
		length := time.Duration(d.number(int(maxInterval.Milliseconds()))) * time.Millisecond
		all = all.Add(from, length)
	}
	d.require(len(all) >= 2)
	return all
}

// decode overwrites the values of the part with those of a record, and returns the record's encoded labels.
func (g *Group) decode(o *Operation, record []byte) (encodedLabels []byte, _ error) {
	d := decoder{b: record}
	encodedLabels = d.encodedLabels()
	for _, values := range [][]float64{g.Values, g.Counts} {
		if o.Summary {
			d.packed(values)
		} else {
			d.values(len(values), func(i int, v float64) { values[i] = v })
		}
	}
	for i, n := range g.Counts {
		if IsAbsent(n) {
			g.Counts[i] = 0
		}
		d.require(g.Counts[i] >= 0)
	}
	return encodedLabels, d.end()
}
