package promql

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// Without the engine, the answer to an aggregation is what the engine makes of it, which "* 1"
// has it do.
func TestAnsweredAsByTheEngine(t *testing.T) { still(t, testAnsweredAsByTheEngine) }

func testAnsweredAsByTheEngine(t *testing.T) {
	end := time.Now().Unix()
	for _, text := range []string{
		`sum by (pod) (rate(container_cpu_usage_seconds_total{namespace="shop"}[1m]))`, `(max(container_memory_working_set_bytes))`,
		`count(kube_pod_container_resource_requests)`, `sum(container_memory_working_set_bytes{pod="none"})`,
	} {
		for path, span := range map[string][]string{
			"/api/v1/query":       {"time", fmt.Sprint(end)},
			"/api/v1/query_range": {"start", fmt.Sprint(end - 4000), "end", fmt.Sprint(end), "step", "7"},
		} {
			// Each has a handler of its own: what is known of the same question before is left out.
			ask := func(text string, parameters ...string) string {
				h := handlerOf(newFleet(t, 2), func(c *Config) { c.Objects = cluster{} })
				return get(h, path, append(append(parameters, span...), "query", text)...).Body.String()
			}
			if got, want := ask(text), ask(text+" * 1"); !alike(got, want) || !strings.Contains(got, `"success"`) {
				t.Errorf("%s of %s:\n%.500s\nwant\n%.500s", path, text, got, want)
			}
		}
	}
}

var fraction = regexp.MustCompile(`\d+\.\d+`)

// alike reports whether two answers are the same but for digits that estimates do not have.
func alike(a, b string) bool {
	return fraction.ReplaceAllString(a, "") == fraction.ReplaceAllString(b, "") &&
		slices.EqualFunc(fraction.FindAllString(a, -1), fraction.FindAllString(b, -1), func(a, b string) bool {
			x, err1 := strconv.ParseFloat(a, 64)
			y, err2 := strconv.ParseFloat(b, 64)
			return err1 == nil && err2 == nil && math.Abs(x-y) <= 1e-11*x
		})
}

func TestAppendEstimate(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 1: "1", -2.5: "-2.5", 0.25: "0.25", 59.9999999999999: "60", 0.99999999999999: "1", 1.0 / 3: "0.333333333333",
		2e-6 / 3: "6.666666666666667e-07", 1e-6: "0.000001", 1234567890.125: "1234567890.13", 12345678901: "12345678901", 1e300: "1e+300",
		4e-6 / 3: "0.00000133333333333", 9.99999999999999e-6: "0.00001", 1000: "1000", 9999999999.999: "10000000000", -0.1: "-0.1",
		math.Inf(-1): "-Inf", math.NaN(): "NaN",
	} {
		if got := string(appendEstimate(nil, v)); got != want {
			t.Errorf("%v is written as %s, want %s", v, got, want)
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		v := math.Pow(10, 20*r.Float64()-8)
		got, err := strconv.ParseFloat(string(appendEstimate(nil, v)), 64)
		if err != nil || math.Abs(got-v) > 1e-11*v {
			t.Fatalf("%v is written as %v, %v", v, got, err)
		}
	}
}

// manyPods has each node answer with one pod, which all are the same.
type manyPods struct {
	*fakeFleet
	nodes int
	group []byte // of no labels
}

func (f *manyPods) Aggregate(_ context.Context, q aggregate.Question, m *aggregate.Merger, _ time.Duration) (coverage.Coverage, error) {
	if f.group == nil {
		alone := q
		alone.By = aggregate.Labels{}
		asked := query.Question{Query: alone.Query(resolution)}
		a := query.Collect(&asked, []query.Reply{{Chunks: f.chunksOf(&f.replies[0], asked.Query)}}, coverage.Coverage{})
		if err := aggregate.Node(&alone, query.NewReader(asked, a, aggregate.Columns(q.Metric)), resolution, func(b []byte) error {
			f.group = append([]byte(nil), b...)
			return nil
		}); err != nil {
			return coverage.Coverage{}, err
		}
	}
	var b []byte
	for i := range f.nodes {
		pod := fmt.Sprintf("checkout-7d9fc6b94d-%05d", i)
		b = append(binary.AppendUvarint(append(b[:0], 0), uint64(len(pod))), pod...)
		if err := m.Add("", append(b, f.group[2:]...)); err != nil { // which begins with three empty labels
			return coverage.Coverage{}, err
		}
	}
	return coverage.Coverage{}, nil
}

// unread is an answer that nobody reads.
type unread struct {
	io.Writer
	header http.Header
	status int
}

func (u *unread) Header() http.Header    { return u.header }
func (u *unread) WriteHeader(status int) { u.status = status }

// BenchmarkPods asks for an hour of each pod of a large namespace. What nodes do is not in it.
func BenchmarkPods(b *testing.B) {
	f := &manyPods{fakeFleet: newFleet(b, 1), nodes: 3400}
	h := handlerOf(f, func(c *Config) { c.MaxSamples = defaultMaxSamples })
	end := time.Now().Unix()
	v := url.Values{"query": {`sum by (pod) (rate(container_cpu_usage_seconds_total{container!="",namespace="shop"}[5m]))`}, "step": {"15"}}
	b.ReportAllocs()
	for b.Loop() {
		end-- // or it would be known
		v.Set("start", fmt.Sprint(end-3600))
		v.Set("end", fmt.Sprint(end))
		w := &unread{io.Discard, http.Header{}, http.StatusOK}
		if h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/query_range?"+v.Encode(), nil)); w.status != http.StatusOK {
			b.Fatal(w.status)
		}
	}
}
