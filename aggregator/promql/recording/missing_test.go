package recording

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
)

func TestMissingMetrics(t *testing.T) {
	for text, want := range map[string][]string{
		`up + node_load1 + kube_pod_info + machine_cpu_cores + {job="x"}`:    nil,
		`rate(kubelet_pleg_relist_duration_seconds_bucket[5m])`:              nil,
		`b + max_over_time((a + b)[5m:]) / up`:                               {"a", "b"},
		`{__name__=~"etcd_.*"} or {__name__=~"node_load.*"} or {"etcd_ups"}`: {`__name__=~"etcd_.*"`, "etcd_ups"},
	} {
		if got, err := MissingMetrics(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
	if _, err := MissingMetrics("sum("); err == nil {
		t.Error("a malformed expression has no error")
	}
}

func TestRulesHaveTheirMetrics(t *testing.T) {
	for _, rule := range catalog.MatchingRules(t.Context(), nil) {
		if missing, err := MissingMetrics(rule.Definition(nil).String()); len(missing) > 0 || err != nil {
			t.Errorf("%s lacks %q: %v", rule.Name, missing, err)
		}
	}
}
