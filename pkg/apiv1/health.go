package apiv1

import (
	"cmp"
	"context"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A HealthSource lists the current state of workloads. It returns the same errors as a [query.Source].
type HealthSource interface {
	Select(ctx context.Context, q HealthRequest) (*HealthList, coverage.Coverage, error)
}

// A HealthRequest selects the workloads of a namespace or, if that is empty, of the cluster.
type HealthRequest struct {
	Namespace string
	// Workload, unless it is zero, selects one workload. The case of its kind is ignored.
	Workload state.Owner
	// Text selects the workloads that have it in namespace/name.
	Text  string
	Limit int
	// Cached skips the queries for the traffic that is not in memory.
	Cached  bool
	Timeout time.Duration
}

// A HealthList holds the workloads that are worst off.
type HealthList struct {
	Workloads []WorkloadHealth `json:"health"`
	// Total counts the selected workloads before the limit was applied. Critical and Warning count them by their worst problem.
	Total    int `json:"total"`
	Critical int `json:"critical"`
	Warning  int `json:"warning"`
	// Unready counts the selected workloads that lack ready pods, but have no problem.
	Unready int `json:"unready,omitempty"`
	// Impending counts the unready workloads that have [WorkloadHealth.Impending].
	Impending int `json:"impending,omitempty"`
	// ControlPlane has the failures of the control plane, which may be the cause of any other problem.
	ControlPlane []problems.Problem `json:"controlPlane,omitempty"`
	// RolloutsSince is the time from which rollouts are known, in Unix seconds, or 0 if none are.
	RolloutsSince int64                `json:"rolloutsSince,omitempty"`
	Unchecked     []problems.Unchecked `json:"unchecked,omitempty"`
	// TrafficWarnings describe what the traffic of the listed workloads lacks. The coverage does not.
	TrafficWarnings []string `json:"trafficWarnings,omitempty"`
}

// A WorkloadHealth is the current state of a workload.
type WorkloadHealth struct {
	Namespace string     `json:"namespace"`
	Kind      state.Kind `json:"kind"`
	Name      string     `json:"name"`
	// Problems has the worst first.
	Problems []problems.Problem `json:"problems,omitempty"`
	// Readiness is nil if it is unknown, and for Jobs.
	Readiness *health.Readiness `json:"readiness,omitempty"`
	// Impending is set if the workload has no problem yet, but will have one unless a pod becomes ready.
	Impending bool `json:"impending,omitempty"`
	// Schedule is set for a CronJob.
	Schedule *health.Schedule `json:"schedule,omitempty"`
	// Pods counts the pods that have not finished and are not being deleted. Restarts sums the restarts of their containers,
	// and LastRestart is in Unix seconds. All three are nil or 0 while pods are not watched.
	Pods        *int  `json:"pods,omitempty"`
	Restarts    *int  `json:"restarts,omitempty"`
	LastRestart int64 `json:"lastRestart,omitempty"`
	// Images are those of the pod template, or else of the newest pod.
	Images []string `json:"images,omitempty"`
	// Version is what the pods run. It is nil without pods.
	Version *health.Version `json:"version,omitempty"`
	// LastRollout is in Unix seconds. Undo is the command that reverts it, if it has probably caused a problem.
	LastRollout int64               `json:"lastRollout,omitempty"`
	Undo        string              `json:"undo,omitempty"`
	Autoscalers []health.Autoscaler `json:"autoscalers,omitempty"`
	// Traffic is nil without known metrics of requests. TrafficUnread is set if the workload may have some that were not read.
	Traffic       *Traffic `json:"traffic,omitempty"`
	TrafficUnread bool     `json:"trafficUnread,omitempty"`
	// TrafficOutage is a clause that names a source that has counted its requests, and is silent.
	TrafficOutage string `json:"trafficOutage,omitempty"`
}

// Ref returns the workload's names.
func (w *WorkloadHealth) Ref() state.Ref {
	return state.Ref{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}
}

// Severity returns the severity of the worst problem, or "".
func (w *WorkloadHealth) Severity() problems.Severity {
	if len(w.Problems) == 0 {
		return ""
	}
	return w.Problems[0].Severity
}

// healthParameters lists the valid parameters of the health routes.
var healthParameters = []string{"workload", "q", "limit", "cached", "partial", "timeout"}

// health serves the current state of workloads.
func (h *handler) health(c *gin.Context) {
	if h.cfg.Health == nil {
		writeError(c.Writer, query.Errorf(query.NotFound, "agents do not serve the health of workloads; query an aggregator"), nil)
		return
	}
	q, p, err := parseHealth(c, h.cfg)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	list, covered, err := h.cfg.Health.Select(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, list, &covered)
	}
}

func parseHealth(c *gin.Context, cfg Config) (q HealthRequest, p params, err error) {
	v, err := parseQuery(c)
	if err != nil {
		return q, p, err
	}
	q.Namespace = c.Param("namespace")
	if err := checkNames(v, healthParameters); err != nil {
		return q, p, err
	}
	if v.Has("workload") && q.Namespace == "" {
		return q, p, query.Errorf(query.Invalid, "parameter %q needs a namespace: /api/v1/health/NAMESPACE", "workload")
	}
	for _, value := range v["cached"] {
		if q.Cached, err = parseBool(value); err != nil {
			return q, p, invalidParameter("cached", "%v", err)
		}
	}
	v.Del("cached")
	p, err = parseParams(v, cfg, time.Now(), true)
	q.Workload = p.selector.Workload
	q.Text = p.choice.text
	q.Limit = cmp.Or(p.choice.limit, defaultLimit)
	q.Timeout = p.timeout
	return q, p, err
}
