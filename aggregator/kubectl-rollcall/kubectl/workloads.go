package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// workloadSorts are the values of --sort. cpu and memory sort by the total unused request.
var workloadSorts = []string{"cpu", "memory", "name"}

// minWorkloadPeriod is the agents' default retention.
const minWorkloadPeriod = 24 * time.Hour

// newWorkloads returns the command that compares containers' requests with their usage.
func newWorkloads(o *options) *cobra.Command {
	var p period
	var sort, by string
	var all, lowerLimits, byRevision bool
	c := &cobra.Command{Use: "workloads [KIND/NAME]", Aliases: []string{"workload", "resources"}, Short: "Compare requests with usage, or the revisions of a workload", Args: cobra.MaximumNArgs(2),
		Long: "Compare the requests and limits of the containers of Deployments, StatefulSets\n" +
			"and so on with their usage. For 95 % of the samples, a pod used at most P95.\n" +
			"NEW CPU and NEW MEM are the recommended requests. If the retention is longer\n" +
			"than a day, --since defaults to the retention, up to 14d.\n\n" +
			"With a name, show a workload's revisions, with their errors and latency, and its\n" +
			"recommendation. -o patch then prints the recommendation for kubectl patch.",
		ValidArgsFunction: o.completeWorkloads,
		Example:           "  kubectl rollcall workloads -A --sort memory -o csv\n  kubectl rollcall workload deployment/cart -n shop",
		RunE: func(c *cobra.Command, args []string) (err error) {
			if err := cmp.Or(oneOf("sort", sort, workloadSorts), p.parse(o.now())); err != nil {
				return err
			}
			if len(args) == 2 { // KIND NAME, as in kubectl get
				if strings.Contains(args[0]+args[1], "/") {
					return errors.New("name one workload, as in deployment/cart")
				}
				args = []string{args[0] + "/" + args[1]}
			}
			if (by != "" || byRevision) && len(args) == 0 {
				return errors.New("--by and --revisions need the name of a workload")
			}
			if by != "" && !slices.Contains(trafficSplits, by) {
				return oneOf("by", by, trafficSplits)
			}
			var namespace string
			if !all {
				namespace, err = o.connection.namespace()
			} else if len(args) > 0 {
				err = errors.New("a workload needs its namespace: use -n instead of -A")
			}
			if err != nil {
				return err
			}
			explicit := p.hasLength()
			return o.showPeriod(c.Context(), &p, func(ctx context.Context, c *client.Client) (_ report, err error) {
				var remark string
				if !explicit && by != "" { // The window of the rates grows with the period.
					p.since = time.Hour
				} else if !explicit {
					p.since, remark, err = workloadPeriod(ctx, c)
					if err != nil {
						return nil, err
					}
				}
				namespace := namespace // With --watch, each refresh resolves the name again.
				path := below("workload", namespace)
				var named state.Owner
				if len(args) > 0 {
					var name string
					namespace, name, err = o.splitNamespace(ctx, c, namespace, args[0], p)
					if err != nil {
						return nil, err
					}
					named, err = findWorkload(ctx, c, namespace, name, p)
					if err != nil {
						return nil, err
					}
					path = workloadPath(namespace, named)
				}
				q := p.query()
				if lowerLimits {
					q.Set("lowerLimits", "true")
				}
				var current *apiv1.WorkloadHealth
				showsState := len(args) > 0 && by == "" && p.at == ""
				if showsState {
					if current, err = readHealth(ctx, c, namespace, named); err != nil {
						return nil, err
					}
				}
				resp, err := getWorkloads(ctx, c, path, q)
				hasOnlyState := notFound(err) && current != nil && o.output != "patch"
				if hasOnlyState { // The aggregator returns that error only if no node is missing.
					resp = &client.Response{Workloads: []client.Workload{}, Coverage: client.Coverage{Complete: true}}
				} else if err != nil {
					return nil, err
				}
				covered := coverage{history: resp.Coverage}
				r := &workloads{Since: obs.Duration(p.since), Items: resp.Workloads, verdict: covered.verdict(), coverage: covered, namespace: namespace, period: p, now: o.now()}
				r.Sum, r.ThrottlingUnknown, r.periodRemark = resp.Sum, resp.ThrottlingUnknown, remark
				r.TrafficWarnings = resp.TrafficWarnings
				if by != "" {
					parts, err := readSplit(ctx, c, r, by)
					if err != nil {
						return nil, err
					}
					return parts, parts.compare(ctx, c, path, r, explicit)
				}
				if len(args) > 0 {
					return &revisions{workloads: r, Rule: resp.RecommendationRule, Health: current, byRevision: byRevision}, nil
				}
				r.order(sort)
				return r, nil
			})
		}}
	p.addFlags(c, minWorkloadPeriod)
	c.Flags().Lookup("since").Usage += "; a longer retention raises the default, and --by lowers it to 1h"
	addSort(c, &sort, workloadSorts, "sort by cpu or memory (requested but unused) or name")
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "list the workloads of all namespaces")
	c.Flags().BoolVar(&lowerLimits, "lower-limits", false, "also recommend lower memory limits, and limits for containers without one")
	c.Flags().StringVar(&by, "by", "", "split a workload's requests, errors and latency by endpoint, status, pod or revision")
	c.Flags().BoolVar(&byRevision, "revisions", false, "with -o csv, print a workload's revisions instead of its recommendation")
	return c
}

