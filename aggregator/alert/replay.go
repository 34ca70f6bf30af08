package alert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// maxReplayedRules and maxReplayedSteps limit a replay to a large file, and to a week of minutes.
	maxReplayedRules = 200
	maxReplayedSteps = 11_000
	// maxReplayedRecordings bounds the search for cycles, which takes quadratic time.
	maxReplayedRecordings = 500
	// replayChunk is the most steps in one query. It bounds the memory of a result.
	replayChunk = 360
	// maxReplayedPeriods limits the firing periods of one rule, and maxReplayedBytes the labels and
	// annotations of all rules.
	maxReplayedPeriods = 1000
	maxReplayedBytes   = 16 << 20
	// maxReplayWarnings limits the warnings of one rule.
	maxReplayWarnings = 5
	// replayTimeout limits one query of a replay, and the search for the metrics of one rule.
	replayTimeout = 30 * time.Second
)

// beforeHistory returns the warning of a replayed rule that reaches before the history, which begins at a time in Unix seconds.
func beforeHistory(since int64) string {
	begins := time.Unix(since, 0).UTC().Format(time.RFC3339)
	return "the rule reaches before the history, which begins at " + begins + "; earlier data may be missing"
}

// A History runs range queries. [promql.Evaluator] implements it.
type History interface {
	Catalogue
	Range(ctx context.Context, text string, start, end time.Time, step time.Duration, opts promql.Options) (*promql.Result, error)
}

// A Replayed is the outcome of one alerting rule in a replay.
type Replayed struct {
	Group, Origin string
	Rule          rule.Rule
	Interval      time.Duration
	// Health, Error and Missing are as in [RuleStatus].
	Health  Health
	Error   string
	Missing []string
	// Warnings describe the data that the history lacks, the selectors that can never match, and the limits that were reached.
	Warnings []string
	// KnownSince is when the history begins, in Unix seconds, if the rule reaches before it. Warnings then has [beforeHistory].
	KnownSince int64
	// Alerts holds the alerts that fired, sorted by labels.
	Alerts []ReplayedAlert
}

// A ReplayedAlert is an alert with the periods in which it fired.
type ReplayedAlert struct {
	// Annotations are those of the first evaluation at which the alert fired.
	Labels, Annotations labels.Labels
	Periods             []FiringPeriod
}

// A FiringPeriod is the time from an alert's firing to its resolution. To is zero if the alert
// still fired at the end of the replay.
type FiringPeriod struct{ From, To time.Time }

// Replay evaluates the alerting rules of groups over the stored history from start to end, at the times
// at which a [Manager] would have. It sends nothing.
//
// All alerts are inactive before start. Missing data holds no alert, and is reported in the warnings.
// The queries run with the rights of ctx: a group's namespace only sets the label and the limits. Templates
// have the limits of a namespace, and cannot query.
//
// An invalid period or too many rules are a [promql.InvalidError]. A rule that fails is reported in its result.
func Replay(ctx context.Context, cfg Config, history History, groups []rule.Group, start, end time.Time) ([]Replayed, error) {
	if end.Before(start) {
		return nil, promql.Invalidf("the replay ends before it starts")
	}
	room, recordings := maxReplayedBytes, 0
	checkTimeLeft := replayCheckTime
	var all []*replay
	for _, g := range groups {
		g.Interval = cfg.intervalOf(&g)
		for _, r := range g.Rules {
			if r.Alert == "" {
				recordings++
				continue
			}
			if steps := end.Sub(start) / g.Interval; steps > maxReplayedSteps {
				return nil, promql.Invalidf("the group %s has %d evaluations in this period, and a replay may have %d; choose a shorter period", g.Name, int64(steps), maxReplayedSteps)
			}
			all = append(all, &replay{
				tracker: tracker{rule: r, group: &g, confined: true, alerts: map[string]*entry{}}, cfg: &cfg, history: history, room: &room,
				result: Replayed{Group: g.Name, Origin: g.Origin, Rule: r, Interval: g.Interval, Health: OK}, index: map[string]int{},
				checkTimeLeft: &checkTimeLeft,
			})
		}
	}
	if len(all) > maxReplayedRules {
		return nil, promql.Invalidf("there are %d alerting rules, and a replay may have %d", len(all), maxReplayedRules)
	}
	if recordings > maxReplayedRecordings {
		return nil, promql.Invalidf("there are %d recording rules, and a replay may have %d", recordings, maxReplayedRecordings)
	}
	records := recording.NewSet(cfg.recordsIn(groups))
	results := make([]Replayed, len(all))
	for i, r := range all {
		err := r.run(ctx, records, start, end)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("replay %s: %w", r.rule.Alert, ctx.Err())
		}
		if err != nil {
			r.result.Health, r.result.Error = Failing, err.Error()
		}
		slices.SortFunc(r.result.Alerts, func(x, y ReplayedAlert) int { return labels.Compare(x.Labels, y.Labels) })
		results[i], all[i] = r.result, nil
	}
	return results, nil
}

