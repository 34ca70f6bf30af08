package top

import (
	"encoding/binary"
	"errors"
	"math"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A record is a summary in varints. It is not JSON, because an aggregator may decode one for each pod of
// the cluster. The last record of a node has no name: it holds the sum, and current counts the items that
// the node has left out.

// maxCount limits the counts in a record, so that their sums do not overflow.
const maxCount = math.MaxInt32

// weightedMark begins the record of a weighted request. It is followed by the unit and the last slot of each
// track. A record of 52dc209 begins with the length of a name, and its unit is [Request.Resolution].
const weightedMark = -1

// boundsMark precedes the record of a group that has the bounds of each track after its curve.
const boundsMark = -2

// probedMark begins the record of a probe. It is followed by the probe's index, and the sum in each of its slots.
const probedMark = -3

// synopsisMark precedes the record of a group's synopsis.
const synopsisMark = -4

var errCorrupt = errors.New("corrupt summary of a ranking")

// appendRecord appends the record of a summary.
func (r *Request) appendRecord(b []byte, s *summary) []byte {
	units := [2]int64{r.Resolution, r.Resolution}
	if s.isSynopsis {
		b = appendNumbers(b, synopsisMark)
	}
	if s.tracks[cpu].bounds != nil {
		b = appendNumbers(b, boundsMark)
	}
	if r.Weighted {
		b = appendNumbers(b, weightedMark)
		for m := range s.tracks {
			units[m] = s.tracks[m].unit()
			b = appendNumbers(b, units[m], s.tracks[m].lastSlot)
		}
	}
	for _, name := range []string{s.namespace, s.name, s.container, string(s.kind), string(s.workload.Kind), s.workload.Name} {
		b = append(binary.AppendVarint(b, int64(len(name))), name...)
	}
	b = appendSet(appendNumbers(b, int64(s.restarts), int64(s.oomKills), int64(s.current), flag(s.exists)), s.absent)
	for m := range s.tracks {
		t, unit := &s.tracks[m], float64(units[m])
		b = appendNumbers(appendSet(b, t.sampled), whole(t.total/unit), whole(t.last), flag(t.hasLast), whole(t.low), whole(t.peak), t.peakAt)
		if r.hasMaxima(s) {
			unit = 1
		}
		b = appendCurve(b, &t.curve, unit)
		if t.bounds != nil {
			b = appendNumbers(b, t.bounds.interval)
			b = appendCurve(b, &t.bounds.above, unit)
			b = appendCurve(b, &t.bounds.below, unit)
		}
	}
	if s.use != nil {
		b = s.use.Append(b, usage.Container{})
	}
	return b
}

func appendCurve(b []byte, c *curve, unit float64) []byte {
	b = appendNumbers(b, int64(c.first), int64(len(c.values)))
	return appendValues(b, c.values, unit)
}

// appendValues appends each value as its difference from the previous one.
func appendValues(b []byte, values []float64, unit float64) []byte {
	var before int64
	for _, v := range values {
		next := whole(v / unit)
		b = binary.AppendVarint(b, next-before)
		before = next
	}
	return b
}

// appendProbed appends the record of a probe.
func appendProbed(b []byte, index int, sums []float64) []byte {
	b = appendNumbers(b, probedMark, int64(index))
	return appendValues(b, sums, 1)
}

// probeSums holds the sum in each slot of some probes.
type probeSums struct {
	mu      sync.Mutex // guards the values
	byProbe [][]float64
}

// add adds a record to the sums of its probe. It adds nothing if the record is corrupt. It ignores other
// records, which an older agent sends if it has replaced that of the first run.
func (p *probeSums) add(record []byte) error {
	d := decoder{rest: record}
	if !d.skip(probedMark) {
		return nil
	}
	into := p.byProbe[d.number(0, int64(len(p.byProbe)-1))]
	values := d.values(int64(len(into)), 1)
	if d.failed || len(d.rest) > 0 {
		return errCorrupt
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, v := range values {
		into[i] += v
	}
	return nil
}

// unit returns the seconds by which a record divides the sums of a track, so that they fit in 62 bits. It
// is 1 up to a terabyte for seven weeks.
func (t *track) unit() int64 {
	largest := t.total
	for _, v := range t.curve.values {
		largest = max(largest, v)
	}
	if t.bounds != nil {
		for _, v := range t.bounds.above.values {
			largest = max(largest, v)
		}
	}
	return whole(largest/(1<<62)) + 1
}

// hasMaxima reports whether the curves of a summary hold maxima. Those of a node's sum never do.
func (r *Request) hasMaxima(s *summary) bool { return s.isSynopsis || (r.maxima() && s.name != "") }

func whole(v float64) int64 { return int64(min(v, 1<<62)) }

func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func appendSet(b []byte, s period.Set) []byte {
	b = appendNumbers(b, int64(len(s)))
	var before int64
	for _, p := range s {
		b, before = appendNumbers(b, p.From-before, p.To-p.From), p.To
	}
	return b
}

// read decodes a record. It does not panic on any input, and does not retain b.
func (r *Request) read(b []byte) (*summary, error) {
	d, s := decoder{rest: b}, new(summary)
	s.isSynopsis = d.skip(synopsisMark)
	hasBounds := d.skip(boundsMark)
	sent := *r // the request as the node has run it
	sent.Weighted = d.skip(weightedMark)
	buckets := int64(sent.buckets().n)
	units := [2]int64{r.Resolution, r.Resolution}
	if sent.Weighted {
		for m := range s.tracks {
			units[m] = d.number(1, math.MaxInt64)
			s.tracks[m].lastSlot = d.number(0, r.End)
		}
	}
	s.key = key{d.name(), d.name(), d.name(), state.Kind(d.name())}
	s.workload = state.Owner{Kind: state.Kind(d.name()), Name: d.name()}
	s.restarts, s.oomKills, s.current = int(d.number(0, maxCount)), int(d.number(0, maxCount)), int(d.number(0, maxCount))
	s.exists, s.absent = d.number(0, 1) == 1, d.set(r)
	for m := range s.tracks {
		t, unit := &s.tracks[m], float64(units[m])
		t.sampled = d.set(r)
		t.total = d.value() * unit
		t.last, t.hasLast = d.value(), d.number(0, 1) == 1
		t.low, t.peak, t.peakAt = d.value(), d.value(), d.number(0, r.End)
		if r.hasMaxima(s) {
			unit = 1
		}
		t.curve = d.curve(buckets, unit)
		if hasBounds {
			t.bounds = &bounds{interval: d.number(flag(len(t.sampled) > 0), model.BlockSeconds)}
			t.bounds.above = d.curve(buckets, unit)
			t.bounds.below = d.curve(buckets, unit)
		}
	}
	if d.failed {
		return nil, errCorrupt
	}
	if len(d.rest) > 0 {
		s.use = new(usage.Use)
		if _, err := s.use.Read(d.rest); err != nil {
			return nil, err
		}
	}
	if !sent.Weighted {
		r.weigh(s, sent.buckets())
	}
	return s, nil
}

// A decoder returns zeros after its first failure.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number(lowest, highest int64) int64 {
	n, size := binary.Varint(d.rest)
	if size <= 0 || n < lowest || n > highest {
		d.rest, d.failed = nil, true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// skip reports whether the next number is n, and consumes it if so.
func (d *decoder) skip(n int64) bool {
	next, size := binary.Varint(d.rest)
	if size <= 0 || next != n {
		return false
	}
	d.rest = d.rest[size:]
	return true
}

func (d *decoder) value() float64 { return float64(d.number(0, math.MaxInt64)) }

// values reads the output of [appendValues]. It avoids [decoder.number], because they are most of a record.
func (d *decoder) values(n int64, unit float64) []float64 {
	values := make([]float64, n)
	rest := d.rest
	var v int64
	for i := range values {
		difference, size := binary.Varint(rest)
		v += difference
		if size <= 0 || v < 0 { // An overflow is negative too.
			d.rest, d.failed = nil, true
			return nil
		}
		rest = rest[size:]
		values[i] = float64(v) * unit
	}
	d.rest = rest
	return values
}

// curve reads a curve on a grid of some buckets.
func (d *decoder) curve(buckets int64, unit float64) curve {
	first := d.number(0, buckets)
	n := d.number(0, buckets-first)
	return curve{first: int(first), values: d.values(n, unit)}
}

func (d *decoder) name() string {
	n := d.number(0, int64(len(d.rest)))
	if n > int64(len(d.rest)) {
		d.rest, d.failed = nil, true
		return ""
	}
	name := string(d.rest[:n])
	d.rest = d.rest[n:]
	return name
}

// set reads slots that begin in a request's period. No slot is longer than a block.
func (d *decoder) set(r *Request) period.Set {
	s := make(period.Set, d.number(0, int64(len(d.rest)/2)))
	var before int64
	for i := range s {
		s[i].From = before + d.number(max(1, r.From-before), r.End+model.BlockSeconds-before)
		s[i].To = s[i].From + d.number(1, r.End+model.BlockSeconds-s[i].From)
		before = s[i].To
	}
	return s
}
