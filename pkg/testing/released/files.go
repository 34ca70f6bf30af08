package released

import (
	"archive/tar"
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// A Version is a released commit, and the name of the directory with its files.
type Version string

// First is the first release. It has no volumes, and no metrics of model.Extended.
const First Version = "48f31bd"

// FirstWithCopies is the first release that has copies, change logs, labelled series and alerts.
const FirstWithCopies Version = "52dc209"

// FirstWithScraping is the first release that has scraped series, silences, the cluster log, the logs of open
// blocks, and the register's field more.
const FirstWithScraping Version = "ddd9cfb"

// FirstWithPacks is the first release that has blocks of format 2, power losses, markers, remote targets, and the
// kinds Unscraped and Alert in the cluster log.
const FirstWithPacks Version = "9bb9f453"

// FirstWithAnchors is the first release that has trust anchors, the position of the export, the early samples of
// remote write, and the conditions of autoscalers in the cluster log.
const FirstWithAnchors Version = "4b8e3ac1"

// All returns the releases, oldest first.
func All() []Version {
	return []Version{First, "0ae2e56", FirstWithCopies, FirstWithScraping, FirstWithPacks, FirstWithAnchors}
}

// Each runs a subtest for each release. With -record, it runs the test once.
func Each(t *testing.T, test func(*testing.T, Version)) {
	if Recording() {
		test(t, "")
		return
	}
	Since(t, First, test)
}

// Since runs a subtest for a release, and for each later one.
func Since(t *testing.T, first Version, test func(*testing.T, Version)) {
	for _, v := range All()[slices.Index(All(), first):] {
		t.Run(string(v), func(t *testing.T) { test(t, v) })
	}
}

//go:embed */*.zst
var files embed.FS

// record enables recording for a new release; see the README in this directory.
var record = flag.String("record", "", "record this version's behaviour in this directory instead of comparing it")

// File returns a file of the release, such as "nodes.json".
func (v Version) File(t testing.TB, name string) []byte {
	t.Helper()
	b, err := v.read(name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (v Version) read(name string) ([]byte, error) {
	b, err := files.ReadFile(string(v) + "/" + name + ".zst")
	if Recording() {
		b, err = os.ReadFile(filepath.Join(*record, name+".zst"))
	}
	if err != nil {
		return nil, err
	}
	r, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return r.DecodeAll(b, nil)
}

// Recording reports whether go test was given -record. If so, there is no
// recording to compare with.
func Recording() bool { return *record != "" }

// Record writes v as JSON to a file that [Version.File] can read. It does
// nothing without -record.
func Record(t testing.TB, name string, v any) {
	t.Helper()
	if !Recording() {
		return
	}
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*record, name+".zst"), w.EncodeAll(b, nil), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Histories are the nodes whose histories [Version.Unpack] writes.
var Histories = []string{"node-1", "node-2"}

// Unpack writes the histories of two nodes, as their agents left them when they
// were killed. It returns a directory that has one --data-dir per node, named
// after the node.
func (v Version) Unpack(t testing.TB) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for r := tar.NewReader(bytes.NewReader(v.File(t, "ring.tar"))); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return filepath.Join(dir, "data")
		}
		if err != nil {
			t.Fatal(err)
		}
		if !h.FileInfo().Mode().IsRegular() {
			continue
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		b, err := io.ReadAll(r)
		if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, b, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}
