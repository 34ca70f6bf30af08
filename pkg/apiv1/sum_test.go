package apiv1

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
)

// churn is a source of three nodes with short-lived pods in the namespace ci.
// Its nodes return their stored chunks, as released agents may, unless pushdown
// is set.
type churn struct {
	chunks   map[string][][]byte // by node, in block order
	pushdown bool
	// memory is the true usage by pod and slot. The pod "" is the namespace.
	memory map[string]map[int64]uint64
}

func newChurn(t *testing.T) *churn {
	r := rand.New(rand.NewPCG(1, 2))
	c := &churn{chunks: map[string][][]byte{}, memory: map[string]map[int64]uint64{"": {}}}
	for i := range 30 {
		pod, node := fmt.Sprintf("job-%02d", i), fmt.Sprint("node-", i%3)
		c.memory[pod] = map[int64]uint64{}
		first, blocks := r.Int64N(170), map[int64]*chunk.Builder{}
		for n := range 1 + r.Int64N(10) {
			slot := t0 + 15*(first+n)
			samples, used := make([]model.Sample, 1), uint64(0)
			for _, name := range []string{"init", "main"} {
				if i%5 > 0 && r.IntN(3) > 0 { // some pods never have containers
					s, v := model.Sample{Name: name}, 1+r.Uint64N(1<<30)
					s.Set(model.WorkingSet, v)
					samples, used = append(samples, s), used+v
				}
			}
			samples[0].Set(model.WorkingSet, used+777)
			if len(samples) == 1 {
				used = 777
			}
			c.memory[pod][slot] = used
			c.memory[""][slot] += used
			block := model.BlockOf(slot)
			if blocks[block] == nil {
				blocks[block] = chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "ci", Name: pod, UID: pod}, Block: block, Resolution: 15 * time.Second})
			}
			if err := blocks[block].Append(slot, samples); err != nil {
				t.Fatal(err)
			}
		}
		for _, b := range blocks {
			c.chunks[node] = append(c.chunks[node], b.AppendChunk(nil))
		}
	}
	for _, chunks := range c.chunks {
		slices.SortStableFunc(chunks, func(a, b []byte) int {
			x, _ := chunk.Parse(a)
			y, _ := chunk.Parse(b)
			return int(x.Block - y.Block)
		})
	}
	return c
}

// replyOut collects the output of a pushdown.
type replyOut struct{ query.Reply }

func (o *replyOut) Chunk(b []byte) error {
	o.Chunks = append(o.Chunks, slices.Clone(b))
	return nil
}

func (o *replyOut) Binned(values, weights []byte) error {
	o.Steps = append(o.Steps, query.Steps{Values: slices.Clone(values), Weights: slices.Clone(weights)})
	return nil
}

func (c *churn) Select(_ context.Context, q query.Request) (*query.Result, error) {
	var replies []query.Reply
	for node, chunks := range c.chunks {
		reply := within(query.Reply{Node: node, Chunks: chunks}, q)
		if c.pushdown {
			out := &replyOut{query.Reply{Node: node, Known: reply.Known}}
			p := columnar.NewPushdown(q.Query, out)
			for _, b := range reply.Chunks {
				if err := p.Add(b); err != nil {
					return nil, err
				}
			}
			if err := p.End(); err != nil {
				return nil, err
			}
			reply = out.Reply
		}
		replies = append(replies, reply)
	}
	return query.Collect(&q, replies, coverage.Coverage{}), nil
}

func (c *churn) Sum(_ context.Context, q query.Request, respond func(*SumResult)) (failed error) {
	totals := sum.NewTotals(q.Query)
	for _, chunks := range c.chunks {
		_, err := sum.Node(q.Query, func(yield func([]byte, error) bool) {
			for _, b := range within(query.Reply{Chunks: chunks}, q).Chunks {
				yield(b, nil)
			}
		}, func(record []byte) {
			if _, err := totals.Add(record); err != nil {
				failed = err
			}
		})
		if err != nil || failed != nil {
			return fmt.Errorf("node: %w, totals: %w", err, failed)
		}
	}
	respond(&SumResult{Totals: totals.Sorted()})
	return nil
}

