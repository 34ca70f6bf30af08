package summary

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	memory     = "container_memory_working_set_bytes"
	volumeUsed = "kubelet_volume_stats_used_bytes"
)

// A fakeHistory returns all chunks of the kind that a query selects, so the reader must filter them.
type fakeHistory struct {
	node, pods, volumes [][]byte
	// podReads lists the first pod of each span that was read.
	podReads []string
	err      error
}

func (h *fakeHistory) chunks(q model.Query) iter.Seq2[[]byte, error] {
	chunks := h.node
	switch {
	case q.Volumes:
		chunks = h.volumes
	case q.Pods:
		chunks = h.pods
	}
	if first := q.Span.First; first.Name != "" {
		h.podReads = append(h.podReads, path.Join(first.Namespace, first.Name))
	}
	return func(yield func([]byte, error) bool) {
		for _, b := range chunks {
			if !yield(b, nil) {
				return
			}
		}
		if h.err != nil {
			yield(nil, h.err)
		}
	}
}

func (h *fakeHistory) reader() *Reader {
	return &Reader{History: &query.Stored{Node: "node-1", Chunks: h.chunks}, Node: "node-1", Resolution: 15 * time.Second}
}

// chunkOf returns a chunk with the slots from first to last. The value of each metric is the square of the slot.
func chunkOf(t *testing.T, namespace, pod string, first, last int64, names ...string) []byte {
	t.Helper()
	ref := model.PodRef{Namespace: namespace, Name: pod}
	b := chunk.NewBuilder(chunk.Header{Pod: ref, Block: model.BlockOf(first), Resolution: 15 * time.Second})
	samples := make([]model.Sample, len(names))
	for slot := first; slot <= last; slot += 15 {
		for i, name := range names {
			samples[i].Name = name
			samples[i].Set(model.Measured, uint64(slot))
			for _, m := range []model.Metric{model.WorkingSet, model.RootFS, model.FSCapacity, model.FSUsed} {
				samples[i].Set(m, uint64(slot*slot))
			}
		}
		if err := b.Append(slot, samples); err != nil {
			t.Fatal(err)
		}
	}
	return b.AppendChunk(nil)
}

// smallHistory has the slots from 15 to 60. The pod bank/db and the volume bank/data end after slot 30,
// and so does the container proxy.
func smallHistory(t *testing.T) *fakeHistory {
	return &fakeHistory{
		node: [][]byte{chunkOf(t, "", "", 15, 60, "")},
		pods: [][]byte{
			chunkOf(t, "bank", "db", 15, 30, "", "app"),
			chunkOf(t, "shop", "web", 15, 30, "", "app", "proxy"),
			chunkOf(t, "shop", "web", 45, 60, "", "app"),
		},
		volumes: [][]byte{chunkOf(t, "bank", "data", 15, 30, ""), chunkOf(t, "shop", "data", 15, 60, ""), chunkOf(t, "shop", "logs", 15, 60, "")},
	}
}

func parseSelector(t *testing.T, text string) model.Matchers {
	t.Helper()
	matchers, err := parser.NewParser(parser.Options{}).ParseMetricSelector(text)
	if err != nil {
		t.Fatal(err)
	}
	return matchers
}

// readSeries returns the matching series between two times in Unix seconds.
func readSeries(t *testing.T, r *Reader, start, end int64, matchers model.Matchers) (all []labelled.Series) {
	t.Helper()
	for s, err := range r.Select(t.Context(), start*1000, end*1000, matchers) {
		if err != nil {
			t.Fatal(err)
		}
		s.Points = slices.Clone(s.Points)
		all = append(all, s)
	}
	return all
}

// entityName returns "namespace/pod/container" or "namespace/claim" without the empty parts, or else the node.
func entityName(s labelled.Series) string {
	get := s.Labels.Get
	if get("namespace") == "" {
		return get("node")
	}
	return path.Join(get("namespace"), get("pod"), get(ClaimLabel), get("container"))
}