// A replay is the replay of one rule.
type replay struct {
	tracker
	cfg     *Config
	history History
	result  Replayed
	// index maps the keys of alerts to their positions in result.
	index   map[string]int
	periods int
	// room is the rest of maxReplayedBytes.
	room *int
	// checkTimeLeft is the rest of replayCheckTime.
	checkTimeLeft *time.Duration
}

func (r *replay) run(ctx context.Context, records *recording.Set, start, end time.Time) error {
	n := needsOf(r.rule, r.group, records)
	if err := errors.Join(n.err, checkTemplates(r.rule)); err != nil {
		return err
	}
	n.setProbes(r.group.Namespace, r.history.Shares())
	lookup, cancel := context.WithTimeout(ctx, replayTimeout)
	defer cancel()
	lacks := n.lacks(lookup, r.history, reach.Scope{Namespace: r.group.Namespace, Recordings: records}, r.hidden(lookup, n.probes))
	if lookup.Err() != nil {
		return fmt.Errorf("find the metrics of the rule: %w", lookup.Err())
	}
	if len(lacks) > 0 {
		r.unavailable(lacks)
		return nil
	}
	r.checkSelectors(ctx, n, end)
	warning := n.hints(r.history, r.group.Namespace, nil)
	if warning != "" {
		r.warn(warning)
	}
	interval, offset := r.group.Interval, r.group.Offset
	opts := promql.Options{Timeout: replayTimeout, MinShare: promql.AnyShare} // overrides --promql-partial
	opts.NoMachines = r.group.Source == rule.FromBuiltin
	opts.Recordings = records.ForRule(r.group.Namespace, r.rule.Expr)
	for from, steps := align(start.Add(interval-1), interval), replayChunk; !from.After(end); {
		steps = min(steps, int(end.Sub(from)/interval)+1)
		to := from.Add(time.Duration(steps-1) * interval)
		result, err := r.history.Range(ctx, r.rule.Expr, from.Add(-offset), to.Add(-offset), interval, opts)
		if tooLarge(err) && steps > 1 {
			steps /= 2
			continue
		} else if err != nil {
			return err
		}
		r.warnOf(result)
		if off := sourcesOff(&result.Coverage, to.Add(-offset)); len(off) > 0 && len(r.index) == 0 && end.Sub(to) < interval {
			r.unavailable(off)
			return nil
		}
		matrix, ok := result.Value.(prom.Matrix)
		if !ok {
			return fmt.Errorf("the result is a %s, not a vector or scalar", result.Value.Type())
		}
		for next := make([]int, len(matrix)); !from.After(to); from = from.Add(interval) {
			var samples prom.Vector
			for i, s := range matrix {
				if next[i] < len(s.Floats) && s.Floats[next[i]].T <= from.Add(-offset).UnixMilli() {
					samples = append(samples, prom.Sample{Metric: s.Metric, F: s.Floats[next[i]].F})
					next[i]++
				}
			}
			if err := cmp.Or(ctx.Err(), r.apply(ctx, from, samples)); err != nil {
				return err
			}
		}
	}
	return nil
}

