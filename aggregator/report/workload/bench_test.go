package workload

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// A replay returns each record from 150 nodes.
type replay struct {
	*fakeFleet
	records [][]byte
}

func (r replay) States(_ context.Context, q states.Query, _ time.Duration, add func(string, []byte) error) (c coverage.Coverage, err error) {
	for i := 0; i < 150*len(r.records) && err == nil && q.Where.Match(model.NodeLabel, "node"); i++ {
		err = add("node", r.records[i%len(r.records)])
	}
	return c, err
}

// BenchmarkSelect merges the records of 150,000 pods in 1000 Deployments, as 5000 nodes return them.
func BenchmarkSelect(b *testing.B) {
	r := replay{fakeFleet: new(fakeFleet)}
	for i := range 1000 {
		p := r.start(t0, fmt.Sprint("pod-", i), fmt.Sprint("ReplicaSet/a Deployment/deployment-", i), limit("memory", 1<<30))
		for j := range int64(30) {
			p.uses(b, "app", t0+60*j, 1, uint64(100+3*j))
		}
	}
	f := filter("", twoHours.From, twoHours.To)
	if _, err := r.fakeFleet.States(b.Context(), states.Query{Filter: f, Workloads: &workload.Usage{Period: f.Period}}, 0, func(_ string, record []byte) error {
		r.records = append(r.records, bytes.Clone(record))
		return nil
	}); err != nil {
		b.Fatal(err)
	}
	s := r.source()
	s.Fleet = r
	b.ReportAllocs()
	for b.Loop() {
		if result, err := s.Select(b.Context(), twoHours); err != nil || len(result.Workloads) != 1000 {
			b.Fatal(err)
		}
	}
}
