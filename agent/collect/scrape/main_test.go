package scrape

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	testNode = "node-1"
	slot     = 15 * time.Second
)

// recordedAt is the time of the responses with 8 pods, and fullNodeAt that of the full node's.
var recordedAt, fullNodeAt = time.Unix(1798235325, 0), time.Unix(1798236156, 0)

// A body is a Client that returns it for any path.
type body string

func (b body) ReadMetrics(_ context.Context, _ string, read func(io.Reader) error) error {
	return read(strings.NewReader(string(b)))
}

func recorded(t testing.TB, name string) body {
	t.Helper()
	packed, err := os.ReadFile(filepath.Join("testdata", name+".txt.zst"))
	if err != nil {
		t.Fatal(err)
	}
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	text, err := decoder.DecodeAll(packed, nil)
	if err != nil {
		t.Fatal(err)
	}
	return body(text)
}

func read(source collect.Source, at time.Time) ([]labelled.Sample, error) {
	out := collect.NewSamples(collect.Config{Node: testNode}, source.Spec(), at)
	if err := source.Read(context.Background(), out); err != nil {
		return nil, err
	}
	samples, _ := out.Result()
	return samples, nil
}

// mustRead returns the samples by their labels, without those of the target. It checks that the
// catalogue lists each label.
func mustRead(t *testing.T, source collect.Source, at time.Time) map[string]labelled.Sample {
	t.Helper()
	samples, err := read(source, at)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]labelled.Sample{}
	for _, s := range samples {
		name := s.Labels.Get("__name__")
		own := s.Labels.MatchLabels(false, "job", "metrics_path", "node", "instance")
		if unknown := own.MatchLabels(false, append([]string{"le"}, labelled.FamilyOf(name).Labels...)...); !unknown.IsEmpty() {
			t.Errorf("the catalogue lacks the labels %v of %s", unknown, name)
		}
		all[name+own.String()] = s
	}
	return all
}

func BenchmarkRead(b *testing.B) {
	cadvisor, kubelet := recorded(b, "full-node-metrics-cadvisor"), recorded(b, "metrics")
	for name, c := range map[string]struct {
		source collect.Source
		body   body
	}{
		"cadvisor": {NewCadvisor(cadvisor, testNode, slot), cadvisor},
		"kubelet":  {NewKubelet(kubelet, testNode, slot), kubelet},
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(c.body)))
			b.ReportAllocs()
			for b.Loop() {
				samples, err := read(c.source, fullNodeAt)
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(len(samples)), "series")
			}
		})
	}
}
