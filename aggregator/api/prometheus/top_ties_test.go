package prometheus

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// tiedFleet returns two nodes with eight devices each. Their values are often equal, infinite or NaN, and
// change every five minutes.
func tiedFleet(t *testing.T, seed uint64) *fakeFleet {
	t.Helper()
	f, now := newFleet(t, 2), time.Now().Unix()
	choices := []float64{math.NaN(), math.NaN(), math.Inf(-1), math.Inf(1), -1, 0, 1, 1, 1}
	random := rand.New(rand.NewPCG(seed, 0))
	for _, r := range f.replies {
		for device := range 8 {
			order := random.Perm(len(choices))
			value := func(t int64) float64 { return choices[order[int(t/300)%len(order)]] }
			f.collect(r.Node, "node_filesystem_avail_bytes", period.Set{{From: now - 3600, To: now + 60}}, value, "device", fmt.Sprint(device))
		}
	}
	return f
}

// sortedValues returns the values at each step. They are strings, so that NaN equals NaN.
func sortedValues(matrix prom.Matrix) map[int64][]string {
	all := map[int64][]string{}
	for _, s := range matrix {
		for _, p := range s.Floats {
			all[p.T] = append(all[p.T], fmt.Sprint(p.F))
			slices.Sort(all[p.T])
		}
	}
	return all
}

// PromQL may choose any of several tied series. The test therefore compares the chosen values with the
// engine's, and checks that each belongs to its series. All queries share one result cache.
func TestTopWithTiesAndNaN(t *testing.T) {
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			still(t, func(t *testing.T) { testTopWithTiesAndNaN(t, seed) })
		})
	}
}

func testTopWithTiesAndNaN(t *testing.T, seed uint64) {
	e := evaluatorOf(tiedFleet(t, seed), 1e6)
	run := func(text string, length time.Duration) prom.Matrix {
		start := time.Now().Add(-15 * time.Minute)
		r, err := e.Range(t.Context(), text, start, start.Add(length), time.Minute, promql.Options{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		matrix, _ := r.Value.(prom.Matrix)
		return matrix
	}
	const metric = "node_filesystem_avail_bytes"
	operands := []string{
		metric, metric + " != 1", "sum by (device) (" + metric + ")", "max by (device) (" + metric + ")",
		"min by (device) (" + metric + " != 1)", "count by (device) (" + metric + " > 0)", "sum by (node, device) (" + metric + ")",
	}
	choices := []string{"topk(0", "topk(1", "topk(2.9", "topk(7", "topk(15", "bottomk(1", "bottomk(3", "bottomk(7", "topk by () (2", "topk by (device) (1"}
	for _, operand := range operands {
		for _, length := range []time.Duration{0, 14 * time.Minute} {
			candidates := pointsOf(run(operand, length))
			if len(candidates) == 0 {
				t.Fatalf("%s has no values", operand)
			}
			for _, choice := range choices {
				text := choice + ", " + operand + ")"
				pruned := run(text, length)
				unpruned := run(choice+" + 0, "+operand+")", length) // Only a literal k is planned.
				got, want := sortedValues(pruned), sortedValues(unpruned)
				if !maps.EqualFunc(got, want, slices.Equal) {
					t.Errorf("%s over %v: got %v, want %v", text, length, got, want)
				}
				for point, v := range pointsOf(pruned) {
					if candidate, ok := candidates[point]; !ok || fmt.Sprint(candidate) != fmt.Sprint(v) {
						t.Errorf("%s over %v: the operand lacks the value %v of %s", text, length, v, point)
					}
				}
			}
			if got := len(pointsOf(run(operand, length))); got != len(candidates) {
				t.Errorf("%s over %v has %d points after pruning, want %d", operand, length, got, len(candidates))
			}
		}
	}
}
