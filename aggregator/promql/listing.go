package promql

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

const (
	// longestPeriod is how far back a listing reaches. It exceeds any retention.
	longestPeriod = 365 * 24 * time.Hour
	// lastPart is the end of a period that is searched first if any one series suffices. It holds
	// two samples of a rare metric, and saves the nodes from reading a whole day.
	lastPart = 3 * time.Minute
	// anyValue is the value of an entity label whose values a listing does not tell apart.
	anyValue = "*"
)

// errEnough ends a listing early.
var errEnough = errors.New("enough series are listed")

// A grouping selects the labels whose values a listing tells apart.
type grouping struct {
	all    bool
	labels []string // with node for all labels that hold the node name
}

// groupingBy returns the grouping that preserves the values of one label.
func groupingBy(name string) grouping {
	if name == nameLabel { // Every listing preserves it.
		return grouping{}
	}
	return grouping{labels: []string{sourceLabel(name)}}
}

// keeps reports whether the grouping preserves the values of a label.
func (g grouping) keeps(name string) bool {
	return g.all || slices.Contains(g.labels, sourceLabel(name))
}

// keepsEntities reports whether the grouping tells any nodes, pods, containers or volumes apart.
func (g grouping) keepsEntities() bool { return slices.ContainsFunc(entityLabels, g.keeps) }

// only returns the one label that the grouping needs, or "" if it needs several. Any series has the
// metric name.
func (g grouping) only() string {
	switch {
	case g.all || len(g.labels) > 1:
		return ""
	case len(g.labels) == 1:
		return g.labels[0]
	}
	return nameLabel
}

// A listing finds the series that have a sample in a period, without transferring samples. Each
// node evaluates group by (…) (present_over_time(…)), and so returns only names.
type listing struct {
	*querier
	period Period
	by     grouping
	// form is the counterpart of by for the change logs.
	form kubemetrics.Select
	// set accounts for the memory, and collects the warnings.
	set *seriesSet
	// found holds the sorted result of each probe. Many families share a metric.
	found map[string][]eval.Group
}

func (s *Session) listing(p Period, by grouping) *listing {
	now, q := time.Now(), s.querier()
	p = Period{max(p.Start, now.Add(-longestPeriod).UnixMilli()), min(p.End, now.UnixMilli())}
	return &listing{querier: q, period: p, by: by, form: kubemetrics.Select{LabelsOnly: true}, set: q.newSet(), found: map[string][]eval.Group{}}
}

// reading returns the listing for a selector; see [querier.reading].
func (l *listing) reading(m Selector) *listing {
	other := *l
	other.querier = l.querier.reading(m)
	return &other
}

