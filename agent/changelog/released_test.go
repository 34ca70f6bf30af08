package changelog

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// The entries of a release's open block are written again as the release reads them.
func TestReleasedEntries(t *testing.T) {
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
		d := newDecoder(&state.Filter{Kinds: kinds()})
		for i, entry := range v.OpenChanges(t) {
			l, err := d.decode(entry, new(newRoom(maxLogText)))
			must(t, err)
			written, err := encodeEntry(l, new(newRoom(maxLogText)))
			must(t, err)
			if m := released.MissingInLines(t, released.EntryBody(t, entry), released.EntryBody(t, written)); m != "" {
				t.Fatalf("entry %d is written differently: %s", i+1, m)
			}
		}
	})
}
