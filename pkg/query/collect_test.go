package query

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// An aggregator's budget counts only the bytes of the responses, so a result must add little to them.
func TestCollectHoldsLittleMemory(t *testing.T) {
	const (
		pods = 20_000
		// maxChunkBytes leaves room above an encodedPart and its index, 56 bytes. A parsed Part takes about 200.
		maxChunkBytes = 80
	)
	replies := []Reply{{Node: "node-1"}}
	for i := range pods {
		pod := model.PodRef{Namespace: "shop", Name: fmt.Sprintf("checkout-7d9f8c6b54-%05d", pods-i), UID: fmt.Sprintf("%036d", i)}
		replies[0].Chunks = append(replies[0].Chunks, coded(t, pod, t0, 1, ""))
	}
	before := liveHeap()
	result := Collect(&Request{Query: model.Query{Pods: true, From: t0, To: t0}}, replies, coverage.Coverage{})
	if held := (liveHeap() - before) / pods; held > maxChunkBytes {
		t.Errorf("the result holds %d bytes for each chunk, want at most %d", held, maxChunkBytes)
	}
	runtime.KeepAlive(replies)

	parts := 0
	for p, err := range result.Parts {
		parts++
		if want := fmt.Sprintf("checkout-7d9f8c6b54-%05d", parts); err != nil || p.Chunk.Pod.Name != want {
			t.Fatalf("part %d is of pod %q, with error %v; want %q", parts, p.Chunk.Pod.Name, err, want)
		}
	}
	if parts != pods {
		t.Errorf("%d parts, want %d", parts, pods)
	}
}

// liveHeap returns the bytes of all reachable objects.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // The contents of a sync.Pool survive one collection.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
