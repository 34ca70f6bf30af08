package export

import (
	"bytes"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

// A timeline has a character for each minute from 0 to 4: a digit for a value, x for a stale marker, or - for no point.
type timeline string

func (l timeline) points() (all []engine.FPoint) {
	for i, c := range l {
		if c != '-' {
			all = append(all, engine.FPoint{T: int64(i) * minute * 1000, F: float64(c - '0')})
		}
	}
	return all
}

func timelineOf(t *testing.T, s series) timeline {
	t.Helper()
	text := bytes.Repeat([]byte("-"), 5)
	for i, p := range s.points {
		if i > 0 && p.T <= s.points[i-1].T {
			t.Errorf("the points are out of order: %v", s.points)
		}
		c := byte('x')
		if !value.IsStaleNaN(p.F) {
			c = '0' + byte(p.F)
		}
		text[p.T/1000/minute] = c
	}
	return timeline(text)
}

func TestStaleMarkersOfSeries(t *testing.T) {
	// Minute 0 belongs to the previous batch.
	at := minutes{First: minute, Last: 4 * minute}
	for name, c := range map[string]struct{ found, continued, want timeline }{
		"goes on":                     {found: "12345", want: "-2345"},
		"begins":                      {found: "---45", want: "---45"},
		"ends":                        {found: "123--", want: "-23x-"},
		"ends in the last minute":     {found: "1234-", want: "-234x"},
		"ended with the last batch":   {found: "1----", want: "-x---"},
		"has a gap":                   {found: "12--5", want: "-2x-5"},
		"an agent continues it":       {found: "00---", continued: "00111", want: "-0---"},
		"an agent continues it later": {found: "00---", continued: "00--1", want: "-0x--"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSeries(engine.Series{Floats: c.found.points()}, at, c.continued.points())
			if got := timelineOf(t, s); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// The sender splits a request that is too large at any second. Each minute must then be in one half.
func TestSeriesWithinRange(t *testing.T) {
	whole := constant(labels.EmptyLabels(), 1, minutes{First: minute, Last: 3 * minute})
	for name, c := range map[string]struct {
		from, to int64
		want     timeline
	}{
		"all":                 {0, 240, "-111-"},
		"both ends count":     {120, 180, "--11-"},
		"between the minutes": {61, 179, "--1--"},
		"no full minute":      {61, 119, "-----"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := timelineOf(t, whole.within(delegation.MinutesIn(c.from, c.to))); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
