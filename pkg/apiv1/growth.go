package apiv1

import (
	"context"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
)

// A GrowthSource reports the containers whose memory grows steadily. It returns the same errors as a [query.Source].
type GrowthSource interface {
	// Growth returns the containers of the request's pods whose memory has grown since their last start.
	Growth(ctx context.Context, q TrendRequest) ([]growth.Container, coverage.Coverage, error)
}

// A GrowthList holds the containers that grow.
type GrowthList struct {
	Containers []growth.Container `json:"containers"`
}

// growthParameters are the valid parameters of the growth route.
var growthParameters = []string{"pods", "end", "partial", "timeout"}

// growth serves the growth of the memory of some pods.
func (h *handler) growth(c *gin.Context) {
	q, p, err := h.parseTrend(c, h.cfg.Growth != nil, growthParameters)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	all, covered, err := h.cfg.Growth.Growth(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, GrowthList{append([]growth.Container{}, all...)}, &covered)
	}
}
