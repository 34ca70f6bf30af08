package alert

import (
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestAbsentTargetHolds(t *testing.T) {
	web := coverage.Target{Namespace: "shop", Job: "web", Pod: "web-0"}
	exporter := coverage.Target{Namespace: "monitoring", Job: "gpu", Pod: "exporter", OtherLabels: true, OtherNamespaces: true}
	for name, c := range map[string]struct {
		absent coverage.Target
		since  time.Duration
		alert  []string
		want   bool
	}{
		"its own alert":            {web, time.Hour, []string{"namespace", "shop", "pod", "web-0"}, true},
		"a sum":                    {web, time.Minute, nil, true},
		"a sum, after a long time": {web, time.Hour, nil, false},
		"another pod":              {web, time.Minute, []string{"namespace", "shop", "pod", "web-1"}, false},
		"another job":              {web, time.Minute, []string{"job", "cart"}, false},
		"any labels":               {exporter, time.Minute, []string{"namespace", "shop", "pod", "web-1"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			h := holdPolicy{holes: holes{targets: map[coverage.Target]bool{c.absent: true}}, at: time.Now(), needs: &needs{shortfall: true}}
			h.absent.update(h.at.Add(-c.since), h.targets)
			h.absent.update(h.at, h.targets)
			e := &entry{Alert: Alert{Labels: labels.FromStrings(c.alert...)}}
			if held, doubtful := h.held(e) != "", h.doubtful(e); held != c.want || doubtful != c.want {
				t.Errorf("held is %t and doubtful %t, want %t", held, doubtful, c.want)
			}
		})
	}
}

func TestLowRateOfAnAbsentTarget(t *testing.T) {
	records := recording.NewSet([]recording.Rule{{Name: "c:rate1m", Expr: "rate(c_total[1m])"}})
	absent := map[coverage.Target]bool{{Job: "db", Instance: "a", OtherLabels: true}: true}
	for name, c := range map[string]struct {
		expr, instance string
		want           bool
	}{
		"a low rate":        {"rate(c_total[1m]) < 9", "a", true},
		"on the right side": {"9 >= rate(c_total[1m])", "a", true},
		"no increase":       {"increase(c_total[1m]) == 0", "a", true},
		"a recorded rate":   {"c:rate1m < 9", "a", true},
		"an average":        {"avg(rate(c_total[1m])) < 9", "", true},
		"another target":    {"rate(c_total[1m]) < 9", "b", false},
		"a high rate":       {"rate(c_total[1m]) > 9", "a", false},
		"any increase":      {"increase(c_total[1m]) != 0", "a", false},
		"a low gauge":       {"free < 9", "a", false},
	} {
		t.Run(name, func(t *testing.T) {
			n := needsOf(rule.Rule{Alert: "A", Expr: c.expr}, new(rule.Group), records)
			h := holdPolicy{holes: holes{targets: absent}, at: time.Now(), needs: n}
			h.absent.update(h.at, h.targets)
			l := labels.NewBuilder(labels.EmptyLabels()).Set(instanceLabel, c.instance).Labels()
			if got := h.doubtful(&entry{Alert: Alert{Labels: l}}); got != c.want {
				t.Errorf("doubtful is %t, want %t", got, c.want)
			}
		})
	}
}
