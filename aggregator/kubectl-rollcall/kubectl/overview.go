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

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// maxWorkloads is the most that the API returns.
const maxWorkloads = 1000

// healthPatience is how long the command waits for the requests by default. It prints nothing until then.
const healthPatience = 5 * time.Second

// newHealth returns the command that lists the current state of workloads.
func newHealth(o *options) *cobra.Command {
	var all bool
	var search string
	var limit uint
	c := &cobra.Command{Use: "health", Short: "List the state of each workload now, worst first", Args: cobra.NoArgs,
		Long: "List the state of each workload now, worst first: its problems, its ready pods,\n" +
			"its HTTP or gRPC requests in the last 5 minutes, the restarts of its current\n" +
			"pods, its last rollout and its autoscaler. Without -n, it covers the cluster.",
		Example: "  kubectl rollcall health\n  kubectl rollcall health -n shop -o wide",
		RunE: func(c *cobra.Command, _ []string) error {
			if limit == 0 || limit > maxWorkloads {
				return fmt.Errorf("--limit %d: must be from 1 to %d", limit, maxWorkloads)
			}
			namespace := o.selectedNamespace(all)
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				resp, err := searchHealth(ctx, c, namespace, search, limit, o.connection.healthTimeout())
				if err != nil {
					return nil, err
				}
				covered := coverage{current: resp.Coverage}
				return &overview{
					Items: resp.Health, Total: resp.Total, Critical: resp.Critical, Warning: resp.Warning, Unready: resp.Unready, ControlPlane: resp.ControlPlane, RolloutsSince: resp.RolloutsSince,
					Impending: resp.Impending, Unchecked: resp.Unchecked, TrafficWarnings: resp.TrafficWarnings,
					verdict: covered.verdict(), coverage: covered, namespace: namespace, search: search, now: o.now(),
				}, nil
			})
		}}
	fs := c.Flags()
	fs.BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster, as without -n")
	fs.StringVar(&search, "search", "", "list only the workloads with this text in namespace/name, or KIND/NAME")
	fs.UintVar(&limit, "limit", 100, "the most workloads to list")
	return c
}

// healthTimeout returns the server's time limit for the health. Requests that are not read by then are reported as unknown.
func (c *connection) healthTimeout() time.Duration {
	if c.requestTimeout == 0 {
		return healthPatience
	}
	return max(time.Second, min(c.requestTimeout*9/10, query.LongTimeout)) // The response needs the last tenth.
}

// searchHealth lists the workloads that have a text in namespace/name. If none has, the text may be KIND/NAME.
func searchHealth(ctx context.Context, c *client.Client, namespace, text string, limit uint, timeout time.Duration) (*client.Response, error) {
	q := url.Values{"limit": {fmt.Sprint(limit)}, "q": {strings.ToLower(text)}, "timeout": {seconds(timeout)}}
	resp, err := c.Get(ctx, below("health", namespace), q)
	if err != nil || resp.Total > 0 {
		return resp, err
	}
	wanted, invalid := parseObject(text)
	if invalid != nil {
		return resp, nil //nolint:nilerr // The text is only a part of a name.
	}
	q.Set("q", strings.ToLower(wanted.Name))
	q.Set("limit", fmt.Sprint(maxWorkloads))
	named, err := c.Get(ctx, below("health", namespace), q)
	if err != nil {
		return nil, err
	}
	for _, w := range named.Health {
		if !strings.EqualFold(string(w.Kind), string(wanted.Kind)) || !strings.Contains(w.Name, q.Get("q")) {
			continue
		}
		resp.Health = append(resp.Health, w)
		switch {
		case w.Severity() == problems.Critical:
			resp.Critical++
		case w.Severity() == problems.Warning:
			resp.Warning++
		case w.Readiness.Lacks():
			resp.Unready++
		}
		if w.Impending {
			resp.Impending++
		}
	}
	resp.Total = len(resp.Health)
	resp.Health = resp.Health[:min(resp.Total, int(limit))]
	if resp.Total > 0 {
		resp.TrafficWarnings = named.TrafficWarnings
	}
	return resp, nil
}

