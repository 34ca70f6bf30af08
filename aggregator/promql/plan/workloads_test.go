package plan

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

type allWatched struct{}

func (allWatched) Unrecorded(state.Kind) error { return nil }

func TestJoinInTheAggregatorReadsOnlyTheOwnersNamespace(t *testing.T) {
	expr, err := expression.Parse(`sum by (workload) (rate(container_cpu_usage_seconds_total[5m])
		* on (namespace, pod) group_left (workload) namespace_workload_pod:kube_pod_owner:relabel{namespace="shop"})`)
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{Resolver: selector.Resolver{Kinds: allWatched{}}, Resolution: 15 * time.Second, Lookback: 5 * time.Minute}
	now := time.Now().UnixMilli()
	rewritten, plans := Rewrite(t.Context(), cfg, expr, seriesset.Steps{Start: now, End: now})
	if len(plans) == 0 || plans[0].Pushdown == nil {
		t.Fatalf("nodes compute nothing of %s", rewritten)
	}
	if op := plans[0].Pushdown.Op; op.Join != nil || op.Matchers.Required(model.NamespaceLabel) != "shop" {
		t.Errorf("got the matchers %v and the join %v", op.Matchers, op.Join)
	}
}
