package block

import (
	"bytes"
	"errors"
	"math"
	"testing"

	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// exampleEntries returns the log of a block with a scraped series that ends, and a source that fails. Releases
// have recorded it, so the example must not change.
func exampleEntries(t *testing.T) (entries [][]byte) {
	const since, interval = 900, 15 // seconds
	b := &Builder{}
	for i, v := range []float64{1, 2.5, 2.5, math.Float64frombits(value.StaleNaN)} {
		from := int64(since + i*interval)
		during := period.Period{From: from, To: from + interval}
		read := labelledtest.Sample("node_load1", float64(i))
		read.T = from * 1000
		proc := &labelled.Batch{Source: labelled.Proc, Period: during, Samples: []labelled.Sample{read}}
		if i == 2 {
			proc = &labelled.Batch{Source: labelled.Proc, Period: during, Err: errors.New("timeout")}
		}
		b.Add(proc, since)

		scraped := labelledtest.Sample("http_requests_total", v, "job", "web")
		scraped.T = from*1000 + 123
		b.AddScraped([]labelled.Sample{scraped}, during, since)
		b.Add(&labelled.Batch{Source: labelled.Scrape, Period: during, Final: i == 3}, since)
		entries = append(entries, nextEntry(t, b))
	}
	return entries
}

// The entries of an open block are written as the releases read them.
func TestReleasedEntries(t *testing.T) {
	written := exampleEntries(t)
	if released.Recording() {
		released.Record(t, "entries.json", written)
		return
	}
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
		var recorded [][]byte
		v.Decode(t, "entries.json", &recorded)
		for i, entry := range written {
			got := decoder{rest: released.EntryBody(t, entry)}
			want := decoder{rest: released.EntryBody(t, recorded[i])}
			if m := released.Missing(t, want.bytes(), got.bytes()); m != "" {
				t.Errorf("the head of entry %d differs: %s", i+1, m)
			}
			if !bytes.Equal(got.rest, want.rest) {
				t.Errorf("entry %d continues with %q, want %q", i+1, got.rest, want.rest)
			}
		}
	})
}
