package prometheus

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// manyPods is a fleet in which each node returns one pod, all with the same values.
type manyPods struct {
	*fakeFleet
	nodes int
	group []byte // of no labels
}

func (f *manyPods) Aggregate(ctx context.Context, all []*aggregate.Merger, timeout time.Duration) ([]coverage.Coverage, error) {
	return oneByOne(ctx, all, timeout, f.aggregate)
}

func (f *manyPods) aggregate(_ context.Context, q aggregate.Request, m *aggregate.Merger, _ time.Duration) (coverage.Coverage, error) {
	if f.group == nil {
		alone := q
		alone.By = aggregate.Labels{}
		asked := query.Request{Query: alone.Query(resolution)}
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

// discardResponse is an [http.ResponseWriter] that keeps only the status.
type discardResponse struct {
	io.Writer
	header http.Header
	status int
}

func (u *discardResponse) Header() http.Header    { return u.header }
func (u *discardResponse) WriteHeader(status int) { u.status = status }

// BenchmarkPods queries an hour of each pod of a large namespace. It excludes the agents' work.
func BenchmarkPods(b *testing.B) {
	f := &manyPods{fakeFleet: newFleet(b, 1), nodes: 3400}
	h := handlerOf(f, func(c *promql.Config) { c.MaxSamples = promql.DefaultMaxSamples })
	end := time.Now().Unix()
	v := url.Values{"query": {`sum by (pod) (rate(container_cpu_usage_seconds_total{container!="",namespace="shop"}[5m]))`}, "step": {"15"}}
	b.ReportAllocs()
	for b.Loop() {
		end-- // or it would be known
		v.Set("start", fmt.Sprint(end-3600))
		v.Set("end", fmt.Sprint(end))
		w := &discardResponse{io.Discard, http.Header{}, http.StatusOK}
		if h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/query_range?"+v.Encode(), nil)); w.status != http.StatusOK {
			b.Fatal(w.status)
		}
	}
}
