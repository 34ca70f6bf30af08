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

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	kubeseries "github.com/rollcall-metrics/rollcall/pkg/state/series"
)

const (
	// longestPeriod is how far back a listing reaches. Agents aggregate over at most a year.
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
	form kubeseries.Select
	// set accounts for the memory, and collects the warnings.
	set *seriesSet
	// found holds the sorted result of each probe. Many families share a metric.
	found map[string][]aggregate.Key
}

func (s *Session) listing(p Period, by grouping) *listing {
	now, q := time.Now(), s.querier()
	p = Period{max(p.Start, now.Add(-longestPeriod).UnixMilli()), min(p.End, now.UnixMilli())}
	return &listing{querier: q, period: p, by: by, form: kubeseries.Select{LabelsOnly: true}, set: q.newSet(), found: map[string][]aggregate.Key{}}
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
	family  *family
	request aggregate.Request // without its times
	byNode  bool
	key     string // equal for probes with the same result
}

func (l *listing) probesOf(m Selector) (all []probe) {
	for _, s := range m.samples {
		for _, kind := range slices.Sorted(maps.Keys(s.family.kinds)) {
			if s.of&kind == 0 {
				continue
			}
			p := probe{family: s.family, byNode: l.by.keeps("node") || s.family.isPerCore(), request: aggregate.Request{
				Of: kind, Namespace: s.Namespace, Pod: s.Pod, Container: s.Container, Where: s.Where, Metric: s.family.metric,
				Function: "present_over_time", Operator: aggregate.Group,
				By: aggregate.Labels{
					Namespace: l.by.keeps("namespace") && kind != model.Nodes, Pod: l.by.keeps(podLabel(kind)) && kind != model.Nodes,
					Container: l.by.keeps("container") && kind == model.Containers,
				},
			}}
			sum := sha256.Sum256(fmt.Append(nil, aggregate.Values(p.request).Encode(), p.byNode)) // Conditions can be long.
			p.key = string(sum[:])
			all = append(all, p)
		}
	}
	return all
}

func (f *family) isPerCore() bool { return f.derived != nil && f.derived.perCore }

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
	mergers := make([]*aggregate.Merger, len(probes))
	for i, p := range probes {
		// A window excludes its start.
		p.request.Start, p.request.End, p.request.Window = l.period.End, l.period.End, time.Duration(l.period.End-start+1)*time.Millisecond
		mergers[i] = aggregate.NewMerger(&p.request, p.byNode, l.cfg.MaxSamples)
		if err := cmp.Or(ctx.Err(), mergers[i].Charge(l.set.take)); err != nil {
			return err
		}
	}
	covered, err := l.fleet.Aggregate(ctx, mergers, l.session.opts.Timeout)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	for i, p := range probes {
		groups := mergers[i].Groups()
		maps.DeleteFunc(groups, func(_ aggregate.Key, values []float64) bool { return !isValue(values[0]) })
		l.found[p.key] = slices.SortedFunc(maps.Keys(groups), aggregate.Key.Compare)
		if err := l.reportMissing(&covered[i], l.set); err != nil {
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
	keys := l.found[p.key]
	if p.family.name == upName {
		down, err := l.downNodes(ctx, p)
		if err != nil {
			return err
		}
		keys = slices.Concat(keys, down)
	}
	for _, key := range keys {
		entity := query.Series{Kind: p.request.Of, Node: cmp.Or(key.Node, anyValue)}
		if entity.Kind != model.Nodes {
			entity.Namespace, entity.Pod = cmp.Or(key.Namespace, anyValue), cmp.Or(key.Pod, anyValue)
		}
		if entity.Kind == model.Containers {
			entity.Container = cmp.Or(key.Container, anyValue)
		}
		all := []labels.Labels{p.family.labelsOf(&b, &entity)}
		if p.family.isPerCore() {
			all = coreLabels(all[0], ms, cores[key.Node])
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
	return l.eachObject(ctx, m, l.form, within, l.set, func(series labels.Labels, _ []kubeseries.Span) error { return each(series) })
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
	inner.form = kubeseries.Select{LabelsOnly: true, Label: inner.by.only()}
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
