package series

import (
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// A countingFS counts the bytes that are written to its files.
type countingFS struct {
	vfs.FS
	written *atomic.Int64
}

func (fs countingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	return countingFile{f, fs.written}, err
}

func (fs countingFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, category, opts...)
	return countingFile{f, fs.written}, err
}

type countingFile struct {
	vfs.File
	written *atomic.Int64
}

func (f countingFile) Write(b []byte) (int, error) {
	f.written.Add(int64(len(b)))
	return f.File.Write(b)
}

func (f countingFile) WriteAt(b []byte, at int64) (int, error) {
	f.written.Add(int64(len(b)))
	return f.File.WriteAt(b, at)
}

// The test counts the writes of a block's log and of the closed block. Each holder receives the log, and writes
// the same. Two metrics in five change. With cAdvisor's times, each container has its own.
func TestBlockIsWrittenAboutOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		series           int
		interval, maxAge int64 // in seconds
		maxRatio         float64
	}{
		"full node":                   {4000, 60, 0, 3},
		"full node, cAdvisor's times": {4000, 60, 15, 3},
		"100 series":                  {100, 15, 0, 4.5}, // Half of each entry is its frame and its record.
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n *node) {
				rnd, samples := rand.New(rand.NewPCG(1, 2)), make([]labelled.Sample, tt.series)
				for i := range samples {
					samples[i] = labelledtest.Sample(fmt.Sprint("container_metric_total_", i%25), 0, "container", "app", "namespace", "shop", "pod", fmt.Sprint("web-5d8f7c9b6-", i/25))
				}
				for at := int64(start); at < start+model.BlockSeconds; at += tt.interval {
					var age int64
					for i := range samples {
						if i%25 == 0 {
							age = rnd.Int64N(tt.maxAge*1000 + 1)
						}
						samples[i].T = at*1000 - age
						if i%5 < 2 {
							samples[i].V += float64(rnd.IntN(10_000))
						}
					}
					n.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Duration(tt.interval)*time.Second, samples...))
					synctest.Wait()
				}
				n.collect(15, 16) // An empty batch closes the block.
				closed, err := n.disk.Stat(n.files()[0])
				must(t, err)
				written := n.written.Load()
				ratio := float64(written) / float64(closed.Size())
				t.Logf("a block of %d bytes took %d bytes of writes, which is %.2f times its size", closed.Size(), written, ratio)
				if ratio <= 1 || ratio > tt.maxRatio {
					t.Errorf("want more than 1 and at most %v times", tt.maxRatio)
				}
			})
		})
	}
}

// Ten times the series need ten times the passes, so the passes must not read each other's series.
func TestPassesReadEachSeriesAboutOnce(t *testing.T) {
	const series, blocks, passBytes = 10_000, 8, 1 << 20
	simulate(t, func(t *testing.T, n *node) {
		samples := make([]labelled.Sample, series)
		for i := range samples {
			samples[i] = labelledtest.Sample("m", 0, "pod", fmt.Sprint(i))
		}
		rnd := rand.New(rand.NewPCG(1, 2))
		const interval = 3 * time.Minute
		for at := int64(start); at < start+blocks*model.BlockSeconds; at += int64(interval.Seconds()) {
			for i := range samples {
				samples[i].T = at * 1000
				samples[i].V = rnd.Float64()
			}
			n.Append(labelledtest.Batch(labelled.Cadvisor, at, interval, samples...))
			synctest.Wait()
		}
		n.collect(15*blocks, 15*blocks+1) // An empty batch closes the block.

		var read, yielded, passes int
		r := &reader{store: n.Store, node: "a", maxGathered: passBytes}
		for p := r.newPass(0, math.MaxInt64, block.Filter{}); ; p = p.next() {
			passes++
			p.filter.Skip = func(labelled.Source, []labels.Label) bool {
				read++
				return false
			}
			must(t, p.run(t.Context(), func(labelled.Series) bool {
				yielded++
				return true
			}))
			if p.bytes > passBytes {
				t.Errorf("pass %d holds %d bytes", passes, p.bytes)
			}
			if p.filter.Until == nil {
				break
			}
		}
		ratio := float64(read) / (series * blocks)
		t.Logf("%d passes have read each chunk %.2f times", passes, ratio)
		if yielded != series || passes < 5 || ratio > 1.3 {
			t.Errorf("got %d series; want %d from at least 5 passes that read each chunk at most 1.3 times", yielded, series)
		}
	})
}