// unreadyRemark describes the workloads that lack ready pods without having a problem. unready includes impending.
func unreadyRemark(unready, impending int) string {
	var sentences []string
	if impending > 0 {
		sentences = append(sentences, "Not a problem yet: "+obs.Count(impending, "workload")+" without a ready pod.")
	}
	if unready > impending {
		noun := "workload"
		if impending > 0 {
			noun = "other workload"
		}
		sentences = append(sentences, "Too few pods are ready in "+obs.Count(unready-impending, noun)+".")
	}
	return strings.Join(sentences, " ")
}

// An overview is a report of the workloads that are worst off. Its fields are those of [apiv1.HealthList].
type overview struct {
	Items           []apiv1.WorkloadHealth `json:"items"`
	Total           int                    `json:"total"`
	Critical        int                    `json:"critical"`
	Warning         int                    `json:"warning"`
	Unready         int                    `json:"unready,omitempty"`
	Impending       int                    `json:"impending,omitempty"`
	ControlPlane    []problems.Problem     `json:"controlPlane,omitempty"`
	RolloutsSince   int64                  `json:"rolloutsSince,omitempty"`
	Unchecked       []problems.Unchecked   `json:"unchecked,omitempty"`
	TrafficWarnings []string               `json:"trafficWarnings,omitempty"`
	verdict

	coverage          coverage
	namespace, search string
	now               time.Time
}

// objects implements [objectList].
func (r *overview) objects() (all []namedObject) {
	for _, w := range r.Items {
		all = append(all, namedObject{w.Kind, w.Namespace, w.Name})
	}
	return all
}

func (r *overview) tables() []table {
	t := table{isWholeInPipe: true, columns: []column{
		{title: "NAMESPACE", rank: when(r.namespace == "", 0)}, {title: "WORKLOAD"}, {title: "PROBLEM"}, {title: "READY"},
		{title: "REQUESTS/S", rank: 2}, {title: "ERRORS", rank: 1, forScripts: true}, {title: "P95", rank: 3}, {title: "RESTARTS", rank: 4},
		{title: "ROLLOUT", rank: 5}, {title: "AUTOSCALER", rank: 6}, {title: "VERSION", rank: 7}, {title: "SEVERITY", rank: onlyWide},
	}}
	for i := range r.Items {
		w := &r.Items[i]
		row := []string{w.Namespace, reference(w.Kind, w.Name), problemCell(w.Problems), readyCell(w.Readiness)}
		row = append(row, trafficCells(w)...)
		row = append(row, cmp.Or(countField(w.Restarts), "?"), clock(w.LastRollout, r.now), autoscalerCell(w.Autoscalers), versionOf(w), cmp.Or(string(w.Severity()), "-"))
		t.rows = append(t.rows, row)
	}
	tables := []table{t}
	for _, further := range []table{r.updates(), r.schedules()} {
		if len(further.rows) > 0 {
			tables = append(tables, further)
		}
	}
	return tables
}

// updates returns the table of the unfinished rollouts. A narrow terminal has no room for the column VERSION.
func (r *overview) updates() table {
	t := table{needsHeader: true, columns: []column{
		{title: "NAMESPACE", rank: when(r.namespace == "", 0)}, {title: "UNFINISHED ROLLOUT"}, {title: "VERSION", text: true},
	}}
	for i := range r.Items {
		if w := &r.Items[i]; w.Version != nil && w.Version.Update != nil {
			t.rows = append(t.rows, []string{w.Namespace, reference(w.Kind, w.Name), versionText(w)})
		}
	}
	return t
}

// schedules returns the table of the CronJobs.
func (r *overview) schedules() table {
	t := table{needsHeader: true, columns: []column{
		{title: "NAMESPACE", rank: when(r.namespace == "", 0)}, {title: "CRONJOB"}, {title: "LAST SUCCESS"}, {title: "NEXT RUN"},
	}}
	for _, w := range r.Items {
		s := w.Schedule
		if s == nil {
			continue
		}
		next := clock(s.NextRun, r.now)
		if s.Suspended {
			next = "suspended"
		} else if s.NextRun != 0 && s.NextRun < r.now.Unix() {
			next = "due since " + next
		}
		t.rows = append(t.rows, []string{w.Namespace, w.Name, clock(s.LastSuccess, r.now), next})
	}
	return t
}

