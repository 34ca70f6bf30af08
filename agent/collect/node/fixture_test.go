package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newRoot writes the files of testdata/root.txt to a directory. A line "-- path --" starts each file.
func newRoot(t *testing.T) Dirs {
	t.Helper()
	data, err := os.ReadFile("testdata/root.txt")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	for _, file := range strings.Split("\n"+string(data), "\n-- ")[1:] {
		path, content, _ := strings.Cut(file, " --\n")
		write(t, filepath.Join(root, path), strings.TrimSuffix(content, "\n")+"\n")
	}
	return Dirs{Proc: root + "/proc", Sys: root + "/sys", HostRoot: root}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

// values maps series to their values. A key has the form name{a="b"}, without the labels of the target.
type values map[string]float64

func read(t *testing.T, source collect.Source, at time.Time) values {
	t.Helper()
	out := collect.NewSamples(collect.Config{Node: "n"}, source.Spec(), at)
	if err := source.Read(t.Context(), out); err != nil {
		t.Fatal(err)
	}
	samples, _ := out.Result()
	got := values{}
	for _, s := range samples {
		if l := s.Labels; l.Get("job") != "node-exporter" || l.Get("node")+l.Get("instance")+l.Get("kubernetes_node") != "nnn" {
			t.Fatalf("%v lacks the labels of the target", l)
		}
		own := labels.NewBuilder(s.Labels).Del("__name__", "job", "node", "instance", "kubernetes_node").Labels()
		got[s.Labels.Get("__name__")+own.String()] = s.V
	}
	return got
}

func (v values) expect(t *testing.T, series string, want float64) {
	t.Helper()
	if got, ok := v[series]; !ok || got != want {
		t.Errorf("%s = %v (present: %v), want %v", series, got, ok, want)
	}
}

func line(series string, v float64) string {
	return fmt.Sprintln(series, strconv.FormatFloat(v, 'f', -1, 64))
}
