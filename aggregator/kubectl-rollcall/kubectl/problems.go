package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// newProblems returns the command that lists what is wrong now.
func newProblems(o *options) *cobra.Command {
	var all bool
	var failOn string
	c := &cobra.Command{Use: "problems", Aliases: []string{"problem"}, Short: "List what is wrong now, worst first", Args: cobra.NoArgs,
		Long: "List what is wrong now, worst first: lost and hot nodes, crash loops,\n" +
			"workloads without a ready pod, failing requests and autoscalers, OOM kills,\n" +
			"pending pods, full volumes, and containers that leak, are throttled or are near\ntheir memory limit. Firing alerts are included. Without -n, it covers the\ncluster.\n\n" +
			"With --fail-on, the exit status is 2 if there is such a problem. It is 1 if none\nwas found, but nodes are missing or a check that can find one is incomplete.\nThe check of throttling does not count.",
		RunE: func(c *cobra.Command, _ []string) error {
			if failOn != "" && o.watch {
				return errors.New("--fail-on cannot be combined with --watch")
			}
			if failOn != "" {
				o.strict = false // The check is strict too, but a problem takes precedence.
			}
			if err := oneOf("fail-on", cmp.Or(failOn, failingSeverities[0]), failingSeverities); err != nil {
				return err
			}
			var found *problemReport
			err := o.show(c.Context(), func(ctx context.Context, c *client.Client) (_ report, err error) {
				found, err = readProblems(ctx, c, o.selectedNamespace(all), o.now())
				return found, err
			})
			if err != nil || failOn == "" {
				return err
			}
			return found.check(problems.Severity(failOn))
		}}
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster, as without -n")
	c.Flags().StringVar(&failOn, "fail-on", "", "fail if a problem has at least this severity: critical or warning")
	complete(c, "fail-on", cobra.FixedCompletions(failingSeverities, cobra.ShellCompDirectiveNoFileComp))
	return c
}

// failingSeverities are the values of --fail-on.
var failingSeverities = []string{string(problems.Critical), string(problems.Warning)}

// exitProblems is the exit status of a [problemsError].
const exitProblems = 2

// A problemsError reports that --fail-on has found a problem.
type problemsError string

func (e problemsError) Error() string { return string(e) }

func readProblems(ctx context.Context, c *client.Client, namespace string, now time.Time) (*problemReport, error) {
	resp, err := c.Get(ctx, below("problem", namespace), url.Values{})
	if err != nil {
		return nil, err
	}
	var workloads client.Response
	if resp.Total == 0 {
		// This only adds a remark, and earlier releases lack the route.
		if all, err := c.Get(ctx, below("health", namespace), url.Values{"limit": {"1"}, "cached": {"true"}}); err == nil {
			workloads = *all
		}
	}
	covered := coverage{current: resp.Coverage}
	return &problemReport{
		Problems: append([]problems.Problem{}, resp.Problems...), Total: resp.Total, Unchecked: resp.Unchecked, NoPods: resp.NoPods, Alerting: resp.Alerting,
		verdict: covered.verdict(), coverage: covered, namespace: namespace, now: now,
		workloads: workloads.Total, unready: workloads.Unready, impending: workloads.Impending,
	}, nil
}

// A problemReport lists the worst problems. Its fields are those of [problems.List].
type problemReport struct {
	Problems  []problems.Problem   `json:"problems"`
	Total     int                  `json:"total"`
	Unchecked []problems.Unchecked `json:"unchecked,omitempty"`
	NoPods    bool                 `json:"noPods,omitempty"`
	Alerting  *problems.Alerting   `json:"alerting,omitempty"`
	verdict

	coverage  coverage
	namespace string
	// These count workloads, and are set only if there is no problem.
	workloads, unready, impending int
	now                           time.Time
}

// check returns an error unless the report shows that no problem has at least a severity.
func (r *problemReport) check(least problems.Severity) error {
	fails := func(p problems.Problem) bool { return p.Severity == problems.Critical || p.Severity == least }
	switch {
	case slices.ContainsFunc(r.Problems, fails): // The worst problems are always listed.
		return problemsError("there is a problem of at least the severity " + string(least))
	case r.NoPods:
		return errors.New("nothing was checked")
	case !r.Complete || r.hasUnchecked(least):
		return errors.New("the check is incomplete, so there may be such a problem")
	}
	return nil
}

// neverCritical lists the types whose problems are only warnings.
var neverCritical = []problems.Type{
	problems.BadRollout, problems.OOMKill, problems.Pending, problems.AutoscalerFailing, problems.AutoscalerAtMaximum, problems.NearMemoryLimit,
	problems.MemoryLeak, problems.Throttled, problems.NodeHot, problems.Retention, problems.NodeFlapping, problems.PodsRefused, problems.CronJobOverdue,
}

