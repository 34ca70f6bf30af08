package ring

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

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

// withReleasedRing runs a test for each release that has packs, at the time of its recording. cfg names the data directory
// of [released.Rebooted].
func withReleasedRing(t *testing.T, test func(t *testing.T, cfg Config)) {
	released.Since(t, released.FirstWithPacks, func(t *testing.T, v released.Version) {
		cfg := config(vfs.Default)
		cfg.Node = released.Rebooted
		cfg.Dir = filepath.Join(v.Unpack(t), cfg.Node)
		recordedAt := v.Traffic(t).Time
		synctest.Test(t, func(t *testing.T) {
			released.SleepUntil(recordedAt)
			test(t, cfg)
		})
	})
}

// The closed blocks of a release have format 2. TestReleasedStore in package api compares their samples.
func TestReleasedPacks(t *testing.T) {
	withReleasedRing(t, func(t *testing.T, cfg Config) {
		status := open(t, cfg).Status()
		if len(status.Blocks) == 0 || status.Lost > 0 {
			t.Fatalf("the ring has not opened whole: %+v", status)
		}
		for _, b := range status.Blocks {
			if !b.isPacked() || b.Slots == 0 {
				t.Errorf("the block %+v has no packed samples", b)
			}
		}
	})
}

// An agent keeps the power loss that a released agent recorded, and writes it again as the release reads it.
func TestReleasedPowerLoss(t *testing.T) {
	withReleasedRing(t, func(t *testing.T, cfg Config) {
		stored, err := os.ReadFile(filepath.Join(cfg.Dir, "ring.boot"))
		if err != nil {
			t.Fatal(err)
		}
		var record bootRecord
		if err := json.Unmarshal(stored, &record); err != nil || len(record.Losses) == 0 {
			t.Fatalf("%s has no power loss: %v", stored, err)
		}
		written, err := json.Marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		if m := released.Missing(t, stored, written); m != "" {
			t.Errorf("the record is written differently: %s", m)
		}

		cfg.Boot = record.Boot
		if got := open(t, cfg).PowerLosses(); !slices.Equal(got, record.Losses) {
			t.Errorf("the power losses are %v, want %v", got, record.Losses)
		}
	})
}
