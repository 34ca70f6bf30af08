package remotewrite

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// flushedNode returns a node whose agent has flushed and stopped, its sender, and its files by name. Releases have
// recorded these files, so the node's samples must not change.
func flushedNode(t *testing.T) (*drainedNode, *Sender, map[string][]byte) {
	n := newDrainedNode(t)
	s := n.sender("")
	n.run(s, 21)
	n.flush(s)
	entries, err := os.ReadDir(n.dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, e := range entries {
		files[e.Name()], err = os.ReadFile(filepath.Join(n.dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
	}
	return n, s, files
}

// hasEntries reports whether a file of early samples has all entries of another. The store's ID has the size of an entry.
func hasEntries(file, other []byte) bool {
	for entry := range slices.Chunk(other, earlyEntrySize) {
		if !bytes.Contains(file, entry) {
			return false
		}
	}
	return len(other) > earlyEntrySize && bytes.HasPrefix(file, other[:earlyEntrySize])
}

// With the files of a release, an agent sends no sample twice. It writes the early samples as the release reads them.
func TestReleasedEarlySamples(t *testing.T) {
	if released.Recording() {
		synctest.Test(t, func(t *testing.T) {
			_, _, files := flushedNode(t)
			released.Record(t, "remote-write.json", files)
		})
		return
	}
	released.Since(t, released.FirstWithAnchors, func(t *testing.T, v released.Version) {
		var recorded map[string][]byte
		v.Decode(t, "remote-write.json", &recorded)
		synctest.Test(t, func(t *testing.T) {
			n, first, files := flushedNode(t)
			for _, name := range []string{"remote-write-cadvisor.early", "remote-write-scrape.early"} {
				if !hasEntries(files[name], recorded[name]) {
					t.Errorf("%s has %x, want all of %x", name, files[name], recorded[name])
				}
			}

			n.dir = t.TempDir()
			for name, content := range recorded {
				if err := os.WriteFile(filepath.Join(n.dir, name), content, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			next := n.sender("")
			n.run(next, 4)
			n.flush(next)
			n.store.Check(t, n.stored())
			if got, want := written(first, next), n.store.Got.Count(); got != want {
				t.Errorf("%d samples were sent, want %d", got, want)
			}
		})
	})
}
