package apiv1

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// Problems lists what is wrong now. It returns the same errors as a [query.Source].
type Problems interface {
	Select(ctx context.Context, q ProblemRequest) (problems.List, coverage.Coverage, error)
}

// A ProblemRequest selects the worst problems of a namespace or, if that is empty, of the cluster.
type ProblemRequest struct {
	Namespace string
	Limit     int
	Timeout   time.Duration
}

// problemParameters lists the valid parameters of the problem routes.
var problemParameters = []string{"limit", "partial", "timeout"}

// problems serves the problems of the cluster or of a namespace.
func (h *handler) problems(c *gin.Context) {
	if h.cfg.Problems == nil {
		writeError(c.Writer, query.Errorf(query.NotFound, "agents do not serve problems; query an aggregator"), nil)
		return
	}
	p, err := parseProblems(c, h.cfg)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	q := ProblemRequest{Namespace: c.Param("namespace"), Limit: cmp.Or(p.choice.limit, defaultLimit), Timeout: p.timeout}
	list, covered, err := h.cfg.Problems.Select(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, list, &covered)
	}
}

func parseProblems(c *gin.Context, cfg Config) (params, error) {
	values, err := parseQuery(c)
	if err != nil {
		return params{}, err
	}
	for name := range values {
		if !slices.Contains(problemParameters, name) {
			return params{}, query.Errorf(query.Invalid, "parameter %q is not for problems, which are those of the present; known are %s", name, strings.Join(problemParameters, ", "))
		}
	}
	return parseParams(values, cfg, time.Now(), false)
}
