package prometheus

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// manyPods is a fleet in which each node returns one pod, all with the same values.
type manyPods struct {
	*fakeFleet
	nodes  int
	values []byte // of one group, encoded
}

func (f *manyPods) Series(ctx context.Context, all []*eval.Merger, _ time.Duration) ([]eval.Outcome, error) {
	if f.values == nil {
		op := all[0].Operation()
		op.Grouping, op.Scope.AllNamespaces = nil, true
		history := labelledtest.Summary("", func(q model.Query) [][]byte { return f.chunksOf(&f.replies[0], q) })
		records, _, err := labelledtest.Evaluate(ctx, &eval.Node{Summary: history, Resolution: resolution}, &eval.Request{Operations: []eval.Operation{op}})
		if err != nil {
			return nil, err
		}
		f.values = records[0][0][1:] // It begins with the number of labels.
	}
	var record []byte
	for i := range f.nodes {
		record = fmt.Appendf(record[:0], "\x01\x03pod\x19checkout-7d9fc6b94d-%05d%s", i, f.values)
		if err := all[0].Add(record); err != nil {
			return nil, err
		}
	}
	return make([]eval.Outcome, 1), nil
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
