package approximation

import (
	"math"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

func TestStitchCounter(t *testing.T) {
	const minute, none = 60_000, -1
	each := func(values ...float64) PointsByLabels {
		var points []aggregate.Point
		for i, v := range values {
			if v != none {
				points = append(points, aggregate.Point{T: int64(i+1) * minute, V: v})
			}
		}
		return PointsByLabels{labels.EmptyLabels(): points}
	}
	steady, gap := each(10, 20, 30, 40, 50, 60), period.Period{From: 3 * minute, To: 5 * minute}
	for name, tc := range map[string]struct {
		collected, approximation PointsByLabels
		off                      period.Period
		window                   int64
		want                     []float64
	}{
		"switched on":       {each(none, none, none, 500, 501, 502), steady, period.Period{To: 4 * minute}, 0, []float64{470, 480, 490, 500, 501, 502}},
		"switched off":      {each(1, 2, 3), steady, period.Period{From: 4 * minute, To: endless}, 0, []float64{1, 2, 3, 13, 23, 33}},
		"a gap is scaled":   {each(1, 2, none, none, 5, 6), steady, gap, 0, []float64{1, 2, 3, 4, 5, 6}},
		"a long window":     {each(1, 2, none, none, 5, 6), steady, gap, 5 * minute, []float64{1, 2, 3, 4, 5, 6}},
		"a short window":    {each(1, 2, none, none, 5, 6), steady, gap, minute, []float64{1, 2, 12, 22, 32, 33}},
		"a later reboot":    {each(1, 2, none, none, 5, 1), steady, gap, minute, []float64{1, 2, 12, 22, 32, 1}},
		"a reboot in a gap": {each(100, 101, none, none, 12, 13), each(10, 20, 30, 5, 15, 25), gap, 0, []float64{100, 101, 111, 2, 12, 13}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []float64
			s := Stitcher{Reach: minute, Counter: true, Window: tc.window}
			for _, p := range s.Stitch(tc.collected, tc.approximation, period.Set{tc.off})[labels.EmptyLabels()] {
				got = append(got, math.Round(p.V*1e6)/1e6)
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}
