package ring

import (
	"bytes"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestCopyReplacesDamagedBlock(t *testing.T) {
	r := Open(Config{Dir: "data", FS: vfs.NewMem(), Resolution: time.Minute, Retention: time.Hour, DiskTimeout: time.Minute},
		slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	defer r.Close()
	for _, slot := range []int64{900, 1800} {
		if err := r.Append(slot, &model.Scrape{Groups: []model.PodSamples{{Samples: make([]model.Sample, 1)}}}); err != nil {
			t.Fatal(err)
		}
	}
	table, id, err := r.Export(r.Blocks()[0])
	if err != nil {
		t.Fatal(err)
	}
	r.mu.Lock()
	r.stored[0].Lost = 1
	r.mu.Unlock()
	if got := r.Periods().Bounds().From; got != 1800 {
		t.Errorf("the periods begin at %d, in the damaged block", got)
	}
	read := func(reader Reader) (chunks int, failed error) {
		for _, err := range reader.Chunks(t.Context(), model.Query{To: 2000}) {
			if failed = err; err == nil {
				chunks++
			}
		}
		return chunks, failed
	}
	if n, err := read(Reader{Ring: r}); n != 2 || err == nil {
		t.Errorf("without a copy: %d chunks, %v; want 2 and an error", n, err)
	}
	n, err := read(Reader{Ring: r, Copy: func(int64, int64) []CopiedBlock {
		return []CopiedBlock{{id, func() (*Table, func(error), error) {
			return &Table{bytes.NewReader(table), int64(len(table))}, func(error) {}, nil
		}}}
	}})
	if n != 2 || err != nil {
		t.Errorf("with a copy: %d chunks, %v; want 2", n, err)
	}
}
