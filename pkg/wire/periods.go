package wire

import "github.com/rollcall-metrics/rollcall/pkg/period"

// NewPeriods encodes a set for [Header.Periods].
func NewPeriods(s period.Set) *Periods {
	bounds := make([]int64, 0, 2*len(s))
	for _, p := range s {
		bounds = append(bounds, p.From, p.To)
	}
	return &Periods{Bounds: bounds}
}

// PeriodSet returns the periods for which the agent stores the node's history. ok is false if the
// agent does not report them, which differs from an empty set.
func (x *Header) PeriodSet() (s period.Set, ok bool) {
	bounds := x.GetPeriods().GetBounds()
	periods := make([]period.Period, len(bounds)/2)
	for i := range periods {
		periods[i] = period.Period{From: bounds[2*i], To: bounds[2*i+1]}
	}
	return period.Of(periods...), x.GetPeriods() != nil
}
