package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// replayOffer is the remark below a history that lacks some of its period.
const replayOffer = "To see which built-in alerts would have fired, add --replay."

// replayAlerts evaluates the built-in rules over a period, and reports their alerts as a history. A limit of 0 lists all.
func replayAlerts(ctx context.Context, c *client.Client, namespace string, p period, limit uint, now time.Time) (report, error) {
	end := p.until(now)
	replay, warnings, err := client.Prometheus[alerts.Replay](ctx, c, "rules/replay", url.Values{
		"builtin": {"true"}, "namespace": {namespace}, "start": {unix(end.Add(-p.since).Unix())}, "end": {unix(end.Unix())},
	})
	if err != nil {
		return nil, err
	}
	r := &alertHistoryReport{Replayed: true, warnings: warnings, namespace: namespace, period: p, now: now}
	r.Alerts = []alerts.PastAlert{}
	var partial, reasons []string
	for _, rule := range replay.Rules {
		r.Total += rule.Total
		for _, a := range rule.Alerts {
			r.Alerts = append(r.Alerts, asPastAlert(rule.Name, a))
		}
		if reason := cmp.Or(rule.Error, strings.Join(rule.Warnings, "; ")); reason != "" {
			partial = append(partial, rule.Name)
			reasons = append(reasons, reason)
		}
	}
	if len(partial) > 0 {
		r.warnings = append(r.warnings, fmt.Sprintf("not checked in full: %s. For %s: %s", nameSome(partial), partial[0], reasons[0]))
	}
	slices.SortStableFunc(r.Alerts, latestFirst)
	if limit > 0 {
		r.Alerts = r.Alerts[:min(len(r.Alerts), int(limit))]
	}
	return r, nil
}

func asPastAlert(rule string, a alerts.ReplayedAlert) alerts.PastAlert {
	past := alerts.PastAlert{
		Labels: labels.NewBuilder(a.Labels).Set(labels.AlertName, rule).Labels(), Object: a.Object, Fired: a.Fired, Seconds: a.Seconds,
	}
	for _, p := range a.Periods {
		past.Periods = append(past.Periods, alerts.StatePeriod{Period: p, State: alert.Firing})
	}
	return past
}
