package export

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

// pointBytes is the memory of a point.
const pointBytes = 16

// A series has the samples and stale markers to send, in order.
type series struct {
	labels labels.Labels
	points []engine.FPoint
}

// newSeries returns the points of a result in some minutes. It adds a stale marker a minute after each point that has no
// successor, unless continued has a point then. See also [delegation.MarkerLead].
func newSeries(found engine.Series, at minutes, continued []engine.FPoint) series {
	s := series{labels: found.Metric}
	lead := delegation.MarkerLead(found.Metric.Get(model.NameLabel))
	for i, p := range found.Floats {
		if p.T >= at.First*1000 {
			s.points = append(s.points, p)
		}
		next := p.T + minute*1000
		isAtNext := func(p engine.FPoint) bool { return p.T == next }
		goesOn := slices.ContainsFunc(found.Floats[i+1:], isAtNext) || slices.ContainsFunc(continued, isAtNext)
		if !goesOn && next <= at.Last*1000 {
			s.points = append(s.points, engine.FPoint{T: next - lead, F: math.Float64frombits(value.StaleNaN)})
		}
	}
	return s
}

// hasEnd reports whether a result lacks a point in some minute after its first point.
func hasEnd(s engine.Series, at minutes) bool {
	if len(s.Floats) == 0 {
		return false
	}
	return int64(len(s.Floats)) <= (at.Last-s.Floats[0].T/1000)/minute
}

// constant returns a series with the same value in each minute.
func constant(l labels.Labels, v float64, at minutes) series {
	s := series{labels: l}
	for t := at.First; t <= at.Last; t += minute {
		s.points = append(s.points, engine.FPoint{T: t * 1000, F: v})
	}
	return s
}

// within returns the part of s in some minutes, including a marker just before the first.
func (s series) within(at minutes) series {
	for len(s.points) > 0 && s.points[0].T <= (at.First-minute)*1000 {
		s.points = s.points[1:]
	}
	for len(s.points) > 0 && s.points[len(s.points)-1].T > at.Last*1000 {
		s.points = s.points[:len(s.points)-1]
	}
	return s
}

func (s series) bytes() int { return int(s.labels.ByteSize()) + len(s.points)*pointBytes }
