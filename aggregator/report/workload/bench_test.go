package workload

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// A replay returns each record from 150 nodes.
type replay struct {
	*podlogtest.Fleet
	records [][]byte
}

func (r replay) ParallelStates(_ context.Context, q states.Query, _ time.Duration, add func(string, []byte) error) (c coverage.Coverage, err error) {
	for i := 0; i < 150*len(r.records) && err == nil && q.Where.Match(model.NodeLabel, "node"); i++ {
		err = add("node", r.records[i%len(r.records)])
	}
	return c, err
}

// BenchmarkSelect merges the records of 150,000 pods in 1000 Deployments, as 5000 nodes return them.
func BenchmarkSelect(b *testing.B) {
	r := replay{Fleet: new(podlogtest.Fleet)}
	for i := range 1000 {
		p := r.Start(t0, fmt.Sprint("pod-", i), fmt.Sprint("ReplicaSet/a Deployment/deployment-", i), podlogtest.Limit("memory", 1<<30))
		for j := range int64(30) {
			p.Uses(b, "app", t0+60*j, 1, uint64(100+3*j))
		}
	}
	f := podlog.Filter("", twoHours.From, twoHours.To)
	if _, err := r.States(b.Context(), states.Query{Filter: f, Workloads: &workload.Usage{Period: f.Period, Packed: true}}, 0, func(_ string, record []byte) error {
		r.records = append(r.records, bytes.Clone(record))
		return nil
	}); err != nil {
		b.Fatal(err)
	}
	s := sourceOf(r.Fleet)
	s.Fleet = r
	b.ReportAllocs()
	for b.Loop() {
		if result, err := s.Select(b.Context(), twoHours); err != nil || len(result.Workloads) != 1000 {
			b.Fatal(err)
		}
	}
}
