package recording

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
)

func missingMetrics(text string) ([]string, error) {
	in, err := NewSet(nil).Inputs(text)
	if err != nil {
		return nil, err
	}
	return slices.Concat(in.Unknown, in.Scrapable), nil
}

func TestMissingMetrics(t *testing.T) {
	for text, want := range map[string][]string{
		`up + node_load1 + kube_pod_info + machine_cpu_cores + {job="x"}`:    nil,
		`rate(kubelet_pleg_relist_duration_seconds_bucket[5m])`:              nil,
		`b + max_over_time((a + b)[5m:]) / up`:                               {"a", "b"},
		`{__name__=~"etcd_.*"} or {__name__=~"node_load.*"} or {"etcd_ups"}`: {`__name__=~"etcd_.*"`, "etcd_ups"},
	} {
		if got, err := missingMetrics(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
	if _, err := missingMetrics("sum("); err == nil {
		t.Error("a malformed expression has no error")
	}
}

func TestRulesHaveTheirMetrics(t *testing.T) {
	for _, rule := range catalog.MatchingRules(t.Context(), nil) {
		if missing, err := missingMetrics(rule.Definition(nil).String()); len(missing) > 0 || err != nil {
			t.Errorf("%s lacks %q: %v", rule.Name, missing, err)
		}
	}
}

func TestInputs(t *testing.T) {
	set := NewSet([]Rule{
		{Name: "etcd:rate", Expr: "rate(etcd_requests[5m]) * kube_pod_info"},
		{Name: "team:rate", Expr: "rate(orders[1h])", Namespace: "shop"},
		{Name: "team:rate", Expr: "team:rate", Namespace: "blog"},
		{Name: "secret", Expr: "vector(1)", Namespace: "blog"},
		{Name: "kube_service_info", Expr: "vector(1)", Namespace: "blog"},
		{Name: "requests", Expr: "vector(1)", Namespace: "blog"},
	})
	for _, c := range []struct {
		namespace, expr string
		scrapable       []string
		back            time.Duration
	}{
		{"shop", "max_over_time(etcd:rate[1h] offset 1h)", []string{"etcd_requests"}, 125 * time.Minute},
		{"shop", "secret + max_over_time(team:rate[1h:])", []string{"orders", "secret"}, 2 * time.Hour},
		{"", "secret + team:rate + requests", nil, time.Hour},
		{"", `kube_service_info + requests{job="apiserver"}`, []string{"kube_service_info", "requests"}, 0},
	} {
		in, err := set.For(c.namespace).Inputs(c.expr)
		if err != nil || !slices.Equal(in.Scrapable, c.scrapable) || in.Back != c.back {
			t.Errorf("%s: got %+v, %v", c.expr, in, err)
		}
	}
}
