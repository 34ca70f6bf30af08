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
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/delivery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
)

// scrapePool is the pool of the kubelets.
const scrapePool = "kubelet"

// A target is a node's kubelet or a scraped target, in the format of /api/v1/targets.
type target struct {
	Labels           labels.Labels `json:"labels"`
	DiscoveredLabels labels.Labels `json:"discoveredLabels"`
	ScrapePool       string        `json:"scrapePool"`
	ScrapeInterval   string        `json:"scrapeInterval"`
	Health           string        `json:"health"`
	LastScrape       time.Time     `json:"lastScrape,omitzero"`
	*scraped
}

// A targetsData is the response of /api/v1/targets.
type targetsData struct {
	Active        []target `json:"activeTargets"`
	DroppedCounts counts   `json:"droppedTargetCounts"`
	Dropped       []target `json:"droppedTargets"`
	// Monitors, which Prometheus lacks, is nil if scraping is off.
	Monitors []*discovery.Pool `json:"monitors,omitzero"`
	// Namespaces has the series of the scraped targets in Active.
	Namespaces []delivery.NamespaceUsage `json:"namespaces,omitempty"`
	// Notes describe the kinds of monitors that are not available.
	Notes []string `json:"notes,omitempty"`
	// LeftOut describes the monitors and targets that the caller may not see.
	LeftOut []string `json:"leftOut,omitempty"`
}

// targets serves /api/v1/targets. The parameter namespace limits it to the scraped targets of that namespace's pods.
// kubelets=false omits the kubelets, and so their query and its warnings.
func (c *call) targets(ctx context.Context, s *promql.Session) error {
	data := targetsData{Active: []target{}, DroppedCounts: counts{scrapePool: 0}, Dropped: []target{}}
	pool := c.r.FormValue("scrapePool")
	wantsActive := slices.Contains([]string{"", "any", "active"}, strings.ToLower(c.r.FormValue("state")))
	var warnings []string
	var err error
	wantsKubelets := c.r.FormValue("namespace") == "" && c.r.FormValue("kubelets") != "false"
	if wantsActive && wantsKubelets && (pool == "" || pool == scrapePool) {
		if warnings, err = c.addKubelets(ctx, s, &data); err != nil {
			return err
		}
	}
	if c.handler.scraping != nil {
		more, err := c.addScraped(ctx, s, delivery.Selection{Pool: pool, NoTargets: !wantsActive}, &data)
		if err != nil {
			return err
		}
		warnings = append(warnings, more...)
	}
	succeed(c.w, data, warnings)
	return nil
}

// addKubelets adds the kubelets from the metric up, and so only those of the nodes that the caller may see. It returns warnings.
func (c *call) addKubelets(ctx context.Context, s *promql.Session, data *targetsData) ([]string, error) {
	// The value is the time of the last sample, or 0 for a node that is down.
	result, err := s.Instant(ctx, `max by (job, instance, node) (up{job="kubelet"} * timestamp(up{job="kubelet"}))`, time.Now())
	if err != nil {
		return nil, err
	}
	defer result.Close()
	interval := model.Duration(c.handler.evaluator.Settings().Resolution).String()
	vector, _ := result.Value.(engine.Vector)
	for _, up := range vector {
		t := target{Labels: up.Metric, DiscoveredLabels: up.Metric, ScrapePool: scrapePool, ScrapeInterval: interval, Health: "down"}
		if up.F > 0 {
			t.Health, t.LastScrape = "up", time.UnixMilli(int64(up.F*1000)).UTC()
		}
		data.Active = append(data.Active, t)
	}
	slices.SortFunc(data.Active, func(a, b target) int { return labels.Compare(a.Labels, b.Labels) })
	return c.warnings(result.Warnings), nil
}
