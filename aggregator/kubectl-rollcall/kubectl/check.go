package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const aboutCheck = `Check rule files, PrometheusRule manifests or directories of them, and replay
them over the stored history. The result shows how often and how long each alert
would have fired, and the series that a rule cannot see. Nothing is sent, and
alerts may be off.

The rules of a manifest see only its namespace, as they would in the cluster.
-n sets another namespace, and -A lets them see everything.

The exit status is 1 if a file is invalid, if a manifest of another kind has
rules, or if a replay fails.`

// objectsPerRule is the number of a rule's alerts that a table shows, unless it is wide.
const objectsPerRule = 5

// newCheck returns the command that checks and replays rules. all points to the flag --all-namespaces.
func newCheck(o *options, all *bool) *cobra.Command {
	var p period
	var offline, scrapes bool
	c := &cobra.Command{Use: "check FILE...", Short: "Check rules, and show when they would have fired", Long: aboutCheck, Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, paths []string) error {
			if err := p.parse(o.now()); err != nil {
				return err
			}
			if o.watch {
				return errors.New("--watch does not apply to check")
			}
			files, err := expandDirectories(paths)
			if err != nil {
				return err
			}
			found, err := o.readRuleFiles(files, c.InOrStdin(), *all)
			if err != nil {
				return err
			}
			r := &checkReport{Rules: []checkedRule{}, files: found.withRules, read: len(found.rules), wide: o.output == "wide", scrapes: scrapes, now: o.now()}
			if offline {
				err = r.inspect(c.Context(), found.rules)
			} else {
				err = r.replay(c.Context(), &o.connection, found.rules, p)
			}
			if err != nil {
				return err
			}
			err = o.print(r)
			switch {
			case err != nil:
				return err
			case r.failed > 0:
				return fmt.Errorf("the replay of %s failed", obs.Count(r.failed, "rule"))
			case found.omitted > 0:
				return fmt.Errorf("the rules of %s cannot be loaded", obs.Count(found.omitted, "manifest"))
			}
			return nil
		}}
	p.addFlags(c, 24*time.Hour)
	c.Flags().BoolVar(&offline, "offline", false, "only check the files and their selectors, without a cluster")
	c.Flags().BoolVar(&scrapes, "scrape", false, "with --offline, assume that Rollcall scrapes applications, which may have any metric")
	return c
}

// A checkReport has the outcome of each alerting rule. Without a replay, it has only the rules that lack series.
type checkReport struct {
	// Start and End are zero without a replay.
	Start time.Time     `json:"start,omitzero"`
	End   time.Time     `json:"end,omitzero"`
	Rules []checkedRule `json:"rules"`

	files, read int
	// failed counts the rules that have an error other than missing metrics.
	failed  int
	leftOut []string
	wide    bool
	// scrapes is the flag --scrape. needsScraping is set if that would have supplied a missing metric.
	scrapes, needsScraping bool
	now                    time.Time
}

type checkedRule struct {
	File      string `json:"file"`
	Namespace string `json:"namespace,omitempty"`
	alerts.ReplayedRule
}

func (c *candidate) outcome(r alerts.ReplayedRule) checkedRule {
	r.Group, r.Name = c.group.Name, c.Name()
	return checkedRule{c.path, c.namespace, r}
}

