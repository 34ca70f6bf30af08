package promcompat

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const slot = 900

// fleet answers with the newest samples of nodes and pods.
type fleet struct {
	replies []query.Reply
	missing []coverage.Missing
}

func (f *fleet) Select(_ context.Context, q query.Request) (*query.Result, error) {
	q.From, q.To = slot, slot
	var replies []query.Reply
	for _, r := range f.replies {
		kept := query.Reply{Node: r.Node}
		for _, b := range r.Chunks {
			if _, err := query.Parse(b, q.Pods); err == nil {
				kept.Chunks = append(kept.Chunks, b)
			}
		}
		if kept.Chunks != nil {
			replies = append(replies, kept)
		}
	}
	a := query.Collect(&q, replies, coverage.Coverage{Expected: len(f.replies) + len(f.missing), Missing: f.missing})
	a.Slot, a.Oldest = slot, slot
	return a, nil
}

// sample uses so many nanocores and bytes; of what is negative nothing is known.
func sample(name string, start int64, cpu, memory int) model.Sample {
	s := model.Sample{Name: name, Start: start}
	for m, x := range map[model.Metric]int{model.CPU: cpu, model.WorkingSet: memory, model.Measured: slot} {
		if x >= 0 {
			s.Set(m, uint64(x))
		}
	}
	return s
}

func coded(t testing.TB, ref model.PodRef, samples ...model.Sample) []byte {
	t.Helper()
	var b chunk.Builder
	b.Reset(chunk.Header{Pod: ref, Block: model.BlockOf(slot), Resolution: 15 * time.Second})
	if err := b.Append(slot, samples); err != nil {
		t.Fatal(err)
	}
	return b.AppendChunk(nil)
}

func (f *fleet) node(t testing.TB, name string, s model.Sample) {
	t.Helper()
	f.replies = append(f.replies, query.Reply{Node: name, Chunks: [][]byte{coded(t, model.PodRef{}, s)}})
}

// pod adds a pod, given as namespace/name/UID.
func (f *fleet) pod(t testing.TB, node, pod string, samples ...model.Sample) {
	t.Helper()
	names := strings.Split(pod, "/")
	b := coded(t, model.PodRef{Namespace: names[0], Name: names[1], UID: names[2]}, samples...)
	for i := range f.replies {
		if f.replies[i].Node == node {
			f.replies[i].Chunks = append(f.replies[i].Chunks, b)
		}
	}
}

func get(f *fleet, namespaces ...string) *httptest.ResponseRecorder {
	m := &metrics{fleet: query.Policy{Anonymous: true, Namespaces: namespaces}.Source(f), resolution: 15 * time.Second, timeout: time.Second}
	w := httptest.NewRecorder()
	m.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return w
}

func TestMetrics(t *testing.T) {
	f := &fleet{}
	mean := sample("", 1, 7_000_000, 128475136)
	mean.Set(model.CPUMean, 1_500_000_000)
	f.node(t, "node-1", mean)
	f.node(t, "node-2", sample("", 1, -1, 4096))
	f.pod(t, "node-1", "batch/job/1", sample("", 1, 9, 9), sample("run", 1, 7_000_000, 4096), sample("wait", 1, 0, 0))
	// On its way to another node, and restarted there.
	f.pod(t, "node-1", "shop/cart/1", sample("app", 1, 1_000_000_000, 1))
	f.pod(t, "node-2", "shop/cart/2", sample("app", 8, 2_000_000_000, -1))
	const want = `# HELP kube_metrics_server_node_cpu CPU that a node uses (cores).
# TYPE kube_metrics_server_node_cpu gauge
kube_metrics_server_node_cpu{node="node-1"} 1.5
# HELP kube_metrics_server_node_mem Memory that a node uses, its working set (bytes).
# TYPE kube_metrics_server_node_mem gauge
kube_metrics_server_node_mem{node="node-1"} 1.28475136e+08
kube_metrics_server_node_mem{node="node-2"} 4096
# HELP kube_metrics_server_pod_cpu CPU that a pod's container uses (cores).
# TYPE kube_metrics_server_pod_cpu gauge
kube_metrics_server_pod_cpu{node="node-1",pod="job",ip="",container="run",namespace="batch"} 0.007
kube_metrics_server_pod_cpu{node="node-1",pod="job",ip="",container="wait",namespace="batch"} 0
kube_metrics_server_pod_cpu{node="node-2",pod="cart",ip="",container="app",namespace="shop"} 2
# HELP kube_metrics_server_pod_mem Memory that a pod's container uses, its working set (bytes).
# TYPE kube_metrics_server_pod_mem gauge
kube_metrics_server_pod_mem{node="node-1",pod="job",ip="",container="run",namespace="batch"} 4096
kube_metrics_server_pod_mem{node="node-1",pod="job",ip="",container="wait",namespace="batch"} 0
`
	w := get(f)
	if got := w.Body.String(); w.Code != http.StatusOK || got != want {
		t.Errorf("status %d\n%s\nwant\n%s", w.Code, got, want)
	}
	if problems, err := promlint.New(w.Body).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v, %v", problems, err)
	}
	if got := get(f, "shop").Body.String(); strings.Contains(got, `"batch"`) || !strings.Contains(got, `"shop"`) {
		t.Errorf("of the namespace shop only:\n%s", got)
	}
}

