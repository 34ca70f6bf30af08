package promql

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// listScraped lists a selector's scraped series.
func (l *listing) listScraped(ctx context.Context, m selector.Selector, each func(labels.Labels) error) error {
	if !m.Scraped {
		return nil
	}
	op := eval.Operation{Kind: eval.Names, Scraped: true, Matchers: m.Matchers, Start: l.period.Start, End: l.period.End, Optional: l.scrapedIsOptional(m)}
	switch {
	case l.by.all:
		op.Kind = eval.List
	case l.options.NamesOnly:
		op.Kind = eval.LabelNames
	default: // The grouping has node for instance, which is another label here.
		op.Grouping = append(slices.Clip(l.by.labels), cmp.Or(l.options.Label, model.NameLabel))
	}
	memory := l.newSet()
	defer memory.Release()
	merger := eval.NewMerger(op, l.cfg.MaxSamples)
	merger.Charge(memory.Reserve)
	outcomes, err := l.runSeries(ctx, merger)
	if err != nil {
		return err
	}
	if err := l.reportMissing(&outcomes[0].Coverage, l.set); err != nil {
		return err
	}
	for _, s := range merger.Series() {
		if err := cmp.Or(ctx.Err(), each(s.Labels)); err != nil {
			return err
		}
	}
	return nil
}
