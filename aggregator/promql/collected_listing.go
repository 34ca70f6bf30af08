package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// listCollected lists a selector's collected series, and their imitations where a source was off.
func (l *listing) listCollected(ctx context.Context, m Selector, each func(labels.Labels) error) error {
	if len(m.collected) == 0 {
		return nil
	}
	memory := l.newSet()
	defer memory.release()
	// The first operation lists the series. Each other one finds out whether any series has a label.
	mergers, tested := []*eval.Merger{l.merger(withNames(m.matchers, m.collected...), memory)}, []string{""}
	if l.form.NamesOnly {
		metrics := map[string][]string{} // by label
		for _, metric := range m.collected {
			for _, name := range ownLabels(metric) {
				metrics[name] = append(metrics[name], metric)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(metrics)) {
			ms := append(withNames(m.matchers, metrics[name]...), labels.MustNewMatcher(labels.MatchNotEqual, name, ""))
			mergers, tested = append(mergers, l.merger(ms, memory)), append(tested, name)
		}
	}
	outcomes, err := l.runSeries(ctx, mergers...)
	if err == nil {
		err = l.reportMissing(&outcomes[0].Coverage, l.set)
	}
	if err != nil {
		return err
	}
	for _, s := range mergers[0].Series() {
		if err := cmp.Or(ctx.Err(), each(s.Labels)); err != nil {
			return err
		}
	}
	for i, merger := range mergers {
		for _, g := range merger.Groups() {
			if err := cmp.Or(ctx.Err(), each(completed(g.Labels, tested[i]))); err != nil {
				return err
			}
		}
	}
	op := mergers[0].Operation()
	for _, source := range labelled.Sources() {
		names := slices.DeleteFunc(slices.Clone(m.imitated), func(name string) bool { return labelled.FamilyOf(name).Source != source })
		if len(names) == 0 {
			continue
		}
		if err := l.listImitations(ctx, withNames(m.matchers, names...), offNodesOf(&op, &outcomes[0], source), each); err != nil {
			return err
		}
	}
	return nil
}

// merger returns the merger of an operation that lists collected series. Unless the listing needs all
// labels, nodes return a group for each metric name and each value of the grouping.
func (l *listing) merger(ms []*labels.Matcher, memory *seriesSet) *eval.Merger {
	op := eval.Operation{Kind: eval.List, Matchers: ms, Start: l.period.Start, End: l.period.End, Optional: l.view.optional}
	if !l.by.all {
		op.Kind, op.Function, op.Operator, op.Grouping = eval.Aggregate, "present_over_time", aggregate.Group, append([]string{nameLabel}, l.by.labels...)
		op.Start, op.Window = op.End, time.Duration(op.End-op.Start+1)*time.Millisecond // A window excludes its start.
	}
	merger := eval.NewMerger(op, l.cfg.MaxSamples)
	merger.Charge(memory.take)
	return merger
}

// completed returns the labels of a group with those of its node and its target, and with the label
// tested unless that is empty.
func completed(group labels.Labels, tested string) labels.Labels {
	b := labels.NewBuilder(group)
	if f := labelled.FamilyOf(group.Get(nameLabel)); f != nil {
		for name, value := range targetLabels[f.Source] {
			b.Set(name, value)
		}
		for _, name := range summary.NodeLabels(targetLabels[f.Source]["job"]) {
			b.Set(name, cmp.Or(group.Get("node"), anyValue))
		}
	}
	if tested != "" {
		b.Set(tested, anyValue)
	}
	return b.Labels()
}

// listImitations lists the imitations of one source's metrics, on the nodes on which it was off.
func (l *listing) listImitations(ctx context.Context, ms []*labels.Matcher, off offNodes, each func(labels.Labels) error) error {
	nodes := off.nodes()
	if len(nodes) == 0 {
		return nil
	}
	inner := *l
	inner.querier, inner.found = l.imitationsOn(nodes, off.expected), map[string][]eval.Group{}
	if len(off.always) == 0 {
		p := period.Of(slices.Concat(slices.Collect(maps.Values(off.sometimes))...)...).Bounds()
		inner.period = Period{max(l.period.Start, p.From), min(l.period.End, p.To-1)}
	}
	return inner.list(ctx, []Selector{inner.newSelector(ctx, ms)}, each)
}
