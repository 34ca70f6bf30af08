package placement

import (
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A stock holds a set of periods for each kind of data. It is immutable.
type stock [3]period.Set

// The indexes of a stock.
const (
	samples = iota
	states
	series
)

// stockOf returns the periods of samples, and those that an agent has reported of the other kinds.
func stockOf(sampled period.Set, others *inventory.Kinds) stock {
	return stock{sampled, others.States.Periods, others.Series.Periods}
}

// combine applies f to the periods of each kind.
func (s stock) combine(other stock, f func(a, b period.Set) period.Set) stock {
	for kind := range s {
		s[kind] = f(s[kind], other[kind])
	}
	return s
}

func (s stock) union(other stock) stock     { return s.combine(other, union) }
func (s stock) intersect(other stock) stock { return s.combine(other, intersect) }
func (s stock) subtract(other stock) stock  { return s.combine(other, period.Set.Subtract) }
func (s stock) contains(other stock) bool   { return other.subtract(s).empty() }
func (s stock) empty() bool                 { return len(s[samples])+len(s[states])+len(s[series]) == 0 }
func (s stock) seconds() int64 {
	return s[samples].Seconds() + s[states].Seconds() + s[series].Seconds()
}

func (s stock) within(p period.Period) stock {
	for kind := range s {
		s[kind] = s[kind].Within(p)
	}
	return s
}

// wantedBy returns the part of s that an agent would keep. It has evicted all blocks before a time, and those
// that its report names. An agent that reports only samples is sent the other kinds along with them.
func (s stock) wantedBy(evictedBefore int64, reported *inventory.Kinds) stock {
	s = s.within(period.Period{From: evictedBefore, To: register.Forever})
	if !reported.Known {
		return stock{samples: s[samples]}
	}
	s[states] = s[states].Within(period.Period{From: reported.States.EvictedBefore, To: register.Forever})
	s[series] = s[series].Within(period.Period{From: reported.Series.EvictedBefore, To: register.Forever})
	return s
}
