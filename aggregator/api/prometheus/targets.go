package prometheus

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// scrapePool is the pool of all targets.
const scrapePool = "kubelet"

// A target is a node's kubelet, in the format of /api/v1/targets.
type target struct {
	Labels           labels.Labels `json:"labels"`
	DiscoveredLabels labels.Labels `json:"discoveredLabels"`
	ScrapePool       string        `json:"scrapePool"`
	ScrapeInterval   string        `json:"scrapeInterval"`
	Health           string        `json:"health"`
	LastScrape       time.Time     `json:"lastScrape,omitzero"`
}

// targets serves /api/v1/targets from the metric up, and so lists only nodes that the caller may see.
func (c *call) targets(ctx context.Context, s *promql.Session) error {
	active := []target{}
	state, pool := strings.ToLower(c.r.FormValue("state")), c.r.FormValue("scrapePool")
	var warnings []string
	if slices.Contains([]string{"", "any", "active"}, state) && (pool == "" || pool == scrapePool) {
		// The value is the time of the last sample, or 0 for a node that is down.
		result, err := s.Instant(ctx, `max by (job, instance, node) (up * timestamp(up))`, time.Now())
		if err != nil {
			return err
		}
		defer result.Close()
		interval := model.Duration(c.handler.evaluator.Settings().Resolution).String()
		vector, _ := result.Value.(engine.Vector)
		for _, up := range vector {
			t := target{Labels: up.Metric, DiscoveredLabels: up.Metric, ScrapePool: scrapePool, ScrapeInterval: interval, Health: "down"}
			if up.F > 0 {
				t.Health, t.LastScrape = "up", time.UnixMilli(int64(up.F*1000)).UTC()
			}
			active = append(active, t)
		}
		slices.SortFunc(active, func(a, b target) int { return labels.Compare(a.Labels, b.Labels) })
		warnings = c.warnings(result.Warnings)
	}
	succeed(c.w, object{"activeTargets": active, "droppedTargets": []target{}, "droppedTargetCounts": counts{scrapePool: 0}}, warnings)
	return nil
}
