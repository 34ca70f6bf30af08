package series

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// Writing a block should take at most three times its size, which allows for a log and its conversion. Each
// holder receives the same files, usually in another zone.
func TestBlockIsWrittenAboutOnce(t *testing.T) {
	n, rnd := newNode(t), rand.New(rand.NewPCG(1, 2))
	samples := make([]labelled.Sample, 4000) // a full node
	for i := range samples {
		samples[i] = labelledtest.Sample(fmt.Sprint("container_metric_total_", i%25), 0, "container", "app", "namespace", "shop", "pod", fmt.Sprint("web-5d8f7c9b6-", i/25))
	}
	const dir = "data/series/a"
	sizes := map[string]int64{}
	var written, stored int64
	for at := int64(start); at < start+900; at += 60 {
		for i := range samples {
			if samples[i].T = at * 1000; i%5 < 2 {
				samples[i].V += float64(rnd.IntN(10_000))
			}
		}
		n.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Minute, samples...))
		must(t, n.Flush(t.Context()))
		names, err := n.disk.List(dir)
		must(t, err)
		for _, name := range names {
			if info, err := n.disk.Stat(dir + "/" + name); err == nil { // It may have been replaced.
				written, sizes[name] = written+info.Size()-sizes[name], info.Size()
			}
		}
		stored = n.Status().UsedBytes
	}
	if written > 3*stored {
		t.Errorf("a block of %d KiB took %d KiB of writes, which is %.1f times its size", stored>>10, written>>10, float64(written)/float64(stored))
	}
}
