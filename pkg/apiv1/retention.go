package apiv1

import (
	"encoding/json"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Retention describes how far the history reaches.
type Retention struct {
	// Seconds is the longest retention of any node.
	Seconds int64 `json:"seconds"`
	// Oldest is the first time within the retention at which an agent sampled, in Unix seconds, or 0 if that
	// is unknown. The samples may have been lost since.
	Oldest int64 `json:"oldest,omitempty"`
	// WorkloadSeconds is the default window of the workload routes.
	WorkloadSeconds int64 `json:"workloadSeconds"`
}

func (cfg *Config) retention() Retention {
	length, oldest := workloadWindow, int64(0)
	if cfg.Retention != nil {
		length, oldest = cfg.Retention()
	}
	window := min(max(length.Truncate(24*time.Hour), workloadWindow), maxWorkloadWindow)
	return Retention{Seconds: int64(length / time.Second), Oldest: oldest, WorkloadSeconds: int64(window / time.Second)}
}

// historyStart returns the time before which there is no data, in Unix seconds, or 0 if that is unknown.
func (cfg *Config) historyStart() int64 {
	if cfg.HistoryStart != nil {
		return cfg.HistoryStart()
	}
	return cfg.retention().Oldest
}

// retention serves the [Retention]. It names no object, so every caller may see it.
func (h *handler) retention(c *gin.Context) {
	if len(c.Request.URL.Query()) > 0 {
		writeError(c.Writer, query.Errorf(query.Invalid, "the retention has no parameters"), nil)
		return
	}
	defer h.begin(c, "application/json")()
	_ = json.NewEncoder(c.Writer).Encode(h.cfg.retention()) // fails only if the client is gone
}