type memoryPoint struct {
	Timestamp           int64
	Memory, MemoryCount uint64
}

// downsample returns the expected points of the slots from..to.
func downsample(slots map[int64]uint64, from, to, step int64, agg string) (points []memoryPoint) {
	steps := map[int64][]uint64{}
	for _, slot := range slices.Sorted(maps.Keys(slots)) {
		if start := slot - slot%max(1, step); slot >= from && slot <= to {
			steps[start] = append(steps[start], slots[slot])
		}
	}
	for _, start := range slices.Sorted(maps.Keys(steps)) {
		values := steps[start]
		var total uint64
		for _, v := range values {
			total += v
		}
		n := uint64(len(values))
		p := memoryPoint{Timestamp: start, Memory: map[string]uint64{
			"mean": (total + n/2) / n, "max": slices.Max(values), "min": slices.Min(values), "last": values[n-1],
		}[agg]}
		if step > 0 && agg == "mean" {
			p.MemoryCount = n
		}
		points = append(points, p)
	}
	return points
}

func TestSumsPrecedeSteps(t *testing.T) {
	pulled, pushed := newChurn(t), newChurn(t)
	pushed.pushdown = true
	for name, h := range map[string]http.Handler{
		"pulled":      New(Config{Resolution: 15 * time.Second}, pulled),
		"pushed down": New(Config{Resolution: 15 * time.Second, Namespace: pushed}, pushed),
	} {
		for _, step := range []int64{0, 15, 60, 420, 3600} {
			for _, agg := range []string{"mean", "max", "min", "last"} {
				const from, to = t0 + 67*15, t0 + 161*15 // not at the bounds of steps
				parameters := fmt.Sprintf("start=%d&end=%d&exact=true&agg=%s", from, to, agg)
				if step > 0 {
					parameters += fmt.Sprint("&step=", step)
				}
				var body struct {
					Namespaces, Pods []struct {
						Name    string
						Pods    int
						Metrics []memoryPoint
					}
				}
				for _, path := range []string{"namespace/ci?", "pod/ci?sum=true&"} {
					w := httptest.NewRecorder()
					h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/"+path+parameters, nil))
					if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil || !strings.Contains(w.Body.String(), `"complete":true`) {
						t.Fatalf("%s, %s%s: %v: %s", name, path, parameters, err, w.Body)
					}
				}
				got, want := map[string][]memoryPoint{"": body.Namespaces[0].Metrics}, map[string][]memoryPoint{}
				for _, p := range body.Pods {
					got[p.Name] = p.Metrics
				}
				for pod, slots := range pulled.memory {
					if points := downsample(slots, from, to, step, agg); points != nil {
						want[pod] = points
					}
				}
				if !reflect.DeepEqual(got, want) || body.Namespaces[0].Pods != len(want)-1 {
					t.Errorf("%s, %s: %d pods\n%v\nwant\n%v", name, parameters, body.Namespaces[0].Pods, got, want)
				}
			}
		}
	}
}

func TestSumStatuses(t *testing.T) {
	c := newChurn(t)
	h := New(Config{Resolution: 15 * time.Second, Namespace: c}, c)
	for path, want := range map[string]int{
		"namespace/ci":                        http.StatusOK, // it has only older samples
		"namespace/unknown":                   http.StatusNotFound,
		"node?sum=true":                       http.StatusBadRequest,
		"pod/ci/job-01/main?sum=true":         http.StatusBadRequest,
		"pod/ci?sum=true&metrics=cpuTotal":    http.StatusBadRequest,
		"pod/ci?sum=true&sort=memory&limit=1": http.StatusOK,
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/"+path, nil))
		if w.Code != want {
			t.Errorf("%s: status %d, want %d: %s", path, w.Code, want, w.Body)
		}
	}
}
