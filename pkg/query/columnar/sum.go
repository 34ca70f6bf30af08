package columnar

import (
	"math/bits"
	"sort"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Sum adds the values of o to those of s, slot by slot. Both series must be
// sorted and have the same metrics. s stays sorted.
func (s *Series) Sum(o *Series) { s.merge(o, false) }

// Fill is like Sum, but leaves the values that s already has unchanged.
func (s *Series) Fill(o *Series) { s.merge(o, true) }

func (s *Series) merge(o *Series, onlyAbsent bool) {
	if o.Len() == 0 {
		return
	}
	if s.Len() == 0 {
		s.points = append(s.points, o.points...)
		s.values = append(s.values[:0], o.values...)
		return
	}
	added := make([]Point, 0, model.BlockSeconds/15) // a block at the default interval needs no allocation
	i := sort.Search(s.Len(), func(i int) bool { return s.points[i].Slot >= o.points[0].Slot })
	for j := range o.points {
		p := &o.points[j]
		for i < s.Len() && s.points[i].Slot < p.Slot {
			i++
		}
		if i == s.Len() || s.points[i].Slot != p.Slot {
			added = append(added, Point{p.Slot, p.Has, p.Interval, p.start, len(s.values)})
			s.values = append(s.values, o.Values(p)...)
			continue
		}
		sum := &s.points[i]
		adds := p.Has
		if onlyAbsent {
			adds &^= sum.Has
		}
		for ; adds != 0; adds &= adds - 1 {
			col := bits.TrailingZeros32(adds)
			s.values[sum.at+col] += o.values[p.at+col]
		}
		i++
		sum.Has, sum.start = sum.Has|p.Has, max(sum.start, p.start)
	}
	// Merge the new points from the end, so that each old point moves once.
	old := s.Len()
	s.points = append(s.points, added...)
	for n := len(added); n > 0; {
		if to := old + n - 1; old > 0 && s.points[old-1].Slot > added[n-1].Slot {
			s.points[to], old = s.points[old-1], old-1
		} else {
			s.points[to], n = added[n-1], n-1
		}
	}
}
