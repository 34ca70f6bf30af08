package export

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	engine "github.com/prometheus/prometheus/promql"
)

// pointBytes is the memory of a point.
const pointBytes = 16

// A series has the samples and stale markers to send, in order.
type series struct {
	labels labels.Labels
	points []engine.FPoint
}

// newSeries returns the points of a result in some minutes. It adds a stale marker a minute after each point that has no
// successor, unless continued has a point then.
func newSeries(found engine.Series, at minutes, continued []engine.FPoint) series {
	s := series{labels: found.Metric}
	for i, p := range found.Floats {
		if p.T >= at.first*1000 {
			s.points = append(s.points, p)
		}
		next := p.T + minute*1000
		isAtNext := func(p engine.FPoint) bool { return p.T == next }
		goesOn := slices.ContainsFunc(found.Floats[i+1:], isAtNext) || slices.ContainsFunc(continued, isAtNext)
		if !goesOn && next <= at.last*1000 {
			s.points = append(s.points, engine.FPoint{T: next, F: math.Float64frombits(value.StaleNaN)})
		}
	}
	return s
}

// constant returns a series with the same value in each minute.
func constant(l labels.Labels, v float64, at minutes) series {
	s := series{labels: l}
	for t := at.first; t <= at.last; t += minute {
		s.points = append(s.points, engine.FPoint{T: t * 1000, F: v})
	}
	return s
}

// within returns the part of s in some minutes.
func (s series) within(at minutes) series {
	for len(s.points) > 0 && s.points[0].T < at.first*1000 {
		s.points = s.points[1:]
	}
	for len(s.points) > 0 && s.points[len(s.points)-1].T > at.last*1000 {
		s.points = s.points[:len(s.points)-1]
	}
	return s
}

func (s series) bytes() int { return int(s.labels.ByteSize()) + len(s.points)*pointBytes }
