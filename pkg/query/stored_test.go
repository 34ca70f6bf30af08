package query_test

import (
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	storedPods, storedBlocks = 12, 1500
	slotsPerBlock            = model.BlockSeconds / 15
)

// storedChunks returns about 10 MiB of chunks. Pod i begins in block i, and random values do not compress.
func storedChunks(t *testing.T) (all []chunk.Chunk, encoded [][]byte) {
	var b chunk.Builder
	for block := range int64(storedBlocks) {
		for pod := range min(storedPods, block+1) {
			ref := model.PodRef{Namespace: fmt.Sprint("ns-", pod%2), Name: fmt.Sprintf("web-%02d", pod), UID: fmt.Sprint(block / 1000)}
			b.Reset(chunk.Header{Pod: ref, Block: (block + 1) * model.BlockSeconds, Resolution: 15 * time.Second})
			for slot := range int64(slotsPerBlock) {
				sample := model.Sample{Name: "app"}
				sample.Set(model.CPU, rand.Uint64N(1<<50))
				sample.Set(model.WorkingSet, rand.Uint64N(1<<50))
				if err := b.Append(b.Header().Block+15*slot, []model.Sample{sample}); err != nil {
					t.Fatal(err)
				}
			}
			encoded = append(encoded, b.AppendChunk(nil))
			c, err := chunk.Parse(encoded[len(encoded)-1])
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, c)
		}
	}
	return all, encoded
}

func TestStoredReadsLargeSelectionsInParts(t *testing.T) {
	all, encoded := storedChunks(t)
	errDisk := errors.New("disk")
	var reads int
	var unreadable string
	stored := query.Stored{Node: "a", Chunks: func(q model.Query) iter.Seq2[[]byte, error] {
		reads++
		return func(yield func([]byte, error) bool) {
			for i, c := range all {
				if c.Block+model.BlockSeconds > q.From && c.Block <= q.To && !yield(encoded[i], nil) {
					return
				}
			}
			if unreadable != "" && q.Span.First.Name == unreadable {
				yield(nil, errDisk)
			}
		}
	}}
	read := func(to int64) (series []string, err error) {
		reads = 0
		q := query.Request{Query: model.Query{Pods: true, To: to}}
		err = stored.Read(q, []model.Metric{model.CPU}, func(r *query.Reader) error {
			for s := range r.Series() {
				series = append(series, fmt.Sprint(s.Namespace, s.Pod, len(s.Points())))
			}
			return nil
		})
		return series, err
	}

	for blocks, wantReads := range map[int]int{100: 1, storedBlocks: 4} {
		var want []string
		for pod := range storedPods {
			want = append(want, fmt.Sprint(fmt.Sprint("ns-", pod%2), fmt.Sprintf("web-%02d", pod), (blocks-pod)*slotsPerBlock))
		}
		slices.Sort(want)
		got, err := read(int64(blocks+1)*model.BlockSeconds - 1)
		if err != nil || !slices.Equal(got, want) || reads != wantReads {
			t.Errorf("%d blocks: %v, error %v, %d reads; want %v, %d reads", blocks, got, err, reads, want, wantReads)
		}
	}

	unreadable = "web-00"
	if _, err := read(1 << 40); !errors.Is(err, errDisk) {
		t.Errorf("error %v, want %v", err, errDisk)
	}
}
