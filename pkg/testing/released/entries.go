package released

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/snappy"
)

// OpenChanges returns the entries in the log of the open block of changes, for the first of [Histories].
// Releases before [FirstWithScraping] have no such log.
func (v Version) OpenChanges(t testing.TB) (entries [][]byte) {
	t.Helper()
	const headerSize, lengthAt = 48, 40 // of a frame, in bytes
	node := Histories[0]
	logs, err := filepath.Glob(filepath.Join(v.Unpack(t), node, "changes", node, "*.log"))
	if err != nil || len(logs) != 1 {
		t.Fatalf("the logs are %q, want one: %v", logs, err)
	}
	frames, err := os.ReadFile(logs[0])
	if err != nil {
		t.Fatal(err)
	}
	for len(frames) > 0 {
		end := headerSize + binary.BigEndian.Uint32(frames[lengthAt:])
		entries = append(entries, frames[headerSize:end])
		frames = frames[end:]
	}
	return entries
}

// EntryBody decompresses an entry of an open block of changes or series, as the releases do.
func EntryBody(t testing.TB, entry []byte) []byte {
	t.Helper()
	if len(entry) == 0 || entry[0] != 1 {
		t.Fatalf("an entry begins with %.1x, but releases read only format 1", entry)
	}
	body, err := snappy.Decode(nil, entry[1:])
	if err != nil {
		t.Fatal(err)
	}
	return body
}
