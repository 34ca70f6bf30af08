package promql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// Metadata is like [catalog.Metadata], but includes the metrics of the journal, and the recording
// rules that the caller may see.
func (s *Session) Metadata() map[string]catalog.Description {
	all := catalog.Metadata()
	if s.evaluator.cfg.Journal != nil {
		all = catalog.MetadataWithJournal()
	}
	for _, name := range s.evaluator.resolver.Recordings.Names() {
		all[name] = catalog.Description{Type: "unknown", Help: "Computed from a recording rule."}
	}
	return all
}

// MetadataWithScraped is like [Session.Metadata], but includes the metrics of the targets that the caller may see,
// and the metrics that are shared with it.
func (s *Session) MetadataWithScraped(ctx context.Context) (map[string]catalog.Description, error) {
	all := s.Metadata()
	scraped := s.evaluator.cfg.Scraped
	if scraped == nil {
		return all, nil
	}
	visible, err := s.Scope(ctx).Alerts(ctx)
	if err != nil {
		return nil, err
	}
	metrics := scraped.Metrics(visible)
	if err := s.addSharedMetrics(ctx, metrics, visible); err != nil {
		return nil, err
	}
	for _, m := range targets.ScrapeMetrics() {
		metrics[m.Name] = m
	}
	for name, m := range metrics {
		if _, own := all[name]; !own {
			all[name] = catalog.Description{Type: cmp.Or(m.Type, "unknown"), Help: m.Help, Family: m.Family}
		}
	}
	return all, nil
}

// KnownLabels is like [catalog.KnownLabels], but includes the labels that scraped series had in the last hour.
func (s *Session) KnownLabels(ctx context.Context) ([]string, annotations.Annotations, error) {
	if s.evaluator.cfg.Scraped == nil {
		return catalog.KnownLabels(), nil, nil
	}
	now := time.Now()
	lastHour := Period{now.Add(-time.Hour).UnixMilli(), now.UnixMilli()}
	optional := s.querier().in(selector.View{Optional: true}).session
	names, warnings, err := optional.LabelNames(ctx, []selector.Selector{{Scraped: true}}, lastHour)
	names = append(names, catalog.KnownLabels()...)
	slices.Sort(names)
	return slices.Compact(names), warnings, err
}

// Scope returns what the caller in ctx may see.
func (s *Session) Scope(ctx context.Context) query.Scope {
	return s.evaluator.fleet.Policy().Scope(ctx)
}
