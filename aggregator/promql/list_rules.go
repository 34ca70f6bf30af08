package promql

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// listComputed lists the series of a rule. Rules only aggregate and join, so an entity has such a
// series if it has one for every selector of the definition.
func (l *listing) listComputed(ctx context.Context, r *catalog.Rule, ms model.Matchers, each func(labels.Labels) error) error {
	var inputs []selector.Selector
	expr := l.resolver.Definition(r, ms)
	syntax.EachSelector(expr, func(v *parser.VectorSelector) { inputs = append(inputs, l.resolver.Resolve(ctx, v.LabelMatchers)) })
	inner := *l
	inner.by = grouping{}
	for _, name := range r.Entity {
		if l.by.keeps(name) {
			inner.by.labels = append(inner.by.labels, catalog.SourceLabel(name))
		}
	}
	inner.by.labels = slices.Compact(slices.Sorted(slices.Values(inner.by.labels)))
	inner.options = kubemetrics.Select{LabelsOnly: true, Label: inner.by.only()}
	matched := map[labels.Labels]int{} // the number of selectors, by entity
	memory := l.newSet()
	defer memory.Release()
	b := labels.NewBuilder(labels.EmptyLabels())
	for i, input := range inputs {
		err := inner.list(ctx, []selector.Selector{input}, func(s labels.Labels) error {
			for _, name := range r.Entity {
				name = catalog.SourceLabel(name)
				if inner.by.keeps(name) {
					b.Set(name, s.Get(name))
				} else {
					b.Set(name, anyValue)
				}
			}
			key := b.Labels()
			if matched[key] != i {
				return nil
			}
			matched[key]++
			if i == 0 {
				return memory.Reserve(seriesset.EntryBytes + int64(s.ByteSize()))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(matched), labels.Compare) {
		if matched[key] < len(inputs) {
			continue
		}
		if err := each(r.LabelsOf(key)); err != nil {
			return err
		}
	}
	return nil
}

// listedSteps limits the steps at which a listing evaluates a recording rule.
const listedSteps = 240

var errSampledListing = fmt.Errorf("%w: the series of recording rules were searched at up to %d times of the period, so short ones may be missing", annotations.PromQLWarning, listedSteps)

// listRecorded lists the series of users' rules of one name. They can only be found by evaluating them.
func (l *listing) listRecorded(ctx context.Context, rules []*recording.Entry, m selector.Selector, each func(labels.Labels) error) error {
	history := l.history()
	read := recordedRead{querier: l.querier, matchers: m.Matchers, set: l.newSet(), besideOthers: m.Count() > len(rules)}
	defer read.set.Release()
	read.timing = func(r *recording.Entry) timing {
		at := r.Between(r.Last(l.period.Start-r.Offset.Milliseconds()), l.period.End, history)
		if at.Count() > listedSteps {
			at.Every *= int64(at.Count()/listedSteps + 1)
			at.Start += (at.End - at.Start) % at.Every
			if !r.IsConstant() {
				l.set.Annotations.Add(errSampledListing)
			}
		}
		return allSamples(at)
	}
	found, err := read.run(ctx, rules)
	if err != nil {
		return err
	}
	for _, series := range slices.SortedFunc(maps.Keys(found), labels.Compare) {
		if err := each(series); err != nil {
			return err
		}
	}
	return nil
}
