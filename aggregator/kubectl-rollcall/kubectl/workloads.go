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

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// workloadSorts are the values of --sort. cpu and memory sort by the total unused request.
var workloadSorts = []string{"cpu", "memory", "name"}

// newWorkloads returns the command that compares containers' requests with their usage.
func newWorkloads(o *options) *cobra.Command {
	var since time.Duration
	var sort string
	var all bool
	c := &cobra.Command{Use: "workloads", Aliases: []string{"workload", "resources"}, Short: "Compare containers' requests with their usage", Args: cobra.NoArgs,
		Long: "Compare the requests and limits of the containers of Deployments, StatefulSets and so on with their usage.\n" +
			"95 % of the time, none of a workload's pods used more than P95.\n" +
			"With -o wide, RECOMMENDED is a request and a limit, from P95, HIGHEST and OOM kills.",
		Example: "  kubectl rollcall workloads -n shop\n  kubectl rollcall workloads -A --sort memory -o csv",
		RunE: func(c *cobra.Command, _ []string) error {
			if err := oneOf("sort", sort, workloadSorts); err != nil {
				return err
			}
			path := "workload"
			if !all {
				namespace, err := o.connection.namespace()
				if err != nil {
					return err
				}
				path += "/" + url.PathEscape(namespace)
			}
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				resp, err := c.Get(ctx, path, url.Values{"window": {seconds(since)}, "timeout": {"1m"}})
				if err != nil {
					return nil, err
				}
				covered := coverage{history: resp.Coverage}
				r := &workloads{Since: obs.Duration(since), Items: resp.Workloads, verdict: covered.verdict(), coverage: covered, namespaces: all}
				r.order(sort)
				return r, nil
			})
		}}
	fs := c.Flags()
	fs.SortFlags = false
	fs.DurationVar(&since, "since", 24*time.Hour, "how far back P95 and HIGHEST go")
	addSort(c, &sort, workloadSorts, "sort by cpu or memory (requested but unused) or name")
	fs.BoolVarP(&all, "all-namespaces", "A", false, "list the workloads of all namespaces")
	return c
}

// workloads is a report of workloads' requests, limits and usage.
type workloads struct {
	Since string `json:"since"`
	// Items have CPU in millicores and memory in bytes.
	Items []client.Workload `json:"items"`
	verdict

	coverage   coverage
	namespaces bool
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

func (r *workloads) remarks() []string { return r.coverage.remarks(time.Local) }

func (r *workloads) table(wide bool) [][]string {
	rows := [][]string{{"WORKLOAD", "CONTAINER", "PODS", "CPU REQUEST", "P95", "HIGHEST", "LIMIT", "MEMORY REQUEST", "P95", "HIGHEST", "LIMIT"}}
	if wide {
		rows[0] = append(rows[0], "SAMPLES OF "+r.Since, "OOM KILLS", "RECOMMENDED CPU", "RECOMMENDED MEMORY")
	}
	if r.namespaces {
		rows[0] = slices.Insert(rows[0], 0, "NAMESPACE")
	}
	for _, w := range r.Items {
		for _, c := range w.Containers {
			row := []string{strings.ToLower(w.Kind) + "/" + w.Name, c.Name, strconv.Itoa(w.Pods),
				millicores(c.Requests.CPU), millicores(c.P95.CPU), millicores(c.Max.CPU), millicores(c.Limits.CPU),
				mebibytes(c.Requests.Memory), mebibytes(c.P95.Memory), mebibytes(c.Max.Memory), mebibytes(c.Limits.Memory)}
			if wide {
				requests, limits := c.Recommended.Requests, c.Recommended.Limits
				row = append(row, fmt.Sprintf("%.0f%%", 100*c.Covered), strconv.Itoa(c.OOMKills),
					millicores(requests.CPU)+" / "+millicores(limits.CPU), mebibytes(requests.Memory)+" / "+mebibytes(limits.Memory))
			}
			if r.namespaces {
				row = slices.Insert(row, 0, w.Namespace)
			}
			rows = append(rows, row)
		}
	}
	return rows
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
