package prometheus

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const resolution = 15 * time.Second

// fakeFleet is nodes that have so many blocks of samples until now.
type fakeFleet struct {
	unwatched
	replies []query.Reply
	volumes map[string][][]byte // of nodes
	missing []coverage.Missing
	pulled  atomic.Int32 // questions for samples
	// collected has the series of the nodes' sources. seriesCalls counts the requests for them, and
	// selected their operations that return samples.
	collected             map[string]*eval.Memory
	seriesCalls, selected atomic.Int32
	// steps counts the steps that nodes have computed.
	steps atomic.Int64
}

func (*fakeFleet) Revision() uint64 { return 0 }

func (*fakeFleet) StatesRevision() uint64 { return 0 }

func (*fakeFleet) CachedCoverage(context.Context, eval.Operation, coverage.Holes, time.Duration) (*coverage.Coverage, error) {
	return new(coverage.Coverage), nil
}

func (*fakeFleet) KnownSince(int64) int64 { return 0 }

func (*fakeFleet) Policy() query.Policy { return query.Policy{Anonymous: true} }

func (f *fakeFleet) covered() coverage.Coverage {
	n := len(f.replies)
	return coverage.Coverage{Expected: n + len(f.missing), Asked: n, Answered: n, Missing: slices.Clone(f.missing)}
}

func (f *fakeFleet) Select(_ context.Context, q query.Request) (*query.Result, error) {
	f.pulled.Add(1)
	var replies []query.Reply
	for _, r := range f.replies {
		if q.Where.Match(model.NodeLabel, r.Node) {
			replies = append(replies, f.fetch(&r, &q))
		}
	}
	return query.Collect(&q, replies, f.covered()), nil
}

// fetch returns a node's reply to a request.
func (f *fakeFleet) fetch(r *query.Reply, q *query.Request) query.Reply {
	reply, _ := q.Fetch(q.Query, nil, func(q model.Query, _ func(int) bool) (query.Reply, error) {
		return query.Reply{Node: r.Node, Chunks: f.chunksOf(r, q)}, nil
	})
	return reply
}

// chunksOf are those of a node that a query is about.
func (f *fakeFleet) chunksOf(r *query.Reply, q model.Query) [][]byte {
	chunks := r.Chunks
	if q.Volumes {
		chunks = f.volumes[r.Node]
	}
	return slices.DeleteFunc(slices.Clone(chunks), func(b []byte) bool {
		c, err := query.Parse(b, q.Pods)
		return err != nil || c.Block > q.To || c.Block+model.BlockSeconds <= q.From
	})
}

// still runs a test whose clock stands still, some minutes into a block: all that it asks is
// about one time, and is the same each time.
func still(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(437 * time.Second)
		test(t)
	})
}

// newFleet makes nodes with pods whose counters grow, begin anew, and have gaps.
// Each function in extend may add metrics to a sample.
func newFleet(t testing.TB, nodes int, extend ...func(*model.Sample)) *fakeFleet {
	t.Helper()
	r := rand.New(rand.NewPCG(3, 4))
	f := &fakeFleet{}
	end := model.BlockOf(time.Now().Unix())
	for n := range nodes {
		reply := query.Reply{Node: fmt.Sprintf("node-%d", n+1)}
		pods := []model.PodRef{{}}
		for p := range 5 {
			pods = append(pods, model.PodRef{Namespace: []string{"shop", "batch"}[p%2], Name: fmt.Sprintf("pod-%d-%d", n+1, p), UID: "uid"})
		}
		for _, pod := range pods {
			names := []string{""}
			if pod.Name != "" {
				names = []string{"", "app", "envoy"}
			}
			total := make([]uint64, len(names))
			for block := end - 4*model.BlockSeconds; block <= end; block += model.BlockSeconds {
				b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: block, Resolution: resolution})
				for slot := block; slot < block+model.BlockSeconds && slot <= time.Now().Unix(); slot += 15 {
					if r.IntN(20) == 0 && slot < time.Now().Unix()-120 { // No series has ended recently.
						continue
					}
					samples := make([]model.Sample, len(names))
					for i, name := range names {
						if total[i] += r.Uint64N(20e9); r.IntN(100) == 0 {
							total[i] = 0
						}
						s := &samples[i]
						s.Name, s.Start = name, 1
						s.Set(model.Measured, uint64(slot)-r.Uint64N(10))
						s.Set(model.CPUTotal, total[i])
						s.Set(model.WorkingSet, r.Uint64N(1e9))
						for _, add := range extend {
							add(s)
						}
						if slot%60 == 0 && name == "" {
							s.Set(model.NetworkRx, total[i]/1e3)
						}
					}
					if err := b.Append(slot, samples); err != nil {
						t.Fatal(err)
					}
				}
				if len(b.Body()) > 0 {
					reply.Chunks = append(reply.Chunks, b.AppendChunk(nil))
				}
			}
		}
		f.replies = append(f.replies, reply)
	}
	return f
}

