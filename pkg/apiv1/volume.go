package apiv1

import (
	"context"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
)

// A VolumeSource reports how full volumes are. It returns the same errors as a [query.Source].
type VolumeSource interface {
	// Volumes returns the fullest volumes.
	Volumes(ctx context.Context, q TrendRequest) (VolumeList, coverage.Coverage, error)
}

// A VolumeList holds volumes, the fullest first. Total counts them before the limit was applied.
type VolumeList struct {
	Volumes []Volume `json:"volumes"`
	Total   int      `json:"total"`
}

// A Volume is a persistent volume claim, which has a namespace, or a file system of a node.
type Volume struct {
	Namespace string `json:"namespace,omitempty"`
	Node      string `json:"node,omitempty"`
	// Name is that of the claim, or the mount point.
	Name string `json:"name"`
	// Capacity and Available are in bytes.
	Capacity  uint64 `json:"capacity"`
	Available uint64 `json:"available"`
	// Used and InodesUsed are the shares that are no longer available. InodesUsed is 0 if inodes have no limit.
	Used       float64 `json:"used"`
	InodesUsed float64 `json:"inodesUsed,omitempty"`
	// Growth is in bytes. It and InodeGrowth are nil unless the usage grows steadily.
	Growth      *growth.Growth `json:"growth,omitempty"`
	InodeGrowth *growth.Growth `json:"inodeGrowth,omitempty"`
}

// volumeParameters are the valid parameters of the volume routes.
var volumeParameters = []string{"pods", "node", "end", "limit", "partial", "timeout"}

// volumes serves the volumes of the cluster or of a namespace.
func (h *handler) volumes(c *gin.Context) {
	q, p, err := h.parseTrend(c, h.cfg.Volume != nil, volumeParameters)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	list, covered, err := h.cfg.Volume.Volumes(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, list, &covered)
	}
}