// workloadPeriod returns the aggregator's default period for workloads, or a day and a remark if the user may not read it.
func workloadPeriod(ctx context.Context, c *client.Client) (_ time.Duration, remark string, _ error) {
	resp, err := c.Get(ctx, "retention", nil)
	e, refused := errors.AsType[*client.Error](err)
	switch {
	case refused && e.Status == http.StatusNotFound: // Earlier releases lack the route.
		return minWorkloadPeriod, "", nil
	case refused && e.Status == http.StatusForbidden: // A cluster may serve a tenant only at the lists of its namespaces.
		return minWorkloadPeriod, "The period is 24h, because you may not read the retention. For a longer one, use --since.", nil
	case err != nil:
		return 0, "", err
	}
	return max(minWorkloadPeriod, time.Duration(resp.WorkloadSeconds)*time.Second), "", nil
}

// workloads is a report of workloads' requests, limits and usage.
type workloads struct {
	Since string `json:"since"`
	// Items have CPU in millicores and memory in bytes.
	Items []client.Workload `json:"items"`
	// Sum is nil if the aggregator is too old to compute it.
	Sum *apiv1.Sum `json:"sum,omitempty"`
	// ThrottlingUnknown explains why the recommendations may not reflect throttling.
	ThrottlingUnknown string `json:"throttlingUnknown,omitempty"`
	// TrafficWarnings describe what the traffic of the items lacks.
	TrafficWarnings []string `json:"trafficWarnings,omitempty"`
	verdict

	coverage coverage
	// namespace is empty for all.
	namespace string
	period    period
	now       time.Time
	// periodRemark explains why the period may be shorter than the retention.
	periodRemark string
}

// objects implements [objectList].
func (r *workloads) objects() (all []namedObject) {
	for _, w := range r.Items {
		all = append(all, namedObject{state.Kind(w.Kind), w.Namespace, w.Name})
	}
	return all
}

// order sorts the items by the unused requests of all their pods, largest first.
func (r *workloads) order(by string) {
	unused := func(w client.Workload) (sum uint64) {
		for _, c := range w.Containers {
			switch by {
			case "cpu":
				sum += c.Unused.CPU
			case "memory":
				sum += c.Unused.Memory
			}
		}
		return sum
	}
	slices.SortStableFunc(r.Items, func(a, b client.Workload) int { return cmp.Compare(unused(b), unused(a)) })
}

func (r *workloads) remarks() (lines []string) {
	if r.Sum == nil && len(r.Items) > 1 {
		lines = append(lines, "The aggregator is too old to report unused requests, so the list is sorted by name.")
	}
	var urgent, others []string
	for _, w := range r.Items {
		note := fmt.Sprintf("%s in %s: %s", reference(state.Kind(w.Kind), w.Name), w.Namespace, strings.Join(w.Notes, " "))
		if w.FitsNoNode {
			urgent = append(urgent, note)
		} else if len(w.Notes) > 0 {
			others = append(others, note)
		}
	}
	notes := append(urgent, others...)
	lines = append(lines, notes[:min(len(notes), namedInRemark)]...)
	if more := len(notes) - namedInRemark; more > 0 {
		lines = append(lines, "The notes on "+obs.Count(more, "other workload")+" are not listed; -o json has them all.")
	}
	return append(lines, r.caveats()...)
}

// caveats returns the remarks that concern no single workload.
func (r *workloads) caveats() (lines []string) {
	if len(r.Items) == 0 {
		lines = append(lines, r.coverage.empty(scope(r.namespace), r.period.text(r.now)))
	}
	if r.periodRemark != "" {
		lines = append(lines, r.periodRemark)
	}
	lines = append(lines, r.basis()...)
	if r.ThrottlingUnknown != "" {
		lines = append(lines, "Throttling may hide a higher need for CPU: "+r.ThrottlingUnknown+".")
	}
	for _, warning := range r.TrafficWarnings {
		lines = append(lines, "Some requests may be missing: "+warning+".")
	}
	return append(lines, r.coverage.remarks(r.now.Location())...)
}