func TestNothingKnown(t *testing.T) {
	for name, c := range map[string]struct {
		missing []coverage.Missing
		want    string
	}{
		"no node": {nil, "No node is known yet; see /debug/roster of this aggregator.\n"},
		"silent nodes": {
			[]coverage.Missing{{Node: "node-1", Outcome: coverage.Timeout, Err: "no answer"}, {Node: "node-2", Outcome: coverage.Dead}},
			"None of 2 nodes has reported its usage; node-1: timeout: no answer\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if w := get(&fleet{missing: c.missing}); w.Code != http.StatusServiceUnavailable || w.Body.String() != c.want {
				t.Errorf("%d %s, want 503 %s", w.Code, w.Body, c.want)
			}
		})
	}
}

func TestStrangeNames(t *testing.T) {
	var b strings.Builder
	out := bufio.NewWriter(&b)
	if err := errors.Join(writeLine(out, "m", 1, "pod", "a\"b\\c\nd\xff"), out.Flush()); err != nil {
		t.Fatal(err)
	}
	if want := `m{pod="a\"b\\c\nd` + "\uFFFD" + `"} 1` + "\n"; b.String() != want {
		t.Errorf("%q, want %q", b.String(), want)
	}
}

// leaver is a client that goes away.
type leaver struct {
	http.ResponseWriter
	writes int
}

func (l *leaver) Write([]byte) (int, error) {
	l.writes++
	return 0, errors.New("gone")
}

// large is a fleet with 30 pods on each node.
func large(t testing.TB, nodes int) *fleet {
	f := &fleet{}
	for n := range nodes {
		node := fmt.Sprintf("node-%d", n)
		f.node(t, node, sample("", 1, 7_000_000, 4096))
		for p := range 30 {
			f.pod(t, node, fmt.Sprintf("shop/cart-%d-%d/1", n, p), sample("app", 1, 7_000_000, 4096))
		}
	}
	return f
}

func TestClientLeaves(t *testing.T) {
	f := large(t, 100)
	m := &metrics{fleet: f, resolution: 15 * time.Second, timeout: time.Second}
	l := &leaver{ResponseWriter: httptest.NewRecorder()}
	m.ServeHTTP(l, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if l.writes != 1 {
		t.Errorf("%d writes to a client that had gone away", l.writes)
	}
}

// BenchmarkMetrics is a scrape of fleets of different size: what it takes of memory at a
// time does not follow the fleet.
func BenchmarkMetrics(b *testing.B) {
	for _, nodes := range []int{50, 500, 5000} {
		f := large(b, nodes)
		m := &metrics{fleet: f, resolution: 15 * time.Second, timeout: time.Second}
		b.Run(fmt.Sprint(nodes), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				m.ServeHTTP(discard{http.Header{}}, httptest.NewRequest(http.MethodGet, "/metrics", nil))
			}
		})
	}
}

type discard struct{ header http.Header }

func (d discard) Header() http.Header         { return d.header }
func (d discard) Write(b []byte) (int, error) { return io.Discard.Write(b) }
func (d discard) WriteHeader(int)             {}