func TestReaderEnds(t *testing.T) {
	const (
		running = "[{15000 225} {30000 900} {45000 2025} {60000 3600}]"
		ended   = "[{15000 225} {30000 900} {45000 NaN}]"
	)
	for name, tt := range map[string]struct {
		selector   string
		ends       bool
		start, end int64
		want       string
	}{
		"node":                        {memory + `{id="/"}`, true, 0, 90, running},
		"running container":           {memory + `{pod="web",container="app"}`, true, 0, 90, running},
		"ended container":             {memory + `{container="proxy"}`, true, 0, 90, ended},
		"ended pod":                   {memory + `{pod="db",container=""}`, true, 0, 90, ended},
		"no marker without Ends":      {memory + `{container="proxy"}`, false, 0, 90, "[{15000 225} {30000 900}]"},
		"rare metric without Ends":    {volumeUsed + `{namespace="bank"}`, false, 0, 90, ended},
		"rare metric is extended":     {volumeUsed + `{persistentvolumeclaim="logs"}`, false, 60, 900, "[{60000 3600} {75000 3600} {90000 3600} {105000 3600} {120000 3600} {135000 3600}]"},
		"bounds are inclusive":        {memory + `{id="/"}`, true, 30, 45, "[{30000 900} {45000 2025}]"},
		"only the marker is in range": {memory + `{container="proxy"}`, true, 45, 90, "[{45000 NaN}]"},
		"ended before the range":      {memory + `{container="proxy"}`, true, 46, 90, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := smallHistory(t).reader()
			r.Ends = tt.ends
			var got string
			for _, s := range readSeries(t, r, tt.start, tt.end, parseSelector(t, tt.selector)) {
				got += fmt.Sprint(s.Points)
				for _, p := range s.Points {
					if math.IsNaN(p.V) && !p.IsStale() {
						t.Errorf("the NaN at %d is not a stale marker", p.T)
					}
				}
			}
			if got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestReaderReturnsErrorOnce(t *testing.T) {
	h := smallHistory(t)
	h.err = errors.New("disk failure")
	var got []error
	for _, err := range h.reader().Select(t.Context(), 0, 90_000, parseSelector(t, memory)) {
		got = append(got, err)
	}
	if len(got) != 1 || !errors.Is(got[0], h.err) {
		t.Errorf("got %v, want only %v", got, h.err)
	}
}

// The history exceeds the 8 MiB that [query.Stored] holds at once.
func TestReaderReadsLargeHistoryInSpans(t *testing.T) {
	const end = 100 * model.BlockSeconds
	pods := []string{"bank/db", "bank/web", "shop/web"}
	var containers []string
	for i := range 40 {
		containers = append(containers, fmt.Sprintf("app-%02d", i))
	}
	h := &fakeHistory{}
	for block := int64(0); block < end; block += model.BlockSeconds {
		for _, pod := range pods {
			h.pods = append(h.pods, chunkOf(t, path.Dir(pod), path.Base(pod), block, block+model.BlockSeconds-15, containers...))
		}
	}
	var wantPoints []aggregate.Point
	for slot := int64(15); slot < end; slot += 15 {
		wantPoints = append(wantPoints, aggregate.Point{T: slot * 1000, V: float64(slot * slot)})
	}
	var want []string
	for _, pod := range pods {
		for _, container := range containers {
			want = append(want, path.Join(pod, container))
		}
	}

	var got []string
	for _, s := range readSeries(t, h.reader(), 15, end, parseSelector(t, memory)) {
		got = append(got, entityName(s))
		if !slices.Equal(s.Points, wantPoints) {
			t.Errorf("%s: the %d points differ from the %d samples", entityName(s), len(s.Points), len(wantPoints))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got series %v, want %v", got, want)
	}
	if len(h.podReads) < 2 {
		t.Errorf("got spans from %v, want several", h.podReads)
	}
}
