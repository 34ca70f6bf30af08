package block

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// blockOfPods returns a block with one series for each of some pods, and the labels of the series in order.
func blockOfPods(t *testing.T, first, count int) (*Block, []labels.Labels) {
	t.Helper()
	var samples []labelled.Sample
	var series []labels.Labels
	for pod := first; pod < first+count; pod++ {
		sample := labelledtest.Sample("m", 1, "pod", fmt.Sprintf("%06d", pod))
		samples = append(samples, sample)
		series = append(series, sample.Labels)
	}
	builder := &Builder{}
	builder.Add(new(labelledtest.Batch(labelled.Proc, 900, time.Minute, samples...)), 900)
	encoded := encode(t, builder)
	b, err := Open(bytes.NewReader(encoded), int64(len(encoded)))
	if err != nil {
		t.Fatal(err)
	}
	return b, series
}

func wantSelected(t *testing.T, s *Scanner, b *Block, want []labels.Labels) {
	t.Helper()
	count := 0
	err := b.Select(s, func(got Series) {
		if !labels.Equal(got.Labels, want[count]) {
			t.Fatalf("got %s, want %s", got.Labels, want[count])
		}
		count++
	})
	if err != nil || count != len(want) {
		t.Fatalf("got %d of %d series, and the error %v", count, len(want), err)
	}
}

// The more pods a node has, the more of its blocks have other symbols than the previous block.
func TestKeysOutlastChangedSymbols(t *testing.T) {
	const pods = 1000
	for name, earlierPods := range map[string]int{"an empty cache": 1, "a cache that is full of other series": maxCachedBytes / entryOverhead} {
		t.Run(name, func(t *testing.T) {
			var s Scanner
			earlier, ofEarlier := blockOfPods(t, 2*pods, earlierPods)
			wantSelected(t, &s, earlier, ofEarlier)
			before, ofBefore := blockOfPods(t, 0, pods)
			after, ofAfter := blockOfPods(t, 1, pods) // One pod is replaced.
			selectBoth := func() {
				wantSelected(t, &s, before, ofBefore)
				wantSelected(t, &s, after, ofAfter)
			}
			selectBoth()
			if got := testing.AllocsPerRun(1, selectBoth); got > pods/10 {
				t.Errorf("two blocks of %d known series take %v allocations", pods, got)
			}
		})
	}
}
