package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// alertmanagerRemark describes an Alertmanager that does not follow the silences.
func alertmanagerRemark(list alerts.Silences) string {
	if list.AlertmanagerDiffers {
		return "Rollcall could not update all silences in Alertmanager, so other alerts may be silenced there. An aggregator's /debug/notifications has the cause."
	}
	return "Alertmanager still notifies of silenced alerts. Set a silence there too, or see docs/alertmanager.md to let Rollcall do that."
}

// newSilence returns the command that lists silences, with its subcommands.
func newSilence(o *options) *cobra.Command {
	var all bool
	list := func(c *cobra.Command, _ []string) error {
		return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
			namespace := o.selectedNamespace(all)
			found, err := readSilences(ctx, c, namespace, "")
			return &silenceReport{Silences: found, namespace: namespace, now: o.now()}, err
		})
	}
	c := &cobra.Command{Use: "silence", Aliases: []string{"silences"}, Short: "List, set and end silences", Args: cobra.NoArgs, RunE: list,
		Long: "List the silences. Without -n, the list covers the cluster.\n\n" +
			"A silence holds back the messages that Rollcall sends directly. It is an\n" +
			"annotation of an object, so you need the right to patch that object."}
	c.PersistentFlags().BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster")
	c.AddCommand(&cobra.Command{Use: "list", Short: "List the silences", Args: cobra.NoArgs, RunE: list}, newSilenceSet(o, &all), newSilenceEnd(o, &all))
	return c
}

// selectedNamespace returns the value of --namespace, or "" if the command covers all namespaces.
func (o *options) selectedNamespace(all bool) string {
	if all {
		return ""
	}
	return o.connection.overrides.Context.Namespace
}

func readSilences(ctx context.Context, c *client.Client, namespace, id string) (alerts.Silences, error) {
	list, _, err := client.Prometheus[alerts.Silences](ctx, c, "silences", url.Values{"namespace": {namespace}, "id": {id}})
	return list, err
}

// A silenceReport lists silences.
type silenceReport struct {
	alerts.Silences

	namespace string
	now       time.Time
}

func (r *silenceReport) tables() []table {
	t := table{columns: []column{
		{title: "ID"}, {title: "ALERT"}, {title: "NAMESPACE", rank: when(r.namespace == "", 1)}, {title: "OBJECT"},
		{title: "ANNOTATED", rank: onlyWide}, {title: "UNTIL"}, {title: "REASON", text: true},
	}}
	for _, s := range r.Silences.Silences {
		alert, object, until, text := cmp.Or(s.Alert, "all"), "all", "never", s.Reason
		if target := s.Target(); target.Kind != "" && target.Kind != state.KindNamespace {
			object = reference(target.Kind, target.Name)
		}
		if !s.Until.IsZero() {
			until = s.Until.In(r.now.Location()).Format(untilFormat)
		}
		annotated := reference(s.Object.Kind, s.Object.Name)
		if s.Error != "" {
			alert, object, until, text = "-", annotated, "-", "Invalid: "+sentence(s.Error)
		}
		t.rows = append(t.rows, []string{s.ID, alert, cmp.Or(s.Namespace(), "-"), object, annotated, until, text})
	}
	return []table{t}
}

func (r *silenceReport) remarks() (lines []string) {
	switch {
	case !r.Enabled:
		return []string{alertsOff}
	case r.Total > len(r.Silences.Silences):
		lines = append(lines, fmt.Sprintf("Only %d of %d silences are listed; select a namespace with -n.", len(r.Silences.Silences), r.Total))
	case r.Total == 0 && r.namespace == "":
		lines = append(lines, "No silence is set.")
	case r.Total == 0:
		lines = append(lines, "No silence is set in "+scope(r.namespace)+".")
	}
	if r.Alertmanager {
		lines = append(lines, alertmanagerRemark(r.Silences))
	}
	return lines
}

func (r *silenceReport) records() [][]string {
	rows := [][]string{{"id", "alert", "scope", "namespace", "kind", "name", "until", "reason", "error"}}
	for _, s := range r.Silences.Silences {
		until := ""
		if !s.Until.IsZero() {
			until = unix(s.Until.Unix())
		}
		rows = append(rows, []string{s.ID, s.Alert, string(s.Scope), s.Object.Namespace, string(s.Object.Kind), s.Object.Name, until, s.Reason, s.Error})
	}
	return rows
}

// untilFormat is that of the end of a silence.
const untilFormat = "2006-01-02 15:04"

// lastingUntil describes the end of a silence, in the zone of now.
func lastingUntil(until, now time.Time) string {
	if until.IsZero() {
		return "permanently"
	}
	return "until " + until.In(now.Location()).Format(untilFormat)
}

// describeSilence returns a phrase such as "ContainerCrashLooping of deploy/web in shop".
func describeSilence(s *silence.Silence) string {
	what := cmp.Or(s.Alert, "all alerts")
	switch target := s.Target(); {
	case target.Kind == "":
		return what + " in the cluster"
	case target.Kind == state.KindNamespace:
		return what + " in the namespace " + target.Name
	case target.Namespace == "":
		return what + " of " + reference(target.Kind, target.Name)
	default:
		return what + " of " + reference(target.Kind, target.Name) + " in " + target.Namespace
	}
}
