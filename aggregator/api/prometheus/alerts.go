package prometheus

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
)

// pastWindow is the default period of a replay and of the history, and the agents' default retention.
const pastWindow = 24 * time.Hour

// reply sends the data of a route about rules, unless err is set.
func reply[T any](c *call, data T, err error, warnings ...string) error {
	if err == nil {
		succeed(c.w, data, slices.Concat(warnings, c.leftOut()))
	}
	return err
}

// alerts serves /api/v1/alerts.
func (c *call) alerts(ctx context.Context, _ *promql.Session) error {
	limit, err := c.limit()
	if err != nil {
		return err
	}
	list, err := c.handler.alerts.Alerts(ctx, c.r.FormValue("namespace"), limit)
	return reply(c, list, err, c.handler.alerts.Warnings()...)
}

// alertHistory serves /api/v1/alerts/history.
func (c *call) alertHistory(ctx context.Context, s *promql.Session) (err error) {
	q := alerts.HistoryRequest{Namespace: c.r.FormValue("namespace")}
	if q.Start, q.End, err = c.parsePast(); err != nil {
		return err
	}
	if q.Limit, err = c.limit(); err != nil {
		return err
	}
	if q.Selectors, err = c.parseMatches(ctx, s); err != nil {
		return err
	}
	fired := cmp.Or(c.r.FormValue("only_fired"), "false")
	if q.OnlyFired, err = strconv.ParseBool(fired); err != nil {
		return promql.Invalidf(`invalid parameter "only_fired": %q is neither true nor false`, fired)
	}
	list, err := c.handler.alerts.PastAlerts(ctx, q)
	return reply(c, list, err, list.Warnings()...)
}

// silences serves /api/v1/silences.
func (c *call) silences(ctx context.Context, _ *promql.Session) error {
	list, err := c.handler.alerts.Silences(ctx, c.r.FormValue("namespace"), c.r.FormValue("id"))
	return reply(c, list, err)
}

// alertmanagers serves /api/v1/alertmanagers.
func (c *call) alertmanagers(ctx context.Context, _ *promql.Session) error {
	list, err := c.handler.alerts.Alertmanagers(ctx)
	return reply(c, list, err)
}

// rules serves /api/v1/rules.
func (c *call) rules(ctx context.Context, s *promql.Session) error {
	f, err := c.parseFilter()
	if err != nil {
		return err
	}
	if f.Selectors, err = c.parseMatches(ctx, s); err != nil {
		return err
	}
	list, err := c.handler.alerts.Rules(ctx, f)
	if err != nil {
		return err
	}
	succeed(c.w, list, slices.Concat(list.Warnings, c.handler.alerts.Warnings(), c.leftOut()))
	return nil
}

func (c *call) parseFilter() (f alerts.Filter, err error) {
	form := c.r.Form
	f = alerts.Filter{
		Namespace: form.Get("namespace"), Names: form["rule_name[]"], Groups: form["rule_group[]"], Files: form["file[]"], Token: form.Get("group_next_token"),
		Charts: form.Get("charts") == "true",
	}
	switch kind := form.Get("type"); strings.ToLower(kind) {
	case "":
	case "alert":
		f.Type = alerts.Alerting
	case "record":
		f.Type = alerts.Recording
	default:
		return f, promql.Invalidf(`invalid parameter "type": %q is neither alert nor record`, kind)
	}
	exclude := cmp.Or(form.Get("exclude_alerts"), "false")
	if f.ExcludeAlerts, err = strconv.ParseBool(strings.ToLower(exclude)); err != nil {
		return f, promql.Invalidf(`invalid parameter "exclude_alerts": %q is neither true nor false`, exclude)
	}
	if limit := form.Get("group_limit"); limit != "" || f.Token != "" {
		if f.GroupLimit, err = strconv.Atoi(limit); err != nil || f.GroupLimit <= 0 {
			return f, promql.Invalidf(`invalid parameter "group_limit": %q is not a positive integer`, limit)
		}
	}
	return f, nil
}

// parsePast returns the parameters start and end of a period that ends now at the latest.
func (c *call) parsePast() (start, end time.Time, err error) {
	now := time.Now()
	end, endErr := c.parseTime("end", now)
	if end.After(now) { // The client's clock may be ahead.
		end = now
	}
	start, startErr := c.parseTime("start", end.Add(-pastWindow))
	return start, end, cmp.Or(endErr, startErr)
}

// replay serves /api/v1/rules/replay.
func (c *call) replay(ctx context.Context, _ *promql.Session) error {
	start, end, err := c.parsePast()
	if err != nil {
		return err
	}
	result, err := c.handler.alerts.Replay(ctx, alerts.ReplayRequest{
		Rules: c.r.FormValue("rules"), Builtin: c.r.FormValue("builtin") == "true", Namespace: c.r.FormValue("namespace"), Start: start, End: end,
	})
	return reply(c, result, err)
}