// hidden is like [prober.hidden], as far as the caller's rights can show it.
func (r *replay) hidden(ctx context.Context, probes []probe) (found []probe) {
	now := time.Now()
	window := cmp.Or(r.history.Retention(), probeWindow)
	for _, p := range probes {
		if !p.exported {
			continue
		}
		result, err := r.history.Range(ctx, p.ownQuery(window).Text, now, now, time.Second, promql.Options{MinShare: promql.AnyShare})
		if err != nil {
			continue // The replay reports its own errors.
		}
		if own, _ := result.Value.(prom.Matrix); len(own) == 0 {
			found = append(found, p)
		}
	}
	return found
}

// tooLarge reports whether a query may succeed with fewer steps.
func tooLarge(err error) bool {
	_, samples := errors.AsType[*promql.TooManySamplesError](err)
	_, values := errors.AsType[*aggregate.TooMuchError](err)
	_, engine := errors.AsType[prom.ErrTooManySamples](err)
	return samples || values || engine
}

func (r *replay) unavailable(lacks []promql.Lack) {
	r.result.Health = Unavailable
	r.result.Missing, r.result.Error = reach.Describe(lacks)
}

func (r *replay) warn(text string) {
	if w := r.result.Warnings; len(w) < maxReplayWarnings && !slices.Contains(w, text) {
		r.result.Warnings = append(w, text)
	}
}

func (r *replay) warnOf(result *promql.Result) {
	if since := result.Coverage.KnownSince; since != 0 && r.result.KnownSince == 0 {
		r.result.KnownSince = since
		r.warn(beforeHistory(since))
	}
	warnings, _ := promql.Texts(result.Warnings, r.rule.Expr)
	for _, w := range warnings {
		r.warn(strings.TrimPrefix(w, "PromQL warning: "))
	}
}

// apply runs the evaluation at t, and records the alerts that start or end. It fails if the result is full.
func (r *replay) apply(ctx context.Context, t time.Time, samples prom.Vector) error {
	x := &expander{ctx: ctx, cfg: r.cfg, tracker: &r.tracker, at: t, run: func(context.Context, string) (prom.Vector, error) {
		return nil, errors.New("a replay does not run the queries of templates")
	}}
	limit := maxAlerts
	if r.group.Namespace != "" {
		limit = maxNamespaceAlerts
	}
	found, err := r.entries(x, samples, limit)
	if err == nil {
		err = r.step(t, found, func(*entry) string { return "" })
	}
	if err != nil && r.result.Health != Failing {
		r.result.Health, r.result.Error = Failing, fmt.Sprintf("at %s: %v", t.Format(time.RFC3339), err)
	}
	for key, e := range r.alerts {
		i, known := r.index[key]
		switch {
		case e.State == Inactive:
			periods := r.result.Alerts[i].Periods
			periods[len(periods)-1].To = t
			delete(r.alerts, key)
		case e.FiredAt.Equal(t):
			r.periods++
			if r.periods > maxReplayedPeriods || *r.room <= 0 {
				return fmt.Errorf("the replay stopped at %s after %d firing periods, because its result is full", t.Format(time.RFC3339), r.periods-1)
			}
			if !known {
				x.annotate(e)
				*r.room -= int(e.Labels.ByteSize() + e.Annotations.ByteSize())
				i, r.index[key] = len(r.result.Alerts), len(r.result.Alerts)
				r.result.Alerts = append(r.result.Alerts, ReplayedAlert{Labels: e.Labels, Annotations: e.Annotations})
			}
			r.result.Alerts[i].Periods = append(r.result.Alerts[i].Periods, FiringPeriod{From: t})
		}
	}
	r.prune(t, limit)
	return nil
}