// inspect adds the rules that lack a metric, or select series that they can never see.
func (r *checkReport) inspect(ctx context.Context, all []candidate) error {
	records := recordingsByNamespace(all)
	for _, c := range all {
		if err := ctx.Err(); err != nil {
			return err
		}
		in, err := records[c.namespace].Inputs(c.Expr)
		if err != nil {
			return fmt.Errorf("%s: %s: %w", c.path, c.Name(), err)
		}
		missing := in.Missing(r.scrapes)
		if !r.scrapes && len(in.Scrapable) > 0 {
			r.needsScraping = true
		}
		if len(missing) > 0 {
			r.Rules = append(r.Rules, c.outcome(alerts.ReplayedRule{Missing: missing, Error: "Rollcall does not have " + strings.Join(missing, ", ")}))
			continue
		}
		report := reach.Check(ctx, c.Expr, reach.Scope{Namespace: c.namespace, Scrapes: r.scrapes, Recordings: records[c.namespace]})
		if report.Decisive {
			names, message := reach.Describe(report.Lacks)
			r.Rules = append(r.Rules, c.outcome(alerts.ReplayedRule{Missing: names, Error: message}))
		} else if warnings := offlineWarnings(report, in.Scrapable); len(warnings) > 0 {
			r.Rules = append(r.Rules, c.outcome(alerts.ReplayedRule{Warnings: warnings}))
		}
	}
	return nil
}

// offlineWarnings returns those of a rule that is evaluated. scrapable lists the metrics that targets must supply.
func offlineWarnings(report reach.Report, scrapable []string) (all []string) {
	if len(report.Lacks) > 0 {
		all = append(all, report.Warning())
	}
	for _, name := range scrapable {
		if recording.IsRuleName(name) || targets.IsReservedPrefix(name) {
			all = append(all, "neither Rollcall nor these files have "+name+", so a target or another rule must supply it")
		}
	}
	return all
}

// replay adds the alerting rules. Each has a request of its own, and so its own timeout.
func (r *checkReport) replay(ctx context.Context, to *connection, all []candidate, p period) error {
	api, stop, err := to.open(ctx)
	if err != nil {
		return err
	}
	defer stop()
	r.End = p.until(r.now).Truncate(time.Second)
	r.Start = r.End.Add(-p.since)
	records := recordingsByNamespace(all)
	for _, c := range all {
		if c.Alert == "" {
			continue
		}
		groups, err := c.withRecordings(records[c.namespace])
		if err != nil {
			r.Rules = append(r.Rules, c.outcome(alerts.ReplayedRule{Error: err.Error()}))
			r.failed++
			continue
		}
		result, leftOut, err := client.Prometheus[alerts.Replay](ctx, api, "rules/replay", url.Values{
			"rules": {ruleFile(groups)}, "namespace": {c.namespace}, "start": {unix(r.Start.Unix())}, "end": {unix(r.End.Unix())},
		})
		if e, ok := errors.AsType[*client.Error](err); ok && e.Code == "timeout" {
			result.Rules = []alerts.ReplayedRule{{Error: "the replay timed out; choose a shorter --since"}}
		} else if ok && (e.Code == "execution" || e.Code == "bad_data") {
			result.Rules = []alerts.ReplayedRule{{Error: e.Message}}
		} else if err != nil {
			return err
		}
		for _, one := range result.Rules {
			r.Rules = append(r.Rules, c.outcome(one))
			if one.Error != "" && len(one.Missing) == 0 {
				r.failed++
			}
		}
		r.leftOut = append(r.leftOut, leftOut...)
	}
	return nil
}

