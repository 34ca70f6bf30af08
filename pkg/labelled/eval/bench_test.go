package eval

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// BenchmarkMerge filters and merges an hour of rates of ten namespaces from 5000 nodes.
func BenchmarkMerge(b *testing.B) {
	o := Operation{
		Kind: Aggregate, Summary: true, Matchers: matching("container_cpu_usage_seconds_total"), Scope: Scope{AllNamespaces: true},
		Start: begin, End: begin + time.Hour.Milliseconds(), Step: slot,
		Function: "rate", Window: time.Minute, Operator: aggregate.Sum, Grouping: []string{"namespace"},
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	var records [][]byte
	for i := range 10 {
		g := newGroup(&o)
		g.Labels = labels.FromStrings("namespace", fmt.Sprint("team-", i))
		for step := range g.Values {
			g.Values[step] = 1 + rnd.Float64()/2
		}
		records = append(records, appendGroup(nil, &o, g))
	}
	_, filter := o.Split(splitLimit)
	for b.Loop() {
		m := NewMerger(o, math.MaxInt)
		for range 5000 {
			if err := m.Add(filter.Apply(records)...); err != nil {
				b.Fatal(err)
			}
		}
	}
}
