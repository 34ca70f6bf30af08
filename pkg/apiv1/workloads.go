package apiv1

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/spreadsheet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// workloadWindow is the default window for workloads. It equals the agents'
	// default retention.
	workloadWindow = 24 * time.Hour
	// workloadTimeout is the minimum default timeout, because nodes read their
	// whole history.
	workloadTimeout = 30 * time.Second
)

// Workloads reports workloads with the requests and usage of their containers.
// It returns the same errors as a [query.Source].
type Workloads interface {
	Select(ctx context.Context, q WorkloadRequest) (*WorkloadResult, error)
}

// A WorkloadRequest selects the workloads of a namespace, or of all namespaces
// if Namespace is empty. From and To bound the slots, in Unix seconds.
type WorkloadRequest struct {
	Namespace string
	From, To  int64
	Timeout   time.Duration
}

// A WorkloadResult holds the sorted workloads and their coverage.
type WorkloadResult struct {
	Workloads []Workload
	Coverage  coverage.Coverage
}

// A Workload is the top-level owner of a set of pods, such as a Deployment.
type Workload struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
	// Pods is the number of running or pending pods. Missing is the number of
	// those on nodes that did not respond.
	Pods       int                 `json:"pods"`
	Missing    int                 `json:"podsMissing,omitempty"`
	Containers []WorkloadContainer `json:"containers"`
}

// A WorkloadContainer summarizes the containers of one name in a workload's
// pods.
type WorkloadContainer struct {
	Name     string  `json:"name"`
	Requests Amounts `json:"requests,omitzero"`
	Limits   Amounts `json:"limits,omitzero"`
	// P95 is the 95th percentile of the samples, and Max is their maximum.
	P95 Used `json:"p95,omitzero"`
	Max Used `json:"max,omitzero"`
	// Covered is the share of the time range that has samples.
	Covered float64 `json:"covered"`
}

// Used holds CPU in millicores and memory in bytes. A field is nil if there are
// no samples of it.
type Used struct {
	CPU    *uint64 `json:"cpu,omitempty"`
	Memory *uint64 `json:"memory,omitempty"`
}

// Compare orders by namespace, name and kind.
func (w Workload) Compare(o Workload) int {
	return cmp.Or(strings.Compare(w.Namespace, o.Namespace), strings.Compare(w.Name, o.Name), strings.Compare(w.Kind, o.Kind))
}

// workloadParameters lists the valid parameters of the workload routes.
var workloadParameters = []string{"window", "start", "end", "sort", "limit", "q", "partial", "timeout", "format"}

// workloads serves the requests and usage of containers, grouped by workload.
func (h *handler) workloads(c *gin.Context) {
	if h.cfg.Workloads == nil {
		writeError(c.Writer, query.Errorf(query.NotFound, "agents do not serve workloads; query an aggregator"), nil)
		return
	}
	values, err := parseQuery(c)
	var p params
	if err == nil {
		p, err = parseWorkloads(values, h.cfg)
	}
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	namespace := c.Param("namespace")
	a, err := h.cfg.Workloads.Select(c.Request.Context(), WorkloadRequest{namespace, p.from, p.to, p.timeout})
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	if err := p.checkCoverage(&a.Coverage); err != nil {
		writeError(c.Writer, err, &a.Coverage)
		return
	}
	if namespace != "" && len(a.Workloads) == 0 {
		writeError(c.Writer, query.Errorf(query.NotFound, "the API server has no running pod in namespace %q", namespace), &a.Coverage)
		return
	}
	total := p.choice.chooseWorkloads(a)
	defer h.compressing.Enter(c.Writer.Header(), c.Request)()
	c.Header("Cache-Control", "no-store")
	c.Header("Vary", "Accept")
	if obs.Prefers(c.Request, "csv", "text/csv") {
		a.writeCSV(c)
		return
	}
	body, _ := json.Marshal(struct { // cannot fail for this type
		Workloads []Workload      `json:"workloads"`
		Total     int             `json:"total"`
		Coverage  json.RawMessage `json:"coverage"`
	}{a.Workloads, total, a.Coverage.AppendJSON(nil)})
	c.Data(http.StatusOK, "application/json", append(body, '\n'))
}

