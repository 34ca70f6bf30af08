package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

const alertsOff = "Alerts are off. The Helm value alerts.enabled turns them on, as does the aggregator's flag --alerts."

// newAlerts returns the command that lists alerts, with its subcommands.
func newAlerts(o *options) *cobra.Command {
	var all, replay bool
	var limit uint
	var p period
	namespace := func() string { return o.selectedNamespace(all) }
	c := &cobra.Command{Use: "alerts", Aliases: []string{"alert"}, Short: "List the firing and pending alerts", Args: cobra.NoArgs,
		Long: "List the firing and pending alerts, and name the rules that are not evaluated.\nWith --since or --at, list the alerts that fired in that period instead.\nWithout -n, the list covers the cluster.",
		RunE: func(c *cobra.Command, _ []string) error {
			hasPeriod := c.Flags().Changed("since") || c.Flags().Changed("at")
			if hasPeriod || replay {
				return showAlertHistory(c.Context(), o, namespace, p, limit, replay)
			}
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				rules, err := readRules(ctx, c, namespace())
				if err != nil {
					return nil, err
				}
				list, _, err := client.Prometheus[alerts.List](ctx, c, "alerts", url.Values{"namespace": {namespace()}, "limit": {fmt.Sprint(limit)}})
				r := &alertReport{List: list, rules: rules, namespace: namespace(), now: o.now()}
				if err == nil && list.Enabled && list.Total == 0 {
					return checkNamespace(ctx, c, namespace(), r), nil
				}
				return r, err
			})
		}}
	p.addFlags(c, 24*time.Hour)
	c.Flags().UintVar(&limit, "limit", 500, "the most alerts to list, or 0 for all")
	c.Flags().BoolVar(&replay, "replay", false, "list the built-in alerts that would have fired in the period, even if none were recorded")
	c.PersistentFlags().BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster")
	c.AddCommand(newCheck(o, &all), &cobra.Command{Use: "rules", Short: "List the rules, and whether they are evaluated", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				r, err := readRules(ctx, c, namespace())
				r.shareNotes = o.output == "" && !o.noHeaders
				return r, err
			})
		}})
	return c
}

// An alertReport lists alerts.
type alertReport struct {
	alerts.List

	rules     *ruleReport
	namespace string
	now       time.Time
}

func (r *alertReport) tables() []table {
	var subjects []alertSubject
	for _, a := range r.Alerts {
		subjects = append(subjects, alertSubject{a.Object, a.Labels})
	}
	t := table{columns: []column{
		{title: "STATE"}, {title: "SEVERITY", rank: withHeader}, {title: "ALERT"}, {title: "NAMESPACE", rank: when(r.namespace == "", withHeader)},
		objectColumn(subjects), {title: "SINCE", rank: 3}, {title: "LABELS", rank: onlyWide}, {title: "DETAIL", text: true},
	}}
	for _, a := range r.Alerts {
		text := detailOf(a)
		if a.NoReceiver {
			text = "No receiver gets this alert. " + text
		}
		status := string(a.State)
		if s := a.Silence; s != nil {
			text = strings.TrimSpace("Silenced "+lastingUntil(s.Until, r.now)+". "+sentence(s.Reason)) + " " + text
			if a.State == alert.Firing {
				status = "silenced"
			}
		}
		t.rows = append(t.rows, []string{
			status, cmp.Or(a.Labels.Get("severity"), "-"), a.Labels.Get(labels.AlertName), cmp.Or(a.Object.Namespace, "-"),
			subject(a.Object, a.Labels), clock(a.Start().Unix(), r.now), a.Labels.String(), strings.TrimSpace(text),
		})
	}
	return []table{t}
}

// detailOf returns the text of an alert, and why it has its state although its rule suggests another.
func detailOf(a alerts.Alert) string {
	text := alerts.Text(a.Annotations) + " " + a.Annotations.Get("action")
	note := a.Annotations.Get(alert.NoteAnnotation)
	switch {
	case a.Recovered:
		return "Recovered, but not resolved yet: " + text
	case a.Held != "":
		return text + " The alert keeps its state: " + sentence(a.Held)
	case !a.KeepFiringSince.IsZero():
		return "Not seen in the last evaluation, but not resolved yet: " + text
	case a.State == alert.Pending && note != "":
		return note + " " + text
	default:
		return text
	}
}

func (r *alertReport) remarks() (lines []string) {
	switch {
	case !r.Enabled:
		return []string{alertsOff}
	case r.Total > len(r.Alerts):
		lines = append(lines, fmt.Sprintf("Only %d of %d alerts are listed; see --limit.", len(r.Alerts), r.Total))
	case r.Incomplete:
		lines = append(lines, "The list may be incomplete.")
	case r.Total == 0:
		lines = append(lines, "No alert is firing or pending in "+scope(r.namespace)+".")
	}
	var failing, waiting, partial []string
	for _, g := range r.rules.Groups {
		for _, rule := range g.Rules {
			switch {
			case rule.Health == alert.Failing:
				failing = append(failing, rule.Name)
			case rule.Health == alert.Unknown:
				waiting = append(waiting, rule.Name)
			case rule.Warning != "":
				partial = append(partial, rule.Name)
			}
		}
	}
	note := func(what string, names []string) {
		if len(names) > 0 {
			lines = append(lines, what+": "+nameSome(names)+". See: kubectl rollcall alerts rules")
		}
	}
	note("Cannot be evaluated", failing)
	note("Not evaluated yet", waiting)
	note("Evaluated with a warning", partial)
	return append(lines, r.rules.loadRemarks()...)
}