func (r *overview) remarks() (lines []string) {
	for _, p := range r.ControlPlane {
		lines = append(lines, p.Detail)
	}
	switch {
	case r.Total > len(r.Items):
		lines = append(lines, fmt.Sprintf("Only the first %d of %d workloads are listed; see --limit. In all, problems were found in %d.", len(r.Items), r.Total, r.Critical+r.Warning))
	case r.Total == 0 && r.search != "":
		lines = append(lines, fmt.Sprintf("No known workload in %s has %q in its name.", scope(r.namespace), r.search))
	case r.Total == 0:
		lines = append(lines, "No workload is known in "+scope(r.namespace)+".")
	}
	if r.Unready > 0 {
		lines = append(lines, unreadyRemark(r.Unready, r.Impending))
	}
	// The warnings describe the outages.
	unread := slices.DeleteFunc(slices.Clone(r.Items), func(w apiv1.WorkloadHealth) bool { return !w.TrafficUnread || w.TrafficOutage != "" })
	if len(unread) > 0 {
		lines = append(lines, "The requests of "+obs.Count(len(unread), "workload")+" could not be read. To wait longer, set --request-timeout.")
	}
	for _, warning := range r.TrafficWarnings {
		lines = append(lines, "Some requests may be missing: "+warning+".")
	}
	lines = append(lines, uncheckedRemarks(r.Unchecked)...)
	return append(lines, r.coverage.remarks(r.now.Location())...)
}

func (r *overview) records() [][]string {
	rows := [][]string{{
		"namespace", "kind", "name", "severity", "problems", "ready", "desired", "requestsPerSecond", "errorRatio", "latencyP95", "latencyP95Bound",
		"requestsUnread", "restarts", "lastRestart", "lastRollout", "images", "autoscaler", "autoscalerDesired", "autoscalerMin", "autoscalerMax", "autoscalerTrouble",
		"desiredUnknown", "runningImage", "nextImage", "updatedPods", "suspended", "lastSuccess", "nextRun",
	}}
	for i := range r.Items {
		w := &r.Items[i]
		var types []string
		for _, p := range w.Problems {
			types = append(types, string(p.Type))
		}
		served := make([]string, 4)
		if t := w.Traffic; t != nil {
			served = []string{decimal(&t.PerSecond), decimal(t.ErrorRatio), decimal(t.P95), t.P95Bound}
		}
		scaled := make([]string, 5)
		if len(w.Autoscalers) > 0 {
			a := w.Autoscalers[0]
			scaled = []string{a.Name, countField(a.Desired), strconv.Itoa(a.MinReplicas), strconv.Itoa(a.MaxReplicas), a.Trouble}
		}
		names := []string{w.Namespace, string(w.Kind), w.Name, string(w.Severity()), strings.Join(types, " ")}
		past := []string{strconv.FormatBool(w.TrafficUnread), countField(w.Restarts), unix(w.LastRestart), unix(w.LastRollout), strings.Join(w.Images, " ")}
		rows = append(rows, slices.Concat(names, readyFields(w.Readiness), served, past, scaled, runningFields(w)))
	}
	return rows
}

// runningFields returns the CSV fields from desiredUnknown to nextRun.
func runningFields(w *apiv1.WorkloadHealth) []string {
	desiredUnknown := strconv.FormatBool(w.Readiness != nil && w.Readiness.DesiredUnknown)
	version := make([]string, 3)
	if v := w.Version; v != nil {
		version[0] = v.Image
		if v.Update != nil {
			version = []string{v.Image, v.Update.Image, strconv.Itoa(v.Update.Updated)}
		}
	}
	schedule := make([]string, 3)
	if s := w.Schedule; s != nil {
		schedule = []string{strconv.FormatBool(s.Suspended), unix(s.LastSuccess), unix(s.NextRun)}
	}
	return slices.Concat([]string{desiredUnknown}, version, schedule)
}