// list calls each with the labels of the matching series, some of them repeatedly. Entity labels
// outside the grouping may have [anyValue]. It returns the first error of each.
func (l *listing) list(ctx context.Context, all []Selector, each func(labels.Labels) error) error {
	if l.period.End < l.period.Start {
		return nil
	}
	for _, m := range all {
		m = l.available(m)
		l := l.reading(m)
		for batch := range slices.Chunk(l.probesOf(m), maxFetches) {
			if err := l.listStored(ctx, batch, m.matchers, each); err != nil {
				return err
			}
		}
		if err := l.listObjects(ctx, m, each); err != nil {
			return err
		}
		if err := l.listCollected(ctx, m, each); err != nil {
			return err
		}
		for _, r := range m.rules {
			if err := l.listComputed(ctx, r, m.matchers, each); err != nil {
				return err
			}
		}
		for _, r := range m.recorded {
			if err := l.listRecorded(ctx, r, m.matchers, each); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// A probe is the request for the entities of one kind that have series of a family.
type probe struct {
	selection
	op     eval.Operation // without its times
	byNode bool
	key    string // equal for probes with the same result
}

func (l *listing) probesOf(m Selector) (all []probe) {
	for _, s := range m.samples {
		for _, kind := range s.family.Kinds {
			if s.Of&kind == 0 {
				continue
			}
			p := probe{selection: s, byNode: l.by.keeps(model.NodeLabel) || s.family.isPerCore()}
			p.Of = kind
			p.op = eval.Operation{
				Kind: eval.Aggregate, Summary: true, Matchers: p.Matchers(s.family.Metric),
				Function: "present_over_time", Operator: aggregate.Group,
			}
			if p.byNode {
				p.op.Grouping = []string{model.NodeLabel}
			}
			for _, name := range []string{model.NamespaceLabel, summary.PodLabel(kind), model.ContainerLabel} {
				if l.by.keeps(name) {
					p.op.Grouping = append(p.op.Grouping, name)
				}
			}
			sum := sha256.Sum256(fmt.Append(nil, p.op.Matchers, p.op.Grouping)) // Conditions can be long.
			p.key = string(sum[:])
			all = append(all, p)
		}
	}
	return all
}

// listStored lists the series of some probes.
func (l *listing) listStored(ctx context.Context, probes []probe, ms []*labels.Matcher, each func(labels.Labels) error) error {
	var open []probe
	for _, p := range probes {
		if _, known := l.found[p.key]; !known {
			l.found[p.key], open = nil, append(open, p)
		}
	}
	if recent := l.period.End - lastPart.Milliseconds(); !l.by.keepsEntities() && recent > l.period.Start {
		if err := l.send(ctx, open, recent); err != nil {
			return err
		}
		open = slices.DeleteFunc(open, func(p probe) bool { return !p.byNode && len(l.found[p.key]) > 0 })
	}
	if err := l.send(ctx, open, l.period.Start); err != nil {
		return err
	}
	for _, p := range probes {
		if err := l.yield(ctx, p, ms, each); err != nil {
			return err
		}
	}
	return nil
}

// send runs probes from start to the end of the period, with one request to each node.
func (l *listing) send(ctx context.Context, probes []probe, start int64) error {
	if len(probes) == 0 {
		return nil
	}
	mergers := make([]*eval.Merger, len(probes))
	for i, p := range probes {
		p.op.Start, p.op.End = l.period.End, l.period.End
		p.op.Window = time.Duration(l.period.End-start+1) * time.Millisecond // A window excludes its start.
		mergers[i] = eval.NewMerger(p.op, l.cfg.MaxSamples)
		mergers[i].Charge(l.set.take)
	}
	outcomes, err := l.runSeries(ctx, mergers...)
	if err != nil {
		return err
	}
	for i, p := range probes {
		l.found[p.key] = mergers[i].Groups()
		if err := l.reportMissing(&outcomes[i].Coverage, l.set); err != nil {
			return err
		}
	}
	return nil
}

// yield calls each with the series of the entities that a probe has found.
func (l *listing) yield(ctx context.Context, p probe, ms []*labels.Matcher, each func(labels.Labels) error) error {
	var b labels.ScratchBuilder
	var cores map[string]int
	if p.family.isPerCore() {
		cores = l.cores(ctx)
	}
	groups := l.found[p.key]
	if p.family.Name == upName {
		down, err := l.downNodes(ctx, p)
		if err != nil {
			return err
		}
		groups = slices.Concat(groups, down)
	}
	for _, g := range groups {
		entity := summary.Entity(p.Of, g.Labels)
		for _, name := range []*string{&entity.Node, &entity.Namespace, &entity.Pod, &entity.Container} {
			*name = cmp.Or(*name, anyValue) // The series gets only the labels of its kind.
		}
		all := []labels.Labels{p.family.Labels(&b, &entity)}
		if p.family.isPerCore() {
			all = coreLabels(all[0], ms, cores[entity.Node])
		}
		for _, series := range all {
			if err := cmp.Or(ctx.Err(), each(series)); err != nil {
				return err
			}
		}
	}
	return nil
}

// listObjects lists a selector's series about hardware and Kubernetes objects.
func (l *listing) listObjects(ctx context.Context, m Selector, each func(labels.Labels) error) error {
	within := period.Period{From: l.period.Start / 1000, To: l.period.End/1000 + 1}
	return l.eachObject(ctx, m, l.form, within, l.set, func(series labels.Labels, _ []kubemetrics.Span) error { return each(series) })
}

// listComputed lists the series of a rule. Rules only aggregate and join, so an entity has such a
// series if it has one for every selector of the definition.
func (l *listing) listComputed(ctx context.Context, r *rule, ms []*labels.Matcher, each func(labels.Labels) error) error {
	var inputs []Selector
	eachSelector(l.definition(r, ms), func(v *parser.VectorSelector) { inputs = append(inputs, l.newSelector(ctx, v.LabelMatchers)) })
	inner := *l
	inner.by = grouping{}
	for _, name := range r.entity {
		if l.by.keeps(name) {
			inner.by.labels = append(inner.by.labels, sourceLabel(name))
		}
	}
	inner.by.labels = slices.Compact(slices.Sorted(slices.Values(inner.by.labels)))
	inner.form = kubemetrics.Select{LabelsOnly: true, Label: inner.by.only()}
	matched, memory := map[labels.Labels]int{}, l.newSet() // the number of selectors, by entity
	defer memory.release()
	b := labels.NewBuilder(labels.EmptyLabels())
	for i, input := range inputs {
		err := inner.list(ctx, []Selector{input}, func(s labels.Labels) error {
			for _, name := range r.entity {
				if name = sourceLabel(name); inner.by.keeps(name) {
					b.Set(name, s.Get(name))
				} else {
					b.Set(name, anyValue)
				}
			}
			key := b.Labels()
			if matched[key] != i {
				return nil
			}
			if matched[key]++; i == 0 {
				return memory.take(entryBytes + int64(s.ByteSize()))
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
		if err := each(r.labelsOf(key)); err != nil {
			return err
		}
	}
	return nil
}
