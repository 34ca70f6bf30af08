package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// showAlertHistory prints the alerts that fired in a period or, with replay, would have fired.
func showAlertHistory(ctx context.Context, o *options, namespace func() string, p period, limit uint, replay bool) error {
	if err := p.parse(o.now()); err != nil {
		return err
	}
	build := func(ctx context.Context, c *client.Client) (report, error) {
		now := o.now()
		if replay {
			return replayAlerts(ctx, c, namespace(), p, limit, now)
		}
		end := p.until(now)
		list, warnings, err := client.Prometheus[alerts.History](ctx, c, "alerts/history", url.Values{
			"namespace":  {namespace()},
			"start":      {unix(end.Add(-p.since).Unix())},
			"end":        {unix(end.Unix())},
			"only_fired": {"true"},
			"limit":      {fmt.Sprint(limit)},
		})
		if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusNotFound {
			return nil, fmt.Errorf("the aggregator may be too old to keep a history of alerts: %w", err)
		}
		if err != nil {
			return nil, err
		}
		r := &alertHistoryReport{History: list, warnings: warnings, namespace: namespace(), period: p, now: now}
		if list.Enabled && list.Total == 0 {
			return checkNamespace(ctx, c, namespace(), r), nil
		}
		return r, nil
	}
	return o.show(ctx, p.stated(o.now, func() *period { return &p }, build))
}

// An alertHistoryReport lists the alerts that fired in a period.
type alertHistoryReport struct {
	alerts.History
	// Replayed is set if the alerts are those of a replay of the built-in rules.
	Replayed bool `json:"replayed,omitempty"`

	warnings  []string
	namespace string
	period    period
	now       time.Time
}

func (r *alertHistoryReport) tables() []table {
	// The aggregator sorts by the last change, which may be that of a silence.
	sorted := slices.Clone(r.Alerts)
	slices.SortStableFunc(sorted, latestFirst)
	var subjects []alertSubject
	for _, a := range sorted {
		subjects = append(subjects, alertSubject{a.Object, a.Labels})
	}
	t := table{columns: []column{
		{title: "ALERT"}, {title: "SEVERITY", rank: onlyWide}, {title: "NAMESPACE", rank: when(r.namespace == "", withHeader)}, objectColumn(subjects),
		{title: "FIRED", rank: withHeader}, {title: "TIME"}, {title: "SILENCED", rank: withHeader}, {title: "LAST START"},
		{title: "LAST END", rank: withHeader}, {title: "LABELS", rank: onlyWide},
	}}
	if r.Replayed && len(sorted) > 0 {
		t.title = "These built-in alerts would have fired:"
	}
	for _, a := range sorted {
		last := lastFiring(a.Periods)
		end := "firing"
		if !last.To.IsZero() {
			end = clock(last.To.Unix(), r.now)
		}
		silenced := "-"
		if a.SilencedSeconds > 0 {
			silenced = lasting(a.SilencedSeconds)
		}
		t.rows = append(t.rows, []string{
			a.Labels.Get(labels.AlertName), cmp.Or(a.Labels.Get("severity"), "-"), cmp.Or(a.Object.Namespace, "-"), subject(a.Object, a.Labels),
			strconv.Itoa(a.Fired), lasting(a.Seconds), silenced, clock(last.From.Unix(), r.now), end, a.Labels.String(),
		})
	}
	return []table{t}
}

func latestFirst(a, b alerts.PastAlert) int {
	return lastFiring(b.Periods).From.Compare(lastFiring(a.Periods).From)
}

// lastFiring returns the last period in which an alert fired, whether or not it was silenced.
func lastFiring(periods []alerts.StatePeriod) alerts.Period {
	var last alerts.Period
	for _, p := range periods {
		switch {
		case p.State != alert.Firing:
		case p.From.Equal(last.To):
			last.To = p.To
		default:
			last = p.Period
		}
	}
	return last
}

func (r *alertHistoryReport) remarks() (lines []string) {
	switch {
	case !r.Enabled && !r.Replayed:
		return []string{alertsOff, replayOffer}
	case r.Total > len(r.Alerts):
		lines = append(lines, fmt.Sprintf("Only %d of %d alerts are listed; see --limit.", len(r.Alerts), r.Total))
	case r.Total == 0 && r.Replayed:
		lines = append(lines, fmt.Sprintf("The replay found no built-in alert in %s %s.", scope(r.namespace), r.period.text(r.now)))
	case r.Total == 0:
		lines = append(lines, fmt.Sprintf("No firing alert was recorded in %s %s.", scope(r.namespace), r.period.text(r.now)))
	}
	if !r.Begins.IsZero() {
		lines = append(lines, historyBegins(r.Begins.Unix(), r.now))
	}
	for _, warning := range r.warnings {
		lines = append(lines, "Warning: "+sentence(warning))
	}
	if len(r.Unrecorded)+len(r.Cut) > 0 {
		lines = append(lines, replayOffer)
	}
	return lines
}

// records has a row for each period of each alert.
func (r *alertHistoryReport) records() [][]string {
	rows := [][]string{{"state", "severity", "alert", "namespace", "kind", "name", "from", "to", "labels", "silenced"}}
	for _, a := range r.Alerts {
		for _, p := range a.Periods {
			to := ""
			if !p.To.IsZero() {
				to = unix(p.To.Unix())
			}
			rows = append(rows, []string{
				string(p.State), a.Labels.Get("severity"), a.Labels.Get(labels.AlertName), a.Object.Namespace, string(a.Object.Kind), a.Object.Name,
				unix(p.From.Unix()), to, a.Labels.String(), strconv.FormatBool(p.Silenced),
			})
		}
	}
	return rows
}