// nameSome joins the first names, and counts the others.
func nameSome(names []string) string {
	if more := len(names) - namedInRemark; more > 0 {
		return fmt.Sprintf("%s, and %d more", strings.Join(names[:namedInRemark], ", "), more)
	}
	return strings.Join(names, ", ")
}

func (r *alertReport) records() [][]string {
	rows := [][]string{{"state", "severity", "alert", "namespace", "kind", "name", "since", "value", "labels", "detail", "held", "silenced", "firedAt"}}
	for _, a := range r.Alerts {
		firedAt := ""
		if !a.FiredAt.IsZero() {
			firedAt = unix(a.FiredAt.Unix())
		}
		rows = append(rows, []string{
			string(a.State), a.Labels.Get("severity"), a.Labels.Get(labels.AlertName), a.Object.Namespace, string(a.Object.Kind), a.Object.Name,
			unix(a.ActiveAt.Unix()), a.Value, a.Labels.String(), alerts.Text(a.Annotations), a.Held, strconv.FormatBool(a.Silence != nil), firedAt,
		})
	}
	return rows
}

// sentence ends a text with a full stop, unless it is empty.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.TrimSuffix(text, ".") + "."
}

// A ruleReport lists rules.
type ruleReport struct {
	alerts.Rules
	leftOut []string
	// shareNotes moves the notes that many rules have below the table.
	shareNotes bool
}

func readRules(ctx context.Context, c *client.Client, namespace string) (*ruleReport, error) {
	rules, leftOut, err := client.Prometheus[alerts.Rules](ctx, c, "rules", url.Values{"namespace": {namespace}, "exclude_alerts": {"true"}})
	return &ruleReport{Rules: rules, leftOut: leftOut}, err
}

// ruleState returns one word for the health and the state of a rule.
func ruleState(r alerts.Rule) string {
	switch {
	case len(r.ReplacedBy) > 0:
		return string(alert.Replaced)
	case len(r.Missing) > 0:
		return string(alert.Unavailable)
	case r.Health == alert.Failing:
		return "failing"
	case r.AlertingRule == nil:
		return r.Type
	case r.Health == alert.Unknown:
		return string(r.Health)
	}
	return string(r.State)
}

// mayFireElsewhere reports whether the state of a rule could be more advanced with the alerts that the response omits.
func mayFireElsewhere(r alerts.Rule) bool {
	state := alert.State(ruleState(r))
	isQuiet := state == alert.Inactive || state == alert.Pending
	return isQuiet && r.PartialState
}

// shownState is like [ruleState], for a table.
func shownState(r alerts.Rule) string {
	if mayFireElsewhere(r) {
		return ruleState(r) + " here"
	}
	return ruleState(r)
}

func (r *ruleReport) tables() []table {
	var shared sharedNotes
	if r.shareNotes {
		shared = findSharedNotes(r.Rules)
	}
	t := table{columns: []column{
		{title: "RULE"}, {title: "STATE"}, {title: "FOR", rank: 2}, {title: "SOURCE"}, {title: "GROUP", rank: onlyWide},
		{title: "QUERY", rank: onlyWide}, {title: "SEE", rank: when(len(shared.paragraphs) > 0, 0)}, {title: "NOTE", text: true},
	}}
	for _, g := range r.Groups {
		for _, rule := range g.Rules {
			wait := "-"
			if rule.AlertingRule != nil {
				wait = lasting(int64(rule.Duration))
			}
			note := ruleNote(rule)
			see := shared.references[note]
			if see != "" {
				note = ""
			}
			t.rows = append(t.rows, []string{
				rule.Name, shownState(rule), wait, g.File, g.Name, strings.Join(strings.Fields(rule.Query), " "), see, note,
			})
		}
	}
	return append([]table{t}, shared.paragraphs...)
}

func (r *ruleReport) remarks() []string {
	const partial = "The states omit the alerts of other namespaces and of the cluster, for which trusted and built-in rules may fire. " +
		"With the rights to list nodes and all pods, -A includes them."
	lines := r.loadRemarks()
	if slices.ContainsFunc(r.Groups, func(g alerts.Group) bool { return slices.ContainsFunc(g.Rules, mayFireElsewhere) }) {
		lines = append(lines, partial)
	}
	return lines
}

// loadRemarks describes the rules that are not listed.
func (r *ruleReport) loadRemarks() (lines []string) {
	switch {
	case !r.Enabled:
		return []string{alertsOff}
	case len(r.Groups) == 0:
		lines = append(lines, "No rules were found.")
	}
	for _, e := range r.LoadErrors {
		line := fmt.Sprintf("%s failed to load: %s", e.File, sentence(e.Error))
		if e.Stale {
			line += " Its earlier rules are still in use."
		}
		lines = append(lines, line)
	}
	return append(lines, r.leftOut...)
}

func (r *ruleReport) records() [][]string {
	rows := [][]string{{"rule", "state", "source", "group", "query", "missing", "error", "warning"}}
	for _, g := range r.Groups {
		for _, rule := range g.Rules {
			rows = append(rows, []string{rule.Name, ruleState(rule), g.File, g.Name, rule.Query, strings.Join(rule.Missing, " "), rule.LastError, rule.Warning})
		}
	}
	return rows
}

// lasting formats a number of seconds as in a rule, such as 1h30m.
func lasting(seconds int64) string {
	return model.Duration(time.Duration(seconds) * time.Second).String()
}
