package snapshot

import (
	"hash/maphash"
	"iter"
	"runtime"
	"slices"
)

const (
	// prefetchBatch is how many pods are fetched together: more than a processor can wait for
	// at a time, and few enough to stay in its first cache.
	prefetchBatch = 32
	cacheLine     = 64 // bytes
)

// Prefetched yields the pods in their order, each when its chunk is in the processor's cache.
// where returns a pod's node and name, or the zero NodeView if there is nothing to fetch.
//
// Pods that follow each other by name are on different nodes, and so all over the memory.
// Finding one is a chain of cache misses, which takes longer than decoding it. Taken step by
// step for a batch of pods, the misses overlap.
func Prefetched[Pod any](pods []Pod, where func(Pod) (NodeView, string)) iter.Seq[Pod] {
	return func(yield func(Pod) bool) {
		searches := make([]search, 0, prefetchBatch)
		for batch := range slices.Chunk(pods, prefetchBatch) {
			searches = searches[:0]
			for _, p := range batch {
				if n, name := where(p); n.seen != nil && n.answer != nil && name != "" {
					searches = append(searches, search{in: n.answer, pod: name})
				}
			}
			prefetch(searches)
			for _, p := range batch {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// A search is for the chunk of a pod in an answer.
type search struct {
	in    *answer
	pod   string
	at    int // index of in.pods; negative: none
	chunk []byte
}

// prefetch reads what [answer.find] and a decoder are going to read. Go has no instruction
// for that.
func prefetch(searches []search) {
	var read byte
	for i := range searches {
		if s := &searches[i]; len(s.in.sums) > 0 {
			read += s.pod[0] + byte(s.in.sums[0]+s.in.sums[len(s.in.sums)-1])
		}
	}
	for i := range searches {
		s := &searches[i]
		s.at = slices.Index(s.in.sums, uint32(maphash.String(seed, s.pod)))
	}
	for i := range searches {
		if s := &searches[i]; s.at >= 0 {
			s.chunk = s.in.pods[s.at]
		}
	}
	for i := range searches {
		if b := searches[i].chunk; len(b) > 0 { // most have three lines or four
			last := len(b) - 1
			read += b[0] + b[min(cacheLine, last)] + b[min(2*cacheLine, last)] + b[last]
		}
	}
	runtime.KeepAlive(read)
}