// basis states how much history the recommendations rest on, if there are any.
func (r *workloads) basis() []string {
	var spans []time.Duration
	for _, w := range r.Items {
		for _, c := range w.Containers {
			if c.Recommended.Seconds > 0 {
				spans = append(spans, time.Duration(c.Recommended.Seconds)*time.Second)
			}
		}
	}
	if len(spans) == 0 {
		return nil
	}
	text := obs.Duration(slices.Min(spans))
	if longest := obs.Duration(slices.Max(spans)); longest != text {
		text += " to " + longest
	}
	return []string{"The recommendations rest on " + text + " of history with the current images."}
}

func (r *workloads) tables() []table {
	container := 4
	if slices.ContainsFunc(r.Items, func(w client.Workload) bool { return len(w.Containers) > 1 }) {
		container = 0
	}
	t := table{columns: []column{
		{title: "NAMESPACE", rank: when(r.namespace == "", 0)}, {title: "WORKLOAD"}, {title: "CONTAINER", rank: container}, {title: "PODS", rank: 5},
		{title: "CPU REQ"}, {title: "CPU P95", rank: 1, forScripts: true}, {title: "CPU MAX", rank: 6}, {title: "CPU LIMIT", rank: 7}, {title: "NEW CPU", rank: withHeader},
		{title: "MEM REQ"}, {title: "MEM P95", rank: 1, forScripts: true}, {title: "MEM MAX", rank: 3}, {title: "MEM LIMIT", rank: 3}, {title: "NEW MEM", rank: withHeader},
		{title: "SAMPLES OF " + r.Since, rank: onlyWide}, {title: "OOM KILLS", rank: 8}, {title: "NEW CPU LIMIT", rank: 9}, {title: "NEW MEM LIMIT", rank: 9},
		readyColumn(r.Items, func(w client.Workload) *health.Readiness { return w.Readiness }),
	}}
	for _, w := range r.Items {
		for _, c := range w.Containers {
			requests, limits := c.Recommended.Requests, c.Recommended.Limits
			t.rows = append(t.rows, []string{
				w.Namespace, reference(state.Kind(w.Kind), w.Name), c.Name, strconv.Itoa(w.Pods),
				millicores(c.Requests.CPU), millicores(c.P95.CPU), millicores(c.Max.CPU), millicores(c.Limits.CPU), millicores(requests.CPU),
				mebibytes(c.Requests.Memory), mebibytes(c.P95.Memory), mebibytes(c.Max.Memory), mebibytes(c.Limits.Memory), mebibytes(requests.Memory),
				fmt.Sprintf("%.0f%%", 100*c.Covered), strconv.Itoa(c.OOMKills), millicores(limits.CPU), mebibytes(limits.Memory), readyCell(w.Readiness),
			})
		}
	}
	return []table{t, {title: r.total()}, workloadTraffic(r.Items)}
}

// total states what all the workloads request and leave unused.
func (r *workloads) total() string {
	if r.Sum == nil || r.Sum.Requests == (apiv1.Amounts{}) {
		return ""
	}
	amounts := func(a apiv1.Amounts) string { return fmt.Sprintf("%dm and %s", a.CPU, obs.Bytes(int64(a.Memory))) }
	text := "The pods request " + amounts(r.Sum.Requests) + ". Of that, " + amounts(r.Sum.Unused) + " are above P95."
	if r.Sum.Allocatable != (apiv1.Amounts{}) {
		text += " The nodes offer " + amounts(r.Sum.Allocatable) + "."
	}
	return text
}

func (r *workloads) records() [][]string {
	rows := [][]string{{
		"namespace", "kind", "name", "container", "pods", "cpuRequest", "cpuP95", "cpuHighest", "cpuLimit", "memoryRequest", "memoryP95", "memoryHighest", "memoryLimit", "covered",
		"oomKills", "recommendedCpuRequest", "recommendedCpuLimit", "recommendedMemoryRequest", "recommendedMemoryLimit",
	}}
	for _, w := range r.Items {
		for _, c := range w.Containers {
			row := []string{w.Namespace, w.Kind, w.Name, c.Name, strconv.Itoa(w.Pods)}
			for _, v := range []*int64{
				c.Requests.CPU, c.P95.CPU, c.Max.CPU, c.Limits.CPU, c.Requests.Memory, c.P95.Memory, c.Max.Memory, c.Limits.Memory,
			} {
				row = append(row, plain(v))
			}
			requests, limits := c.Recommended.Requests, c.Recommended.Limits
			rows = append(rows, append(row, strconv.FormatFloat(c.Covered, 'f', 2, 64), strconv.Itoa(c.OOMKills),
				plain(requests.CPU), plain(limits.CPU), plain(requests.Memory), plain(limits.Memory)))
		}
	}
	return rows
}