// hasUnchecked reports whether a check that can find a problem of at least a severity is incomplete. Throttling does not
// count, because its source is off by default.
func (r *problemReport) hasUnchecked(least problems.Severity) bool {
	ignored := []problems.Type{problems.Throttled}
	if least == problems.Critical {
		ignored = neverCritical
	}
	counts := func(t problems.Type) bool { return !slices.Contains(ignored, t) }
	return slices.ContainsFunc(r.Unchecked, func(u problems.Unchecked) bool { return slices.ContainsFunc(u.Types, counts) })
}

// objects implements [objectList].
func (r *problemReport) objects() (all []namedObject) {
	for _, p := range r.Problems {
		all = append(all, namedObject{p.Kind, p.Namespace, p.Name})
	}
	return all
}

func (r *problemReport) tables() []table {
	t := table{columns: []column{
		{title: "SEVERITY", rank: withHeader}, {title: "TYPE"}, {title: "NAMESPACE", rank: when(r.namespace == "", 0)},
		{title: "OBJECT"}, {title: "SINCE", rank: 1}, {title: "NODE", rank: onlyWide}, {title: "DETAIL", text: true},
	}}
	for _, p := range r.Problems {
		text := strings.TrimSpace(p.Detail + " " + p.Message)
		if p.FullAt != 0 {
			text += " That is at about " + estimate(p.FullAt, r.now) + "."
		}
		if p.Count > 1 && (p.Workload.Name == "" || p.Type == problems.Alert) {
			text += fmt.Sprintf(" (one of %d)", p.Count)
		} else if p.Count > 1 {
			text += fmt.Sprintf(" (one of %d in %s)", p.Count, reference(p.Workload.Kind, p.Workload.Name))
		}
		if len(p.Alerts) > 0 {
			text = sentence(text) + " Firing: " + strings.Join(p.Alerts, ", ") + "."
		}
		t.rows = append(t.rows, []string{
			string(p.Severity), string(p.Type), cmp.Or(p.Namespace, "-"), cmp.Or(reference(p.Kind, p.Name), "-"), clock(p.Since, r.now), cmp.Or(p.Node, "-"), text,
		})
	}
	return []table{t}
}

func (r *problemReport) remarks() (lines []string) {
	switch {
	case r.Total > len(r.Problems):
		lines = append(lines, fmt.Sprintf("Only the worst %d of %d problems are listed.", len(r.Problems), r.Total))
	case r.NoPods && r.workloads == 0:
		lines = append(lines, noPods(r.namespace))
	case r.Total == 0 && slices.ContainsFunc(r.Unchecked, isMainCheck):
		lines = append(lines, "The main checks could not run, so there may be problems.")
	case r.Total == 0 && (slices.ContainsFunc(r.Unchecked, hasFailed) || r.coverage.mayHide()):
		lines = append(lines, "The check is incomplete. No problems were found in what could be checked.")
	case r.Total == 0:
		lines = append(lines, "No problems were found in "+scope(r.namespace)+".")
	}
	if r.unready > 0 {
		lines = append(lines, unreadyRemark(r.unready, r.impending)+" See: kubectl rollcall health")
	}
	lines = append(lines, uncheckedRemarks(r.Unchecked)...)
	if a := r.Alerting; a != nil && a.Pending > 0 {
		lines = append(lines, "Not listed: "+obs.Count(a.Pending, "pending alert")+". See: kubectl rollcall alerts")
	}
	if a := r.Alerting; a != nil && a.NotEvaluated+a.LoadErrors > 0 {
		lines = append(lines, "Some rules cannot be evaluated or loaded. See: kubectl rollcall alerts rules")
	}
	return append(lines, r.coverage.remarks(r.now.Location())...)
}

func uncheckedRemarks(all []problems.Unchecked) (lines []string) {
	for _, u := range all {
		var types []string
		for _, t := range u.Types {
			types = append(types, string(t))
		}
		lead := "Not fully checked"
		if u.Off {
			lead = "An optional check is off"
		}
		lines = append(lines, fmt.Sprintf("%s (%s): %s", lead, strings.Join(types, ", "), sentence(u.Why)))
	}
	return lines
}

// hasFailed reports whether a check is incomplete although it is on.
func hasFailed(u problems.Unchecked) bool { return !u.Off }

// isMainCheck reports whether the states of pods could not be checked.
func isMainCheck(u problems.Unchecked) bool { return slices.Contains(u.Types, problems.CrashLoop) }

func (r *problemReport) records() [][]string {
	rows := [][]string{{"severity", "type", "namespace", "kind", "name", "container", "node", "since", "count", "reason", "detail", "message", "alerts"}}
	for _, p := range r.Problems {
		rows = append(rows, []string{
			string(p.Severity), string(p.Type), p.Namespace, string(p.Kind), p.Name, p.Container, p.Node, unix(p.Since), strconv.Itoa(p.Count), p.Reason, p.Detail, p.Message,
			strings.Join(p.Alerts, " "),
		})
	}
	return rows
}
