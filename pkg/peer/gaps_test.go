package peer

import (
	"iter"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

func TestGapsAfterTheClockWasSetBack(t *testing.T) {
	var g gaps
	expect := func(now int64, slots []int64, want ...query.Gap) {
		t.Helper()
		b := chunk.NewBuilder(chunk.Header{Block: 900, Resolution: 15 * time.Second})
		samples := make([]model.Sample, 1)
		samples[0].Set(model.CPU, 1)
		for _, slot := range slots {
			if err := b.Append(slot, samples); err != nil {
				t.Fatal(err)
			}
		}
		read := func(model.Query) iter.Seq2[[]byte, error] {
			return func(yield func([]byte, error) bool) { yield(b.AppendChunk(nil), nil) }
		}
		g.update(read, period.Set{{From: 900, To: 1800}}, 0, now, now)
		if got := g.within(0, math.MaxUint32); !slices.Equal(got, want) {
			t.Errorf("at %d: got %v, want %v", now, got, want)
		}
	}
	expect(1520, []int64{900, 1500, 1515}, query.Gap{From: 915, To: 1485})
	expect(920, []int64{900, 915, 1500, 1515})
	expect(1210, []int64{900, 915, 1200, 1500, 1515}, query.Gap{From: 930, To: 1185})
}
