package filestore

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"testing"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// listBlocks adds blocks to the store's list, but not to its disk.
func (s *Store) listBlocks(node string, count int64, kinds ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.newCopy(node)
	s.copies[node] = c
	for i := range count {
		for _, kind := range kinds {
			id := ID{kind, ring.BlockID{Period: period.Period{From: start + i*block, To: start + (i+1)*block}}}
			s.add(c, &file{ID: id, path: c.dir + "/" + id.fileName()}, nil)
		}
	}
}

func liveHeap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkIdleMinute measures the work on the lists of blocks in an agent with a restored copy, two other
// copies and two followers. It omits the disk and the network, whose cost does not depend on the retention.
func BenchmarkIdleMinute(b *testing.B) {
	for _, days := range []int64{1, 14} {
		b.Run(fmt.Sprint(days, "d"), func(b *testing.B) {
			a := newAgent(b, "own", ample)
			before := liveHeap()
			for _, node := range []string{"own", "a", "b"} {
				a.listBlocks(node, days*96, kindSamples, KindSeries)
			}
			followers := map[string]*sender{}
			for _, node := range []string{"a", "b"} {
				followers[node] = a.newSender(io.Discard, "own", a.Want("own"))
			}
			heap := liveHeap() - before
			for b.Loop() {
				for node, follower := range followers {
					c := a.copyOf(node)
					for range 8 { // four slots, each with samples and series
						must(b, follower.files(context.Background(), nil))
						a.mu.Lock()
						a.grown(c, c.files[len(c.files)-1], nil)
						a.mu.Unlock()
					}
					a.Copies() // for each of two aggregators
				}
				a.tidy()
			}
			b.ReportMetric(heap/1024, "heap-KiB")
		})
	}
}
