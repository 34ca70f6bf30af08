package seriesset

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// The points of a selector must be those over which nodes compute functions.
func TestPointsOfSpans(t *testing.T) {
	account, err := budget.NewMemory(1<<30, 1<<30).Open(t.Context(), 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer account.Close()
	span := func(from, to int64, v float64) kubemetrics.Span {
		return kubemetrics.Span{Period: period.Period{From: from, To: to}, Value: v}
	}
	spans := []kubemetrics.Span{span(5, 30, 1), span(30, 33, 2), span(33, 34, 3), span(41, 45, 3), span(60, 101, 4)}
	pointsOf := func(s Sampling) (points []aggregate.Point) {
		set := &Set{Memory: account}
		if err := s.Add(set, labels.EmptyLabels(), spans); err != nil {
			t.Fatal(err)
		}
		for _, one := range set.Series {
			for i := range one.Len {
				points = append(points, one.At(i))
			}
		}
		return points
	}
	for start := int64(0); start < 110_000; start += 2500 {
		for end := start; end < 110_000; end += 2500 {
			want := slices.DeleteFunc(kubemetrics.Points(nil, spans, 10*time.Second), func(p aggregate.Point) bool { return p.T < start || p.T > end })
			for len(want) > 0 && want[0].IsStale() {
				want = want[1:]
			}
			if got := pointsOf(Sampling{Start: start, End: end, Slot: 10_000}); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("from %d to %d: got %v, want %v", start, end, got, want)
			}
		}
	}
	if got := fmt.Sprint(pointsOf(Sampling{Start: 42_000, End: 200_000, Slot: 10_000, Sparse: true})); got != "[{60000 4} {100000 4} {101000 NaN}]" {
		t.Errorf("sparse: %s", got)
	}
}
