package kubectl

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// The alerts arrive with the earliest start first, so the history must reverse them.
func TestLongLabelsLeaveRoomForColumns(t *testing.T) {
	sloth := func(slo, severity string) []string {
		return []string{"alertname", "webHighErrorRate", "sloth_id", "shop-web-" + slo, "sloth_service", "shop-web", "sloth_severity", severity, "sloth_slo", slo}
	}
	pyrra := func(short, long string) []string {
		return []string{"alertname", "ErrorBudgetBurn", "job", "shop/web", "short", short, "long", long, "slo", "web-errors"}
	}
	current := &alertReport{now: now}
	past := &alertHistoryReport{now: now}
	for i, pairs := range [][]string{
		sloth("avail", "page"), sloth("avail", "ticket"), sloth("speed", "page"), pyrra("5m", "1h"), pyrra("30m", "6h"),
		{"alertname", "Large", "pod", "cart-0"}, {"alertname", "Plain"},
	} {
		l := labels.FromStrings(append(pairs, "namespace", "shop")...)
		object := silence.Subject(l)
		start := now.Add(time.Duration(i-10) * time.Minute)
		periods := []alerts.StatePeriod{{Period: alerts.Period{From: start}, State: alert.Firing}}
		current.Alerts = append(current.Alerts, alerts.Alert{Labels: l, Object: object, State: alert.Firing, ActiveAt: start})
		past.Alerts = append(past.Alerts, alerts.PastAlert{Labels: l, Object: object, Fired: 1, Seconds: 60, Periods: periods})
	}
	var all strings.Builder
	for _, r := range []report{current, past} {
		for _, l := range []layout{{width: 80}, {width: 120}, {width: 200}, {width: 80, bare: true}} {
			header, rows := l.lines(r.tables()[0])
			if l.bare {
				header = "(no header)"
			}
			fmt.Fprintf(&all, "# %d characters\n%s\n%s\n", l.width, header, strings.Join(rows, "\n"))
		}
	}
	golden.Compare(t, "alerts-long-labels.txt", all.String())
}

func TestShortValueKeepsBothEnds(t *testing.T) {
	got := shortValue("a" + strings.Repeat("ü", 100) + "z")
	if length(got) != maxShortValue || strings.ReplaceAll(got, "ü", "") != "a…z" {
		t.Errorf("got %q", got)
	}
}