func handlerOf(f promql.Fleet, change ...func(*promql.Config)) http.Handler {
	cfg := promql.Config{Resolution: resolution, Timeout: time.Minute, MaxSamples: 1e6, Memory: budget.NewMemory(1<<30, 1<<30)}
	for _, c := range change {
		c(&cfg)
	}
	if c, ok := cfg.Objects.(logSource); ok {
		f = &recordedFleet{Fleet: f, logs: c.logs()}
	}
	mux := http.NewServeMux()
	New(promql.New(cfg, f, slog.New(slog.DiscardHandler)), new(alerts.Source), prometheus.NewRegistry()).AddTo(mux)
	return mux
}

// get asks with parameters given as name and value in turn.
func get(h http.Handler, path string, parameters ...string) *httptest.ResponseRecorder {
	v := url.Values{}
	for i := 0; i < len(parameters); i += 2 {
		v.Add(parameters[i], parameters[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path+"?"+v.Encode(), nil))
	return w
}

// values are those of an answer, by labels and time.
func values(t *testing.T, w *httptest.ResponseRecorder) map[string]float64 {
	t.Helper()
	var answer struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]any
			}
		}
	}
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d %s: %v", w.Code, w.Body, err)
	}
	all := map[string]float64{}
	for _, s := range answer.Data.Result {
		for _, p := range s.Values {
			text, _ := p[1].(string)
			v, err := strconv.ParseFloat(text, 64)
			if err != nil {
				t.Fatal(err)
			}
			all[fmt.Sprint(s.Metric, p[0])] = v
		}
	}
	return all
}

// What nodes aggregate is what the engine makes of all their samples, which "+ 0" has it
// do.
func TestAggregatedAsPulled(t *testing.T) {
	f := newFleet(t, 3)
	h := handlerOf(f)
	end := time.Now().Unix()
	span := []string{"start", fmt.Sprint(end - 1800), "end", fmt.Sprint(end), "step", "37"}
	for _, operator := range []string{"sum", "min", "max", "count", "avg", "group"} {
		for _, by := range []string{"", "by (namespace)", "by (node, pod, container)", "by (instance)", "without (pod, container)", "by (job, metrics_path)", "by (nothing)", "by (image)"} {
			for _, of := range []string{
				`container_memory_working_set_bytes{container!=""}`, `rate(container_cpu_usage_seconds_total{container=~"app|envoy",namespace="shop"}[5m])`,
				`max_over_time(container_memory_working_set_bytes{container=""}[2m])`, `irate(node_cpu_usage_seconds_total{node!="node-2"}[3m] offset 4m)`,
				`rate(container_network_receive_bytes_total{pod!=""}[1m])`, `container_memory_working_set_bytes`,
				`rate(container_cpu_usage_seconds_total{pod="pod-2-1",namespace="batch",container="app"}[4m])`,
			} {
				path := "/api/v1/query_range"
				f.pulled.Store(0)
				text := fmt.Sprintf("%s %s (%s)", operator, by, of)
				got := values(t, get(h, path, append(span, "query", text)...))
				if f.pulled.Load() > 0 {
					t.Errorf("%s: samples were pulled", text)
				}
				f.pulled.Store(0)
				want := values(t, get(h, path, append(span, "query", fmt.Sprintf("%s %s (%s + 0)", operator, by, of))...))
				if f.pulled.Load() == 0 {
					t.Fatalf("%s: samples were not pulled", text)
				}
				if len(got) != len(want) || len(want) == 0 {
					t.Errorf("%s: %d values, want %d", text, len(got), len(want))
				}
				for key, v := range want {
					if g, ok := got[key]; !ok || math.Abs(g-v) > 1e-9*max(1, math.Abs(v)) {
						t.Errorf("%s, %s: %v, want %v", text, key, g, v)
						break
					}
				}
			}
		}
	}
}
