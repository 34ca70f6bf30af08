package requests

import (
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// serviceLabel is the label of a target that names the Service through which it was found.
const serviceLabel = "service"

// A podJob identifies the targets that one job has in a pod.
type podJob struct{ pod, job string }

// scrapes describes how some pods were scraped in a period.
type scrapes struct {
	jobs []string
	// hasTwinServices is set if one job scrapes a pod through several Services.
	hasTwinServices bool
	// slow has the targets that lasted throughout the period, but are scraped too rarely for a rate over minWindow.
	slow map[podJob]bool
}

// scrapesIn describes the targets of a workload, or of all that the request reads if w is nil. One query serves all feeds.
func (r *reader) scrapesIn(ctx context.Context, namespace string, w *apiv1.Workload, p Span) scrapes {
	const lastingSuffix = "lasting"
	s := r.ownFeed(convention{}, namespace).selector(w, nil)
	by := []string{model.PodLabel, targets.JobLabel}
	counted := aggregation("max", append(by, serviceLabel), over("count_over_time", s, targets.Up, p.seconds()))
	atEnd := aggregation("group", by, s.Selector(targets.Up))
	atStart := aggregation("group", by, fmt.Sprintf("%s offset %ds", s.Selector(targets.Up), p.seconds()))
	text := counted + " or " + withSuffix(atEnd+" and "+atStart, lastingSuffix)

	found := scrapes{slow: map[podJob]bool{}}
	counts := map[podJob]float64{}
	var lasting []podJob
	r.withoutLacks(func() {
		for _, series := range r.query(ctx, text, p, 1) {
			target := podJob{series.Metric.Get(model.PodLabel), series.Metric.Get(targets.JobLabel)}
			if series.Metric.Get(suffixLabel) == lastingSuffix {
				lasting = append(lasting, target)
				continue
			}
			found.hasTwinServices = found.hasTwinServices || counts[target] > 0
			counts[target] = max(counts[target], series.Floats[0].F)
			if !slices.Contains(found.jobs, target.job) {
				found.jobs = append(found.jobs, target.job)
			}
		}
	})
	for _, target := range lasting {
		found.slow[target] = counts[target] <= float64(2*p.seconds()/minWindow)
	}
	return found
}
