package recording

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A rule that records its own time shows which sample each step finds.
func TestStepsFindTheLastSample(t *testing.T) {
	const lookback, lifetime = 60_000, 300_000
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(seconds ...int64) int64 { return seconds[random.IntN(len(seconds))] * 1000 }
	for range 3000 {
		interval, offset := pick(10, 60, 150, 600), pick(0, 25, 120)
		s := Schedule{time.Duration(interval) * time.Millisecond, time.Duration(offset) * time.Millisecond}
		history := History{Start: 1e6 + random.Int64N(1e6), Now: 2e6 + random.Int64N(2e6)}
		steps := seriesset.Steps{Start: random.Int64N(4e6), Every: pick(0, 7, 60, 97, 300, 1200)}
		steps.End = steps.At(random.IntN(20))
		l := Lookup{Steps: steps, Evaluated: s.Before(steps, history), Lifetime: lifetime, Lookback: lookback}
		var values []promql.FPoint
		for _, at := range l.Evaluated {
			for i := range at.Count() {
				values = append(values, promql.FPoint{T: at.At(i), F: float64(at.At(i))})
			}
		}
		var points []aggregate.Point
		if len(values) > 0 {
			points = l.Points(values)
		}
		for i := range steps.Count() {
			step := steps.At(i)
			want := min(step+offset, history.Now)/interval*interval - offset
			if want < history.Start || step-want >= lifetime {
				want = 0
			}
			var got int64
			if found := aggregate.Between(points, step-lookback+1, step); len(found) > 0 && !found[len(found)-1].IsStale() {
				got = int64(found[len(found)-1].V)
			}
			if got != want {
				t.Fatalf("%+v, %+v, %+v: the step %d finds %d, want %d", s, history, steps, step, got, want)
			}
		}
	}
}

func TestLongRangesEvaluateOncePerStep(t *testing.T) {
	steps := seriesset.Steps{Start: 1e9, End: 1e9 + 250*4838_000, Every: 4838_000}
	evaluations := 0
	for _, at := range (Schedule{Interval: 30 * time.Second}).Before(steps, History{Now: 3e9}) {
		evaluations += at.Count()
	}
	if evaluations < steps.Count() || evaluations > steps.Count()+1 {
		t.Errorf("got %d evaluations for %d steps", evaluations, steps.Count())
	}
}
