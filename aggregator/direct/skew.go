package direct

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A skew records the slots whose measurements are dated too far from them. The aggregator's clock gives the
// slots and the node's clock the measurements, so only a client of the latter lacks these samples.
type skew struct {
	slots period.Set
	// ahead is how far the newest measurement was ahead in the last of these slots.
	ahead time.Duration
	// late holds the single late slots, which are not in slots. Copies of a skew share it.
	late []lateSlot
	// wasOff is set if the last measurement was too old or too new.
	wasOff bool
}

// A lateSlot has an old measurement, unlike the slots around it. The kubelet was slow, so no sample is misplaced.
type lateSlot struct {
	period.Period
	// expires is when its measurement leaves the lookback, in Unix seconds.
	expires int64
	// next and afterNext are the times of the two following measurements, in Unix seconds, or 0 until they are read.
	next, afterNext int64
}

// affects reports whether a result may lack the node, if it reads the slots of p and evaluates them until a time.
func (l lateSlot) affects(p period.Period, until int64) bool {
	if p.To <= l.To { // The result lacks the next slot, as the newest values do.
		return until >= l.expires
	}
	// A rate over the lookback needs two measurements. The previous one expires a slot earlier.
	isOverdue := func(measured, due int64) bool { return until >= due && (measured == 0 || measured > due) }
	return isOverdue(l.next, l.expires-(l.To-l.From)) || isOverdue(l.afterNext, l.expires)
}

// observe records the slot of a scrape if its newest measurement is in the future, or too old.
func (s *skew) observe(slot int64, resolution time.Duration, scrape *model.Scrape) {
	newest := newestMeasurement(scrape)
	if newest == 0 {
		return
	}
	measured := time.Unix(newest, 0)
	ahead := time.Until(measured)
	// A slot is the newest until the next is visible, which takes less than two slots from its start.
	replaced := time.Unix(slot, 0).Add(2 * resolution)
	tooOld := replaced.Sub(measured) > summary.Lookback(resolution)
	tooNew := ahead > 0 && query.ClockIsOff(ahead, resolution)
	isOff := tooOld || tooNew
	s.settleLate(newest, isOff)
	during := period.Period{From: slot, To: slot + int64(resolution/time.Second)}
	switch {
	case tooOld && !s.wasOff:
		expires := measured.Add(summary.Lookback(resolution)).Unix()
		s.late = append(slices.Clip(s.late), lateSlot{Period: during, expires: expires})
		s.ahead = ahead
	case isOff:
		s.slots = s.slots.Union(period.Set{during})
		s.ahead = ahead
	}
	s.wasOff = isOff
}

// settleLate records a measurement that follows late slots. If the very next one is off too, the slot was not a single one.
func (s *skew) settleLate(measured int64, isOff bool) {
	last := len(s.late) - 1
	if isOff && last >= 0 && s.late[last].next == 0 {
		s.slots = s.slots.Union(period.Set{s.late[last].Period})
		s.late = s.late[:last]
	}
	s.late = slices.Clone(s.late)
	for i, l := range s.late {
		switch {
		case l.next == 0:
			s.late[i].next = measured
		case l.afterNext == 0 && measured > l.next:
			s.late[i].afterNext = measured
		}
	}
}

// newestMeasurement returns the time of the newest sample that has a value, in Unix seconds, or 0. The node of a
// virtual kubelet may have only a time.
func newestMeasurement(scrape *model.Scrape) (newest int64) {
	for _, g := range scrape.Groups {
		for i := range g.Samples {
			sample := &g.Samples[i]
			if sample.Present()&^(1<<model.Measured) == 0 {
				continue
			}
			at, _ := sample.Get(model.Measured)
			newest = max(newest, int64(at))
		}
	}
	return newest
}

// expire forgets the slots before a time, in Unix seconds.
func (s *skew) expire(before int64) {
	s.slots = slices.DeleteFunc(slices.Clone(s.slots), func(p period.Period) bool { return p.To <= before })
	s.late = slices.DeleteFunc(slices.Clone(s.late), func(l lateSlot) bool { return l.To <= before })
}

// String describes the last offset.
func (s *skew) String() string {
	text := fmt.Sprintf("its newest measurement was %s this aggregator's clock; check the clocks of both nodes", query.DescribeOffset(s.ahead))
	if s.ahead < 0 {
		text += ", and that its kubelet still measures"
	}
	return text
}

// Skewed returns the parts of p in which the measurements of a node are dated too far from their slots. until is
// the last time that the query evaluates, in Unix seconds.
func (r *Reader) Skewed(node string, p period.Period, until int64) (all []coverage.Absence) {
	n := r.current.Load().nodes[node]
	if n == nil {
		return nil
	}
	s := n.history.skewed()
	slots := s.slots
	for _, l := range s.late {
		if l.affects(p, until) {
			slots = slots.Union(period.Set{l.Period})
		}
	}
	for _, part := range slots.Within(p) {
		all = append(all, coverage.Absence{Node: node, From: part.From, To: part.To, Why: coverage.WrongClock, Err: s.String()})
	}
	return all
}
