package plan

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

func TestRatiosThatNodesDecide(t *testing.T) {
	const (
		available = `(kubelet_volume_stats_available_bytes)`
		capacity  = `(kubelet_volume_stats_capacity_bytes)`
		memory    = `max by (namespace, pod, node) (container_memory_working_set_bytes > 1)`
		limits    = `(kube_pod_container_resource_limits{resource="memory"})`
	)
	for text, want := range map[string][]string{
		`max by (node) ` + available + ` / max by (node) ` + capacity + ` < 0.1`:                      {"dividend", "divisor"},
		`0.1 > (max by (node) ` + available + ` / max by (node) ` + capacity + `)`:                    {"dividend", "divisor"},
		`max by (node) ` + available + ` / max by (node) ` + capacity + ` < bool 0.1`:                 nil,
		`max by (node) ` + available + ` / on (node) max by (node) ` + capacity + ` < 0.1`:            nil,
		`max by (namespace) ` + available + ` / max by (namespace) ` + capacity + ` < 0.1`:            nil,
		`max by (node) ` + available + ` / max by (node) (kubelet_volume_stats_inodes offset 1h) < 1`: nil,
		memory + ` / max by (namespace, pod, node) ` + limits + ` > 0.9`:                              {"states"},
		memory + ` / max by (namespace, pod) ` + limits + ` > 0.9`:                                    nil,
		memory + ` / max by (namespace, pod, node) (kube_pod_info offset 1h) > 0.9`:                   nil,
	} {
		expr, err := expression.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		cfg := Config{Resolver: selector.Resolver{Kinds: allWatched{}}, Resolution: 15 * time.Second, Lookback: 5 * time.Minute}
		now := time.Now().UnixMilli()
		_, plans := Rewrite(t.Context(), cfg, expr, seriesset.Steps{Start: now, End: now})
		var got []string
		for _, p := range plans {
			switch {
			case p.Pushdown == nil || p.Pushdown.Op.Ratio == nil:
			case p.Pushdown.Op.Ratio.States != nil:
				got = append(got, "states")
			case p.Pushdown.Op.Ratio.IsDivisor:
				got = append(got, "divisor")
			default:
				got = append(got, "dividend")
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got the ratios %q, want %q", text, got, want)
		}
	}
}
