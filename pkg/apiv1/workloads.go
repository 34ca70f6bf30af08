package apiv1

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/spreadsheet"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// The default window for workloads is the retention in whole days, within these bounds.
	// A day has a workload's daily peak, and two weeks have its weekly peak twice.
	workloadWindow, maxWorkloadWindow = 24 * time.Hour, 14 * 24 * time.Hour
	// workloadTimeout is the minimum default timeout, because nodes read their
	// whole history.
	workloadTimeout = 30 * time.Second
)

// workloadParameters lists the valid parameters of the workload routes.
var workloadParameters = []string{"window", "start", "end", "sort", "limit", "continue", "q", "partial", "timeout", "format", "lowerLimits"}

// workloads serves the requests and usage of containers, grouped by workload.
func (h *handler) workloads(c *gin.Context) {
	if h.cfg.Workload == nil {
		writeError(c.Writer, query.Errorf(query.NotFound, "agents do not serve workloads; query an aggregator"), nil)
		return
	}
	values, err := parseQuery(c)
	var p workloadParams
	lowerLimits := values.Get("lowerLimits") == "true"
	if err == nil {
		p, err = parseWorkloads(values, h.cfg, c.Param("namespace"))
	}
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	asCSV := obs.Prefers(c.Request, "csv", "text/csv")
	q := WorkloadRequest{
		Namespace: c.Param("namespace"), Workload: state.Owner{Kind: state.Kind(c.Param("kind")), Name: c.Param("name")},
		From: p.from, To: p.to, Timeout: p.timeout, LowerLimits: lowerLimits, NoTraffic: asCSV,
	}
	a, err := h.cfg.Workload.Select(c.Request.Context(), q)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	if !p.accept(c, &a.Coverage, nil) {
		return
	}
	if q.Namespace != "" && len(a.Workloads) == 0 && a.Coverage.WholeExceptSampleGaps() {
		err := query.Errorf(query.NotFound, "namespace %q had no pod in this period", q.Namespace)
		if q.Workload.Name != "" {
			err = query.Errorf(query.NotFound, "%s %q in namespace %q had no pod in this period", q.Workload.Kind, q.Workload.Name, q.Namespace)
		}
		if strings.EqualFold(string(q.Workload.Kind), "ReplicaSet") || strings.EqualFold(string(q.Workload.Kind), "Job") {
			err = query.Errorf(query.NotFound, "%s %q in namespace %q had no pod in this period, or its pods count for its owner", q.Workload.Kind, q.Workload.Name, q.Namespace)
		}
		writeError(c.Writer, err, &a.Coverage)
		return
	}
	page, err := p.chooseWorkloads(a)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	c.Header("Vary", "Accept")
	if asCSV {
		defer h.begin(c, "text/csv; charset=utf-8")()
		a.writeCSV(c)
		return
	}
	writeJSON(h, c, struct {
		Workloads  []Workload     `json:"workloads"`
		Total      int            `json:"total"`
		Continue   string         `json:"continue,omitempty"`
		Sum        Sum            `json:"sum"`
		Namespaces []NamespaceSum `json:"namespaces,omitempty"`
		Guessed    int            `json:"podsGuessed,omitempty"`
		Unassigned int            `json:"podsUnassigned,omitempty"`
		Rule       string         `json:"recommendationRule,omitempty"`
		Throttling string         `json:"throttlingUnknown,omitempty"`
		Traffic    []string       `json:"trafficWarnings,omitempty"`
		Failed     bool           `json:"trafficFailed,omitempty"`
	}{a.Workloads, page.total, p.nextToken(page), a.Sum, a.Namespaces, a.Guessed, a.Unassigned, a.Rule, a.ThrottlingUnknown, a.TrafficWarnings, a.TrafficFailed}, &a.Coverage)
}

// workloadParams holds the parsed parameters of a workload route.
type workloadParams struct {
	params
	sort workloadSort
}

