package seriesset

import (
	"testing"

	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Seek finds the first point at or after a time from every position, and never moves back.
func TestSeek(t *testing.T) {
	const points, interval = 20, 10
	s := &Series{Len: points, At: func(i int) aggregate.Point { return aggregate.Point{T: int64(i) * interval} }}
	for first := int64(0); first <= points*interval; first += interval / 2 {
		for second := int64(0); second <= points*interval; second += interval / 2 {
			it := s.Iterator(nil)
			it.Seek(first)
			found := it.Seek(second) != chunkenc.ValNone
			want := (max(first, second) + interval - 1) / interval * interval
			if found != (want < points*interval) {
				t.Fatalf("Seek(%d), Seek(%d): found = %v", first, second, found)
			}
			if found && it.AtT() != want {
				t.Fatalf("Seek(%d), Seek(%d): at %d, want %d", first, second, it.AtT(), want)
			}
		}
	}
}