func parseWorkloads(v url.Values, cfg Config) (params, error) {
	for name := range v {
		if !slices.Contains(workloadParameters, name) {
			return params{}, query.Errorf(query.Invalid, "parameter %q is not for workloads; known are %s", name, strings.Join(workloadParameters, ", "))
		}
	}
	if format := v.Get("format"); v.Has("format") && format != "json" && format != "csv" {
		return params{}, query.Errorf(query.Invalid, "parameter %q: %q is neither json nor csv", "format", format)
	}
	v.Del("format")
	if !v.Has("window") && (!v.Has("start") || !v.Has("end")) {
		v.Set("window", workloadWindow.String())
	}
	cfg.Timeout = max(cfg.Timeout, workloadTimeout)
	return parseParams(v, cfg, time.Now(), false)
}

// chooseWorkloads filters, sorts and limits the workloads. It returns their
// number before the limit was applied. A workload's sort key is the highest P95
// of its containers.
func (c *choice) chooseWorkloads(a *WorkloadResult) (total int) {
	a.Workloads = slices.DeleteFunc(a.Workloads, func(w Workload) bool { return !strings.Contains(w.Namespace+"/"+w.Name, c.text) })
	if c.sort != model.Measured {
		highest := func(w *Workload) (top uint64) {
			for _, container := range w.Containers {
				used := container.P95.CPU
				if c.sort == model.WorkingSet {
					used = container.P95.Memory
				}
				if used != nil {
					top = max(top, *used)
				}
			}
			return top
		}
		slices.SortStableFunc(a.Workloads, func(x, y Workload) int { return cmp.Compare(highest(&y), highest(&x)) })
	}
	total = len(a.Workloads)
	if c.limit > 0 {
		a.Workloads = a.Workloads[:min(total, c.limit)]
	}
	return total
}

// writeCSV writes a line for each container. CSV has no place for the coverage,
// so each line includes the numbers of missing nodes and of nodes with a lost
// period.
func (a *WorkloadResult) writeCSV(c *gin.Context) {
	c.Header("Content-Type", "text/csv; charset=utf-8")
	c.Header("Content-Disposition", `attachment; filename="workloads.csv"`)
	rows := [][]string{{
		"namespace", "kind", "name", "pods", "podsMissing", "container", "cpuRequest", "cpuLimit", "cpuP95", "cpuMax",
		"memoryRequest", "memoryLimit", "memoryP95", "memoryMax", "covered", "nodesMissing", "nodesLost",
	}}
	missing, lost := strconv.Itoa(len(a.Coverage.Missing)), strconv.Itoa(a.Coverage.LostNodes())
	known := func(v uint64) *uint64 {
		if v == 0 {
			return nil
		}
		return &v
	}
	for _, w := range a.Workloads {
		for _, container := range w.Containers {
			line := []string{w.Namespace, w.Kind, w.Name, strconv.Itoa(w.Pods), strconv.Itoa(w.Missing), container.Name}
			for _, v := range []*uint64{
				known(container.Requests.CPU), known(container.Limits.CPU), container.P95.CPU, container.Max.CPU,
				known(container.Requests.Memory), known(container.Limits.Memory), container.P95.Memory, container.Max.Memory,
			} {
				cell := ""
				if v != nil {
					cell = strconv.FormatUint(*v, 10)
				}
				line = append(line, cell)
			}
			rows = append(rows, append(line, strconv.FormatFloat(container.Covered, 'f', 2, 64), missing, lost))
		}
	}
	_ = spreadsheet.WriteCSV(c.Writer, rows) // fails only if the client is gone
}
