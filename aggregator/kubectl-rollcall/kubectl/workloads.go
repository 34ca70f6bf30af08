package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// workloadSorts are the values of --sort. cpu and memory sort by the total unused request.
var workloadSorts = []string{"cpu", "memory", "name"}

// minWorkloadPeriod is the agents' default retention.
const minWorkloadPeriod = 24 * time.Hour

// newWorkloads returns the command that compares containers' requests with their usage.
func newWorkloads(o *options) *cobra.Command {
	var p period
	var sort string
	var all bool
	c := &cobra.Command{Use: "workloads [KIND/NAME]", Aliases: []string{"workload", "resources"}, Short: "Compare requests with usage, or the revisions of a workload", Args: cobra.MaximumNArgs(1),
		Long: "Compare the requests and limits of the containers of Deployments, StatefulSets\n" +
			"and so on with their usage. For 95 % of the samples, a pod used at most P95.\n" +
			"With -o wide, RECOMMENDED is a request and a limit. If the retention is longer\n" +
			"than a day, --since defaults to the retention, up to 14d.\n\n" +
			"With a name, show a workload's revisions and its recommendation. -o patch then\n" +
			"prints the recommendation for kubectl patch.",
		Example: "  kubectl rollcall workloads -A --sort memory -o csv\n  kubectl rollcall workload deployment/cart -n shop",
		RunE: func(c *cobra.Command, args []string) (err error) {
			if err := cmp.Or(oneOf("sort", sort, workloadSorts), p.parse(o.now())); err != nil {
				return err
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
			explicit := c.Flags().Changed("since")
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (_ report, err error) {
				var remark string
				if !explicit {
					p.since, remark, err = workloadPeriod(ctx, c)
					if err != nil {
						return nil, err
					}
				}
				path := below("workload", namespace)
				if len(args) > 0 {
					if path, err = findWorkload(ctx, c, namespace, args[0], p); err != nil {
						return nil, err
					}
				}
				resp, err := c.Get(ctx, path, p.query())
				if err != nil {
					return nil, err
				}
				covered := coverage{history: resp.Coverage}
				r := &workloads{Since: obs.Duration(p.since), Items: resp.Workloads, verdict: covered.verdict(), coverage: covered, namespace: namespace, period: p, now: o.now()}
				r.ThrottlingUnknown, r.periodRemark = resp.ThrottlingUnknown, remark
				if len(args) > 0 {
					return &revisions{r, resp.RecommendationRule}, nil
				}
				r.order(sort)
				return r, nil
			})
		}}
	p.addFlags(c, minWorkloadPeriod)
	addSort(c, &sort, workloadSorts, "sort by cpu or memory (requested but unused) or name")
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "list the workloads of all namespaces")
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
	// ThrottlingUnknown explains why the recommendations may not reflect throttling.
	ThrottlingUnknown string `json:"throttlingUnknown,omitempty"`
	verdict

	coverage coverage
	// namespace is empty for all.
	namespace string
	period    period
	now       time.Time
	// periodRemark explains why the period may be shorter than the retention.
	periodRemark string
}

// order sorts the items by the unused requests of all their pods, largest first.
func (r *workloads) order(by string) {
	unused := func(w client.Workload) (sum int64) {
		for _, c := range w.Containers {
			request, used := c.Requests.CPU, c.P95.CPU
			if by == "memory" {
				request, used = c.Requests.Memory, c.P95.Memory
			}
			if request != nil && used != nil && by != "name" && c.Role != "init" {
				sum += max(0, *request-*used) * int64(w.Pods)
			}
		}
		return sum
	}
	slices.SortStableFunc(r.Items, func(a, b client.Workload) int { return cmp.Compare(unused(b), unused(a)) })
}

func (r *workloads) remarks() (lines []string) {
	if len(r.Items) == 0 {
		lines = append(lines, r.coverage.empty(scope(r.namespace), r.period.text(r.now)))
	}
	if r.periodRemark != "" {
		lines = append(lines, r.periodRemark)
	}
	lines = append(lines, r.basis()...)
	var throttled []string
	for _, w := range r.Items {
		for _, c := range w.Containers {
			if share := c.Recommended.Throttled; share > 0 {
				throttled = append(throttled, fmt.Sprintf("The container %s of %s was throttled in %.0f%% of its CPU periods, so its CPU request is not lowered.",
					c.Name, reference(state.Kind(w.Kind), w.Name), 100*share))
			}
		}
	}
	lines = append(lines, throttled[:min(len(throttled), namedInRemark)]...)
	if more := len(throttled) - namedInRemark; more > 0 {
		lines = append(lines, "The same holds for "+obs.Count(more, "other container")+"; -o json has them all.")
	}
	if r.ThrottlingUnknown != "" {
		lines = append(lines, "Throttling may hide a higher need for CPU: "+r.ThrottlingUnknown+".")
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
	container := 2
	if slices.ContainsFunc(r.Items, func(w client.Workload) bool { return len(w.Containers) > 1 }) {
		container = 0
	}
	t := table{columns: []column{
		{title: "NAMESPACE", rank: when(r.namespace == "", 0), name: true}, {title: "WORKLOAD", name: true}, {title: "CONTAINER", rank: container, name: true}, {title: "PODS", rank: 3},
		{title: "CPU REQ"}, {title: "P95"}, {title: "HIGHEST", rank: 4}, {title: "LIMIT", rank: 5},
		{title: "MEM REQ"}, {title: "P95"}, {title: "HIGHEST", rank: 1}, {title: "LIMIT", rank: 1},
		{title: "SAMPLES OF " + r.Since, rank: onlyWide}, {title: "OOM KILLS", rank: 6}, {title: "RECOMMENDED CPU", rank: 7}, {title: "RECOMMENDED MEMORY", rank: 7},
	}}
	for _, w := range r.Items {
		for _, c := range w.Containers {
			requests, limits := c.Recommended.Requests, c.Recommended.Limits
			t.rows = append(t.rows, []string{
				w.Namespace, reference(state.Kind(w.Kind), w.Name), c.Name, strconv.Itoa(w.Pods),
				millicores(c.Requests.CPU), millicores(c.P95.CPU), millicores(c.Max.CPU), millicores(c.Limits.CPU),
				mebibytes(c.Requests.Memory), mebibytes(c.P95.Memory), mebibytes(c.Max.Memory), mebibytes(c.Limits.Memory),
				fmt.Sprintf("%.0f%%", 100*c.Covered), strconv.Itoa(c.OOMKills),
				millicores(requests.CPU) + " / " + millicores(limits.CPU), mebibytes(requests.Memory) + " / " + mebibytes(limits.Memory),
			})
		}
	}
	return []table{t}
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
