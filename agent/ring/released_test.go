package ring

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// A released agent can go on with the ring that this one wrote and rewrote, as after a rollback:
// what it knows of is there as it would have written it itself, and keys of other
// kinds it passes over.
func TestReleasedAgentReadsThis(t *testing.T) { released.Each(t, testReleasedAgentReadsThis) }

func testReleasedAgentReadsThis(t *testing.T, version released.Version) {
	mem := vfs.NewMem()
	r := open(t, config(mem))
	for _, s := range released.History() {
		if err := r.Append(s.At, s.Scrape); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	rollback := config(mem)
	rollback.Format = chunk.Rows
	if err := open(t, rollback).Close(); err != nil {
		t.Fatal(err)
	}
	got, err := released.Contents(mem, "data/ring")
	if err != nil {
		t.Fatal(err)
	}
	if released.Record(t, "stored.json", got); released.Recording() {
		return
	}
	for k, want := range version.Stored(t) {
		v, ok := got[k]
		switch {
		case !ok:
			t.Errorf("key %s is gone", k)
		case k[1] == keyBlock: // JSON, to which fields may be added
			if m := released.Missing(t, want, v); m != "" {
				t.Errorf("block %s: %s", k, m)
			}
		case !bytes.Equal(v, want):
			t.Errorf("key %s is coded in another way:\nis  %x\nwas %x", k, v, want)
		}
		delete(got, k)
	}
	for k := range got {
		if k[1] == keyChunk || k[1] == keyBlock || k[1] == keyRecord || k[1] == keySchema {
			t.Errorf("key %s was not there", k)
		}
	}
	if _, ok := files(t, mem, "data/ring")["marker.format-version.000011.024"]; !ok {
		t.Error("Pebble's format is another one, which released agents may not open")
	}
}
