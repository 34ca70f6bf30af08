package promql

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// Shares returns the shares that the fleet adds to the scope of each caller.
func (e *Evaluator) Shares() query.Shares { return e.fleet.Policy().Shares }

// scrapedWithShares is a [Scraped] in which each namespace also has the metrics that are shared.
type scrapedWithShares struct {
	Scraped
	shares query.Shares
}

// Has implements [Scraped].
func (s scrapedWithShares) Has(namespace, metric string) bool {
	supplies := func(share query.Share) bool {
		// A series without a namespace has a trusted target, which counts for every namespace.
		return share.Namespace != "" && share.Matchers.Match(model.NameLabel, metric) && s.Scraped.Has(share.Namespace, metric)
	}
	return s.Scraped.Has(namespace, metric) || slices.ContainsFunc(s.shares, supplies)
}

// addSharedMetrics adds the metrics of the shared series that the caller could read in the last hour. It lists those series, because
// the catalog has no labels, and would reveal metrics that a share excludes. visible reports the namespaces that the caller may see.
func (s *Session) addSharedMetrics(ctx context.Context, metrics map[string]targets.Metric, visible func(namespace string) bool) error {
	now := time.Now()
	lastHour := Period{now.Add(-time.Hour).UnixMilli(), now.UnixMilli()}
	listed := map[string]bool{}
	for _, share := range s.evaluator.Shares() {
		if visible(share.Namespace) || listed[share.Namespace] {
			continue
		}
		listed[share.Namespace] = true
		described := s.evaluator.cfg.Scraped.Metrics(func(namespace string) bool { return namespace == share.Namespace })
		add := func(series labels.Labels) error {
			name := series.Get(model.NameLabel)
			if m, ok := described[name]; ok && metrics[name].Help == "" {
				metrics[name] = m
			}
			return nil
		}
		lenient := s.querier().in(selector.View{Optional: true}).session
		lenient.opts.MinShare = AnyShare
		// The fleet limits the listing to the shares of that namespace.
		shared := []selector.Selector{{Matchers: model.Matchers{model.Equal(model.NamespaceLabel, share.Namespace)}, Scraped: true}}
		if err := lenient.listing(lastHour, groupingBy(model.NameLabel)).list(ctx, shared, add); err != nil {
			return err
		}
	}
	return nil
}