func (r *checkReport) tables() []table {
	replayed := !r.End.IsZero()
	rules := table{columns: []column{
		{title: "RULE"}, {title: "FILE", rank: onlyWide}, {title: "FIRED", rank: when(replayed, 0)}, {title: "TOTAL TIME", rank: when(replayed, 0)},
		{title: "ALERTS", rank: when(replayed, 0)}, {title: "NOTE", text: true},
	}}
	if replayed {
		rules.title = fmt.Sprintf("Replayed from %s to %s.", r.Start.Format(time.DateTime), r.End.Format(time.DateTime))
	}
	objects := table{columns: []column{
		{title: "RULE"}, {title: "NAMESPACE", rank: 1}, {title: "OBJECT"}, {title: "FIRED"}, {title: "TIME"},
		{title: "LAST START", rank: 2}, {title: "LAST END", rank: 3}, {title: "LABELS", rank: onlyWide},
	}}
	common := r.commonWarnings()
	for _, one := range r.Rules {
		if one.Error != "" && one.Total == 0 {
			rules.rows = append(rules.rows, []string{one.Name, one.File, "-", "-", "-", "Not evaluated: " + sentence(one.Error)})
			continue
		}
		shown, notes := one.Alerts, []string{}
		if !r.wide {
			shown = shown[:min(len(shown), objectsPerRule)]
		}
		if one.Error != "" {
			notes = append(notes, "Incomplete: "+sentence(one.Error))
		}
		if len(shown) < one.Total {
			notes = append(notes, "Only the longest alerts are listed.")
		}
		for _, w := range one.Warnings {
			if common[w] == 0 {
				notes = append(notes, "Warning: "+sentence(w))
			}
		}
		rules.rows = append(rules.rows, []string{one.Name, one.File, strconv.Itoa(one.Fired), lasting(one.Seconds), strconv.Itoa(one.Total), strings.Join(notes, " ")})
		for _, a := range shown {
			start, end := "-", "firing"
			if n := len(a.Periods); n > 0 {
				start = clock(a.Periods[n-1].From.Unix(), r.now)
				if !a.Periods[n-1].To.IsZero() {
					end = clock(a.Periods[n-1].To.Unix(), r.now)
				}
			}
			objects.rows = append(objects.rows, []string{
				one.Name, cmp.Or(a.Object.Namespace, "-"), subject(a.Object, a.Labels), strconv.Itoa(a.Fired), lasting(a.Seconds), start, end, a.Labels.String(),
			})
		}
	}
	return []table{rules, objects}
}

func (r *checkReport) remarks() []string {
	lines := []string{fmt.Sprintf("Found %s in %s.", obs.Count(r.read, "valid rule"), obs.Count(r.files, "file"))}
	if len(r.Rules) == 0 && !r.End.IsZero() {
		lines = append(lines, "Only alerting rules are replayed, and there are none.")
	}
	common := r.commonWarnings()
	for _, warning := range slices.Sorted(maps.Keys(common)) {
		lines = append(lines, fmt.Sprintf("Warning for %d rules: %s", common[warning], sentence(warning)))
	}
	if r.needsScraping {
		lines = append(lines, "If Rollcall scrapes the metrics of your applications, add --scrape.")
	}
	var notes []string
	for _, one := range r.Rules {
		if one.Namespace != "" {
			notes = append(notes, fmt.Sprintf("The rules of %s see only the namespace %s. If it is trusted, add -A.", one.File, one.Namespace))
		}
	}
	notes = append(notes, r.leftOut...)
	slices.Sort(notes)
	return append(lines, slices.Compact(notes)...)
}

// maxRepeats is the number of rows that may repeat a warning. More would bury the notes about single rules.
const maxRepeats = 3

// commonWarnings counts the rules of each warning that a remark states once, instead of in each row. The wide table
// keeps all warnings in its rows.
func (r *checkReport) commonWarnings() map[string]int {
	if r.wide {
		return nil
	}
	counts := map[string]int{}
	for _, one := range r.Rules {
		for _, warning := range one.Warnings {
			counts[warning]++
		}
	}
	maps.DeleteFunc(counts, func(_ string, rules int) bool { return rules <= maxRepeats })
	return counts
}

// records has a row for each listed alert, and for each rule without one.
func (r *checkReport) records() [][]string {
	rows := [][]string{{"file", "group", "rule", "missing", "error", "warnings", "labels", "fired", "seconds"}}
	for _, one := range r.Rules {
		start := []string{one.File, one.Group, one.Name, strings.Join(one.Missing, " "), one.Error, strings.Join(one.Warnings, "; ")}
		for _, a := range one.Alerts {
			rows = append(rows, slices.Concat(start, []string{a.Labels.String(), strconv.Itoa(a.Fired), plain(&a.Seconds)}))
		}
		switch {
		case len(one.Alerts) > 0:
		case one.Error != "", r.End.IsZero():
			rows = append(rows, append(start, "", "", ""))
		default:
			rows = append(rows, append(start, "", "0", "0"))
		}
	}
	return rows
}
