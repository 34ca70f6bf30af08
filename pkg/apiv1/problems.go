package apiv1

import (
	"cmp"
	"context"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// A ProblemSource lists what is wrong now. It returns the same errors as a [query.Source].
type ProblemSource interface {
	Select(ctx context.Context, q ProblemRequest) (problems.List, coverage.Coverage, error)
}

// A ProblemRequest selects the worst problems of a namespace or, if that is empty, of the cluster.
type ProblemRequest struct {
	Namespace string
	Limit     int
	Timeout   time.Duration
	problems.Selection
}

// problemParameters lists the valid parameters of the problem routes.
var problemParameters = []string{"node", "pod", "workload", "limit", "partial", "timeout"}

// problems serves the problems of the cluster or of a namespace.
func (h *handler) problems(c *gin.Context) {
	if h.cfg.Problem == nil {
		writeError(c.Writer, query.Errorf(query.NotFound, "agents do not serve problems; query an aggregator"), nil)
		return
	}
	q, p, err := parseProblems(c, h.cfg)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	list, covered, err := h.cfg.Problem.Select(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, list, &covered)
	}
}

func parseProblems(c *gin.Context, cfg Config) (q ProblemRequest, p params, err error) {
	v, err := parseQuery(c)
	if err != nil {
		return q, p, err
	}
	q.Namespace = c.Param("namespace")
	if err := checkNames(v, problemParameters); err != nil {
		return q, p, err
	}
	for name, values := range v {
		switch {
		case name == "pod" && (len(values) > 1 || values[0] == ""):
			return q, p, invalidParameter(name, "it must be one name")
		case (name == "pod" || name == "workload") && q.Namespace == "":
			return q, p, query.Errorf(query.Invalid, "parameter %q needs a namespace: /api/v1/problem/NAMESPACE", name)
		case name == "node" && q.Namespace != "":
			return q, p, query.Errorf(query.Invalid, "parameter %q is for the cluster: /api/v1/problem", name)
		}
	}
	q.Pod = v.Get("pod")
	v.Del("pod")
	p, err = parseParams(v, cfg, time.Now(), true)
	q.Node, q.Workload = p.node, p.selector.Workload
	q.Limit, q.Timeout = cmp.Or(p.choice.limit, defaultLimit), p.timeout
	return q, p, err
}
