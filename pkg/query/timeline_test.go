package query

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestFetchReadsTheTimelineFirst(t *testing.T) {
	sampled := []int64{15, 30, 45, 60, 75, 120, 135, 180, 300}
	b := chunk.NewBuilder(chunk.Header{Resolution: 15 * time.Second})
	for _, slot := range sampled {
		var s model.Sample
		s.Set(model.Measured, uint64(slot))
		if slot == 75 { // a repetition of the previous sample
			s.Set(model.Measured, 60)
		}
		if slot%60 == 0 || slot == 75 {
			s.Set(model.RootFS, 1)
		}
		if err := b.Append(slot, []model.Sample{s}); err != nil {
			t.Fatal(err)
		}
	}
	for volumes, want := range map[bool][]int64{false: sampled, true: {60, 120, 180, 300}} {
		q := Request{Query: model.Query{Pods: true, Volumes: volumes, To: 899}, Ends: true}
		var pods []bool
		held := 0
		reply, err := q.Fetch(q.Query, func(n int) bool { held += n; return true }, func(q model.Query, reserve func(int) bool) (Reply, error) {
			reserve(10)
			if pods = append(pods, q.Pods); q.Pods {
				return Reply{Chunks: [][]byte{nil}}, nil
			}
			return Reply{Chunks: [][]byte{b.AppendChunk(nil)}}, nil
		})
		if err != nil || held != 10 || !slices.Equal(pods, []bool{false, true}) {
			t.Fatalf("error %v, %d bytes held, queries for pods: %v", err, held, pods)
		}
		for slot := int64(0); slot < 400; slot++ {
			i, _ := slices.BinarySearch(want, slot+1)
			if got, ok := reply.Timeline.After(slot); ok != (i < len(want)) || ok && got != want[i] {
				t.Fatalf("volumes %v: After(%d) = %d, %v; want the next of %v", volumes, slot, got, ok, want)
			}
		}
	}
}
