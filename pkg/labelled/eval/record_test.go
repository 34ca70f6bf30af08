package eval

import (
	"bytes"
	"math"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

var average = Operation{Kind: Aggregate, End: 2000, Step: time.Second, Lookback: time.Minute, Operator: aggregate.Avg}

func someRecords() (series, part []byte) {
	name := labels.FromStrings("a", "b", "namespace", "shop")
	points := []aggregate.Point{{T: -1, V: 0}, {T: begin, V: math.NaN()}, {T: begin + 1, V: 0.1}, {T: begin + 9, V: 0.1}, {T: begin + 17, V: Absent()}}
	return appendSeries(nil, &labelled.Series{Labels: name, Source: labelled.Proc, Interval: slot, Points: points}),
		appendGroup(nil, &average, &Group{name, []float64{Absent(), math.Inf(-1), 3}, []float64{0, 1, 2}})
}

func TestMalformedRecords(t *testing.T) {
	series, part := someRecords()
	for _, c := range []struct {
		operation Operation
		record    []byte
	}{{Operation{Kind: Select}, series}, {average, part}} {
		m := NewMerger(c.operation, 100)
		for n := range c.record {
			if m.Add(c.record[:n]) == nil {
				t.Errorf("%s: accepted %d of %d bytes", c.operation.Kind, n, len(c.record))
			}
		}
		if m.Add(append(bytes.Clone(c.record), 0)) == nil || len(m.Series())+len(m.groups) > 0 {
			t.Errorf("%s: accepted an extra byte, or retained a malformed record", c.operation.Kind)
		}
		if err := m.Add(c.record); err != nil {
			t.Errorf("%s: %v", c.operation.Kind, err)
		}
	}
}

func FuzzRecord(f *testing.F) {
	series, part := someRecords()
	f.Add(series)
	f.Add(part)
	f.Add([]byte{0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f})
	f.Fuzz(func(t *testing.T, b []byte) {
		Filter{scope: new(Scope)}.Apply([][]byte{b})
		ranked := average
		ranked.Summary, ranked.Top = true, 1
		if m := NewMerger(ranked, 100); m.Add(b) == nil && len(m.Groups()) > 1 {
			t.Errorf("one record became %v", m.Groups())
		}
		var builder labels.ScratchBuilder
		if s, err := decodeSeries(b, &builder); err == nil && len(b) < maxText/3 { // Replacing invalid UTF-8 lengthens a text.
			encoded := appendSeries(nil, &s)
			if again, err := decodeSeries(encoded, &builder); err != nil || !bytes.Equal(appendSeries(nil, &again), encoded) {
				t.Errorf("%v became %v: %v", s, again, err)
			}
		}
		if m := NewMerger(average, 100); m.Add(b) == nil && len(m.Groups()[0].Values) != average.Steps() {
			t.Errorf("got %v", m.Groups())
		}
	})
}
