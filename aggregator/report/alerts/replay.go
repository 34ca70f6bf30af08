package alerts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxReplayPeriod limits the period of a replay. At the default interval, it has nearly the most steps that a range query may.
	maxReplayPeriod = 7 * 24 * time.Hour
	// maxRulesText limits the rules of a replay, in bytes. They may have to fit into a URL.
	maxRulesText = 128 << 10
	// maxReplays limits the replays that run at once, because each reads a long period.
	maxReplays = 2
	// listedAlerts and listedPeriods limit the alerts of a rule, and the periods of an alert, in a response.
	listedAlerts, listedPeriods = 100, 20
)

// A ReplayLimit counts the running replays of all ports. The zero value is ready to use.
type ReplayLimit struct{ running atomic.Int32 }

// A ReplayRequest names the rules and the period of a replay.
type ReplayRequest struct {
	// Rules is the content of a rule file or a PrometheusRule manifest.
	Rules string
	// Builtin replays the built-in rules instead.
	Builtin bool
	// Namespace, if not empty, runs the rules as those of a PrometheusRule in that namespace.
	Namespace  string
	Start, End time.Time
}

// A Replay is the data of /api/v1/rules/replay.
type Replay struct {
	Rules []ReplayedRule `json:"rules"`
}

// A ReplayedRule reports when an alerting rule would have fired.
type ReplayedRule struct {
	Group string `json:"group"`
	Name  string `json:"name"`
	// Error is set if the rule was not evaluated, or not throughout. Missing is as in [Rule].
	Error   string   `json:"error,omitempty"`
	Missing []string `json:"missing,omitempty"`
	// Warnings describe the data that the history lacks.
	Warnings []string `json:"warnings,omitempty"`
	// KnownSince is as in [alert.Replayed].
	KnownSince int64 `json:"knownSince,omitempty"`
	// Fired counts the periods of all alerts, and Seconds is the time in which at least one fired.
	Fired   int   `json:"fired"`
	Seconds int64 `json:"seconds"`
	// Alerts lists those that fired longest. Total counts all.
	Alerts []ReplayedAlert `json:"alerts"`
	Total  int             `json:"total"`
}

// A ReplayedAlert reports when one alert would have fired.
type ReplayedAlert struct {
	Labels      labels.Labels `json:"labels"`
	Annotations labels.Labels `json:"annotations"`
	Object      state.Ref     `json:"object,omitzero"`
	// Fired and Seconds are the number and the total length of all periods. Periods lists the last ones.
	Fired   int      `json:"fired"`
	Seconds int64    `json:"seconds"`
	Periods []Period `json:"periods"`
}

// A Period is a range of time, such as that in which an alert fired. To is zero if it has not ended.
type Period struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to,omitzero"`
}

// Replay evaluates rules over the history that the caller may see. It also works if alerts are off.
func (s *Source) Replay(ctx context.Context, q ReplayRequest) (Replay, error) {
	_, err := s.visible(ctx, q.Namespace)
	if err == nil && q.Namespace != "" {
		ctx, err = s.Policy.Scope(ctx).Confine(ctx, q.Namespace)
	}
	if err != nil {
		return Replay{}, err
	}
	defer s.Replays.running.Add(-1)
	if s.Replays.running.Add(1) > maxReplays {
		return Replay{}, query.Errorf(query.TooManyRequests, "%d replays are already running; try again", maxReplays)
	}
	groups, err := q.parse(ctx)
	if err != nil {
		return Replay{}, err
	}
	replayed, err := alert.Replay(ctx, s.Config, s.History, groups, q.Start, q.End)
	if err != nil {
		return Replay{}, err
	}
	result := Replay{Rules: []ReplayedRule{}}
	for _, r := range replayed {
		result.Rules = append(result.Rules, summarize(r, q.End))
	}
	return result, nil
}

// parse checks the request, and returns its groups.
func (q *ReplayRequest) parse(ctx context.Context) ([]rule.Group, error) {
	switch {
	case !q.Start.Before(q.End) || q.End.Sub(q.Start) > maxReplayPeriod:
		return nil, promql.Invalidf("the start of a replay must be before its end, by at most %.0f days", maxReplayPeriod.Hours()/24)
	case q.Builtin && q.Rules != "":
		return nil, promql.Invalidf(`invalid parameter "builtin": it excludes "rules"`)
	case q.Builtin:
		return rule.Builtin(), nil
	case len(q.Rules) > maxRulesText:
		return nil, promql.Invalidf(`invalid parameter "rules": it is longer than %d KiB; replay fewer rules at a time`, maxRulesText>>10)
	}
	groups, err := rule.ParseContext(ctx, "rules", []byte(q.Rules))
	if ctx.Err() != nil {
		return nil, fmt.Errorf("parse the rules: %w", ctx.Err())
	}
	if err != nil {
		return nil, promql.Invalidf(`invalid parameter "rules": %w`, err)
	}
	if len(groups) == 0 {
		return nil, promql.Invalidf(`invalid parameter "rules": it has no rules`)
	}
	for i := range groups {
		groups[i].Namespace = q.Namespace
	}
	return groups, nil
}

func summarize(r alert.Replayed, end time.Time) ReplayedRule {
	sum := ReplayedRule{Group: r.Group, Name: r.Rule.Alert, Error: r.Error, Missing: r.Missing, Warnings: r.Warnings, KnownSince: r.KnownSince, Alerts: []ReplayedAlert{}, Total: len(r.Alerts)}
	var all []alert.FiringPeriod
	for _, a := range r.Alerts {
		one := ReplayedAlert{Labels: a.Labels, Annotations: a.Annotations, Object: silence.Subject(a.Labels), Fired: len(a.Periods), Seconds: covered(a.Periods, end)}
		for _, p := range a.Periods[max(0, len(a.Periods)-listedPeriods):] {
			one.Periods = append(one.Periods, Period{p.From.UTC(), p.To.UTC()})
		}
		sum.Alerts, all = append(sum.Alerts, one), append(all, a.Periods...)
	}
	slices.SortFunc(all, func(a, b alert.FiringPeriod) int { return a.From.Compare(b.From) })
	slices.SortStableFunc(sum.Alerts, func(a, b ReplayedAlert) int { return cmp.Compare(b.Seconds, a.Seconds) })
	sum.Fired, sum.Seconds, sum.Alerts = len(all), covered(all, end), sum.Alerts[:min(len(sum.Alerts), listedAlerts)]
	return sum
}

// covered returns the seconds that lie in at least one of some periods, which are sorted by their start.
func covered(periods []alert.FiringPeriod, end time.Time) (seconds int64) {
	var reached int64
	for _, p := range periods {
		from, to := max(p.From.Unix(), reached), p.To.Unix()
		if p.To.IsZero() {
			to = end.Unix()
		}
		seconds, reached = seconds+max(0, to-from), max(reached, to)
	}
	return seconds
}
