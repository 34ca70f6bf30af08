package series

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

const periodsMetric = "container_cpu_cfs_periods_total"

// appendPeriods stores a counter of cAdvisor for some pods, from start until end in Unix seconds. Its samples are late, and
// it has missed readings. Every second pod also has resets and absences.
func (n *node) appendPeriods(pods int, end int64) {
	rnd := rand.New(rand.NewPCG(1, 125))
	counters := make([]labelled.Sample, pods)
	for i := range counters {
		counters[i] = labelledtest.Sample(periodsMetric, 0, "container", "app", "namespace", "shop", "node", n.name, "pod", fmt.Sprint("web-", i))
		counters[i].V = 1e7
	}
	for at := int64(start); at < end; at += 60 {
		if rnd.IntN(400) == 0 {
			continue
		}
		var samples []labelled.Sample
		for i := range counters {
			c := &counters[i]
			c.T = at*1000 - rnd.Int64N(20_000)
			c.V += float64(rnd.IntN(600))
			if i%2 == 0 && rnd.IntN(100) == 0 {
				c.V = 0
			} else {
				samples = append(samples, *c)
			}
		}
		n.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Minute, samples...))
		if at%model.BlockSeconds == 0 {
			must(n.t, n.Flush(n.t.Context()))
		}
	}
}

// increases returns the records of the counter's increase in a window that ends at a time in Unix seconds. rollups may be nil.
func (n *node) increases(rollups *eval.RollupCache, window time.Duration, end int64) (records [][]byte) {
	request := eval.Request{Operations: []eval.Operation{{
		Kind: eval.Aggregate, Matchers: model.Matchers{model.Equal(model.NameLabel, periodsMetric)},
		Start: end * 1000, End: end * 1000, Window: window, Function: "increase", Operator: aggregate.Sum, Grouping: []string{"pod"},
		Scope: eval.Scope{AllNamespaces: true}, Sources: []labelled.Source{labelled.Cadvisor},
	}}}
	runner := eval.Node{Name: n.name, Sources: n.Reader(n.name), Resolution: 15 * time.Second, Rollups: rollups}
	_, err := runner.Run(n.t.Context(), &request, func(_ int, record []byte) error {
		records = append(records, bytes.Clone(record))
		return nil
	})
	must(n.t, err)
	return records
}

func TestRollupsChangeNoIncrease(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		const pods, hours = 5, 20
		n.appendPeriods(pods, start+hours*3600)
		rollups := eval.NewRollupCache()
		for end := int64(start + 3600); end < start+(hours+2)*3600; end += 2345 {
			got := n.increases(rollups, 12*time.Hour, end)
			want := n.increases(nil, 12*time.Hour, end)
			if len(want) != pods || !slices.EqualFunc(got, want, bytes.Equal) {
				t.Fatalf("at %d: got %q, want %q", end, got, want)
			}
		}
	})
}

// BenchmarkThrottling computes the increase of a counter in 110 pods over two days.
func BenchmarkThrottling(b *testing.B) {
	const window, end = 48 * time.Hour, start + 48*3600
	n := newNode(b)
	n.appendPeriods(110, end)
	kept := eval.NewRollupCache()
	for _, c := range []struct {
		name    string
		rollups func() *eval.RollupCache
	}{
		{"without rollups", func() *eval.RollupCache { return nil }},
		{"first request", eval.NewRollupCache},
		{"later request", func() *eval.RollupCache { return kept }},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			n.increases(c.rollups(), window, end)
			for b.Loop() {
				n.increases(c.rollups(), window, end)
			}
		})
	}
}
