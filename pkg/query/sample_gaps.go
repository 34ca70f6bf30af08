package query

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// SampleGaps describes the requested slots of which a responding node has no samples. It is zero
// if the node lacks none.
type SampleGaps struct {
	// Why is the human-readable reason why the newest requested slots have no samples. It is
	// empty if they have, or if the kubelet responds.
	Why string
	// Newest is the slot of the node's newest sample, in Unix seconds, or 0 if it has none. It
	// is set with Why, as is Resolution, the node's sampling interval.
	Newest     int64
	Resolution time.Duration
	// Gaps are the periods without samples after which sampling has resumed.
	Gaps []Gap
}

// A Gap is a period without samples, from its first to its last slot in Unix seconds.
type Gap struct{ From, To int64 }

// leastGap is the longest time between two samples that is never a gap. A restart of the agent takes
// seconds, whatever the sampling interval.
const leastGap = 45 * time.Second

// IsGap reports whether there is a gap between the slots of two consecutive samples, in Unix seconds.
// That is so if they are more than [model.StaleSlots] slots apart, and more than 45 s.
func IsGap(before, after int64, resolution time.Duration) bool {
	return after-before > int64(max(leastGap, model.StaleSlots*resolution)/time.Second)
}

// Overlapping returns a copy of the gaps that overlap a period.
func Overlapping(gaps []Gap, from, to int64) []Gap {
	return slices.DeleteFunc(slices.Clone(gaps), func(g Gap) bool { return g.To < from || g.From > to })
}

// Add adds the sample gaps of another response of the same node.
func (s *SampleGaps) Add(other SampleGaps) {
	if other.Why != "" {
		s.Why, s.Newest, s.Resolution = other.Why, other.Newest, other.Resolution
	}
	s.Gaps = append(s.Gaps, other.Gaps...)
}

// Record adds the part of a node's sample gaps that concerns q to the coverage. Every operation uses
// this rule. A node whose newest sample precedes the requested range is missing. Any other silent
// node is behind once its newest values are stale; see [Request.AnyDelay].
func (s *SampleGaps) Record(c *coverage.Coverage, node string, q *Request) {
	if gaps := Overlapping(s.Gaps, q.From, q.To); len(gaps) > 0 {
		text := func(slot int64) string { return time.Unix(slot, 0).UTC().Format(time.RFC3339) }
		why := fmt.Sprintf("it has no samples from %s to %s", text(gaps[0].From), text(gaps[0].To))
		if slices.ContainsFunc(gaps, func(g Gap) bool { return g != gaps[0] }) {
			why += ", and in other periods"
		}
		m := coverage.Missing{Node: node, Outcome: coverage.NoSamples, Err: why}
		periods := make([]period.Period, len(gaps))
		for i, g := range gaps {
			periods[i] = period.Period{From: g.From, To: g.To + 1}
			m.GapEnd = max(m.GapEnd, periods[i].To)
		}
		c.Gaps = append(c.Gaps, m)
		c.AddGapPeriods(periods...)
	}
	if s.Why == "" {
		return
	}
	m := coverage.Missing{Node: node, Outcome: coverage.NoSamples, Err: s.Why}
	if s.Newest != 0 {
		m.Age = time.Duration(min(q.To, time.Now().Unix())-s.Newest) * time.Second
	}
	switch {
	case s.Newest < q.From:
		c.Answered--
		c.Missing = append(c.Missing, m)
	case q.AnyDelay && m.Age >= s.Resolution, m.Age > model.StaleSlots*s.Resolution:
		m.Outcome = coverage.Stale
		c.Behind = append(c.Behind, m)
		c.AddGapPeriods(period.Period{From: s.Newest + int64(s.Resolution/time.Second), To: q.To + 1})
	}
}

// recordSampleGaps records the sample gaps of each reply, except for nodes that are already missing.
func (a *Result) recordSampleGaps(q *Request, replies []Reply) {
	missing := make(map[string]bool, len(a.Coverage.Missing))
	for _, m := range a.Coverage.Missing {
		missing[m.Node] = true
	}
	for i := range replies {
		if r := &replies[i]; !missing[r.Node] {
			r.SampleGaps.Record(&a.Coverage, r.Node, q)
		}
	}
}
