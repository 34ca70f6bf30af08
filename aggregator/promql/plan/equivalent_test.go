package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// The graphs of the stack's cluster dashboard have these forms. The test lists the series that a node returns.
func TestNodesAggregateByNamespace(t *testing.T) {
	const perContainer = "sum by (namespace) (max by (cluster, namespace, pod, container) (%s))"
	const split = "namespace; cluster namespace pod container of some pods"
	for text, want := range map[string]string{
		fmt.Sprintf(perContainer, `container_memory_rss{job="kubelet", container!=""}`):                        split,
		fmt.Sprintf(perContainer, "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m"): "namespace; namespace pod container node of some pods",
		fmt.Sprintf(perContainer, "container_network_receive_bytes_total"):                                     "cluster namespace pod container",
		"sum by (namespace) (8 * rate(container_network_receive_bytes_total[4m]))":                             "namespace",
		"avg by (namespace) (rate(container_network_receive_bytes_total[4m]) * 8)":                             "namespace",
		"sum by (namespace) (rate(container_fs_reads_total[4m]) + rate(container_fs_writes_total[4m]))":        "namespace; namespace",
		"sum by (namespace) (rate(container_fs_reads_total[4m]) + rate(container_fs_writes_bytes_total[4m]))":  "; ",
	} {
		expr, err := expression.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		cfg := Config{Resolver: selector.Resolver{Kinds: allWatched{}}, Resolution: 15 * time.Second, Lookback: 5 * time.Minute}
		end := time.Now().UnixMilli()
		_, plans := Rewrite(t.Context(), cfg, expr, seriesset.Steps{Start: end - 24*3600_000, End: end, Every: 120_000})
		var got []string
		for _, p := range plans {
			op := p.Pushdown.Op
			groups := strings.Join(op.Grouping, " ")
			if !op.Matchers.Match(model.PodLabel, "web-7c6b8d9f5-x7k2p") {
				groups += " of some pods"
			}
			got = append(got, groups)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%s: nodes group by %q, want %q", text, got, want)
		}
	}
}