func parseWorkloads(v url.Values, cfg Config, namespace string) (none workloadParams, _ error) {
	if err := checkNames(v, workloadParameters); err != nil {
		return none, err
	}
	if format := v.Get("format"); v.Has("format") && format != "json" && format != "csv" {
		return none, invalidParameter("format", "%q is neither json nor csv", format)
	}
	for _, value := range v["lowerLimits"] {
		if _, err := parseBool(value); err != nil {
			return none, invalidParameter("lowerLimits", "%v", err)
		}
	}
	request := hashList("workload/"+namespace, v)
	sort, limit, err := parseWorkloadOrder(v)
	if err != nil {
		return none, err
	}
	v.Del("format")
	v.Del("lowerLimits")
	if !v.Has("window") && (!v.Has("start") || !v.Has("end")) {
		v.Set("window", strconv.FormatInt(cfg.retention().WorkloadSeconds, 10))
	}
	cfg.Timeout = max(cfg.Timeout, workloadTimeout)
	p, err := parseParams(v, cfg, time.Now(), false)
	if err != nil {
		return none, err
	}
	p.request = request
	p.choice.limit = cmp.Or(limit, p.choice.limit)
	if token := v.Get("continue"); token != "" {
		err = p.resume(token)
	}
	return workloadParams{p, sort}, err
}

// writeCSV writes a line for each container. CSV has no place for the coverage,
// so each line includes the numbers of missing nodes, of nodes with a lost
// period, and of unwatched periods.
func (a *WorkloadResult) writeCSV(c *gin.Context) {
	c.Header("Content-Disposition", `attachment; filename="workloads.csv"`)
	rows := [][]string{{
		"namespace", "kind", "name", "pods", "podsMissing", "container", "cpuRequest", "cpuLimit", "cpuP95", "cpuMax",
		"memoryRequest", "memoryLimit", "memoryP95", "memoryMax", "covered", "nodesMissing", "nodesLost",
		"role", "podsEnded", "restarts", "oomKills", "cpuMean", "memoryMean", "podCpuRequest", "podCpuLimit", "podMemoryRequest", "podMemoryLimit",
		"recommendedCpuRequest", "recommendedCpuLimit", "recommendedMemoryRequest", "recommendedMemoryLimit", "periodsUnwatched",
	}}
	missing, lost := strconv.Itoa(len(a.Coverage.Missing)), strconv.Itoa(a.Coverage.LostNodes())
	for _, w := range a.Workloads {
		for _, of := range w.Containers {
			advice := of.Recommended
			rows = append(rows, []string{
				w.Namespace, w.Kind, w.Name, strconv.Itoa(w.Pods), strconv.Itoa(w.Missing), of.Name,
				amountCell(of.Requests.CPU), amountCell(of.Limits.CPU), usedCell(of.P95.CPU), usedCell(of.Max.CPU),
				amountCell(of.Requests.Memory), amountCell(of.Limits.Memory), usedCell(of.P95.Memory), usedCell(of.Max.Memory),
				strconv.FormatFloat(of.Covered, 'f', 2, 64), missing, lost,
				string(of.Role), strconv.Itoa(w.Ended), strconv.Itoa(of.Restarts), strconv.Itoa(of.OOMKills), usedCell(of.Mean.CPU), usedCell(of.Mean.Memory),
				amountCell(w.Requests.CPU), amountCell(w.Limits.CPU), amountCell(w.Requests.Memory), amountCell(w.Limits.Memory),
				amountCell(advice.Requests.CPU), amountCell(advice.Limits.CPU), amountCell(advice.Requests.Memory), amountCell(advice.Limits.Memory),
				strconv.Itoa(len(a.Coverage.Unwatched)),
			})
		}
	}
	_ = spreadsheet.WriteCSV(c.Writer, rows) // fails only if the client is gone
}

// amountCell formats a request or a limit, where 0 means none.
func amountCell(v uint64) string {
	if v == 0 {
		return ""
	}
	return usedCell(&v)
}

func usedCell(v *uint64) string {
	if v == nil {
		return ""
	}
	return strconv.FormatUint(*v, 10)
}
