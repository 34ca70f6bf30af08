package promql

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// lastPart is the end of a period that is searched first if any one series suffices. It holds
// two samples of a rare metric, and saves the nodes from reading a whole day.
const lastPart = 3 * time.Minute

// A probe is the request for the entities of one kind that have series of a family.
type probe struct {
	catalog.Selection
	op     eval.Operation // without its times
	byNode bool
	key    string // equal for probes with the same result
}

func (l *listing) probesOf(m selector.Selector) (all []probe) {
	for _, s := range m.Samples {
		for _, kind := range s.Family.Kinds {
			if s.Of&kind == 0 {
				continue
			}
			p := probe{Selection: s, byNode: l.by.keeps(model.NodeLabel) || s.Family.IsPerCore()}
			p.Of = kind
			p.op = eval.Operation{
				Kind: eval.Aggregate, Summary: true, Matchers: p.Matchers(s.Family.Metric),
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
func (l *listing) listStored(ctx context.Context, probes []probe, ms model.Matchers, each func(labels.Labels) error) error {
	var open []probe
	for _, p := range probes {
		if _, known := l.found[p.key]; !known {
			l.found[p.key] = nil
			open = append(open, p)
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
	var mu sync.Mutex // The mergers run concurrently.
	reserve := func(bytes int64) error {
		mu.Lock()
		defer mu.Unlock()
		return l.set.Reserve(bytes)
	}
	mergers := make([]*eval.Merger, len(probes))
	for i, p := range probes {
		p.op.Start, p.op.End = l.period.End, l.period.End
		p.op.Window = time.Duration(l.period.End-start+1) * time.Millisecond // A window excludes its start.
		mergers[i] = eval.NewMerger(p.op, l.cfg.MaxSamples)
		mergers[i].Charge(reserve)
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
func (l *listing) yield(ctx context.Context, p probe, ms model.Matchers, each func(labels.Labels) error) error {
	var b labels.ScratchBuilder
	var cores map[string]catalog.Cores
	if p.Family.IsPerCore() {
		cores = l.cores(ctx)
	}
	groups := l.found[p.key]
	if p.Family.Name == catalog.UpName {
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
		all := []labels.Labels{p.Family.Labels(&b, &entity)}
		if p.Family.IsPerCore() {
			all = catalog.CoreLabels(all[0], ms, cores[entity.Node].Max(l.period.Start, l.period.End))
		}
		for _, series := range all {
			if err := cmp.Or(ctx.Err(), each(series)); err != nil {
				return err
			}
		}
	}
	return nil
}

// downNodes returns groups for the nodes that a probe of up does not find, because they have only
// zeros: those that are down now and were so before the period ended, and those that have been deleted.
func (l *listing) downNodes(ctx context.Context, p probe) ([]eval.Group, error) {
	if !p.byNode && len(l.found[p.key]) > 0 {
		return nil, nil
	}
	req := query.Request{Query: model.Query{Where: p.Where}, Timeout: l.session.opts.Timeout}
	scratch := l.newSet()
	defer scratch.Release()
	_, covered, err := l.measurements(ctx, scratch, func(use func(*query.Reader) error) error { return l.selectNewest(ctx, req, model.Measured, use) })
	var groups []eval.Group
	for _, m := range covered.Missing {
		if m.DownSince != 0 && m.DownSince*1000 <= l.period.End && req.Where.Match(model.NodeLabel, m.Node) {
			groups = append(groups, eval.Group{Labels: labels.FromStrings(model.NodeLabel, m.Node)})
		}
	}
	during := period.Period{From: l.period.Start / 1000, To: l.period.End/1000 + 1}
	for name, lifetime := range l.deletedNodes(ctx, req.Where) {
		if len(lifetime.deleted().Within(during)) > 0 {
			groups = append(groups, eval.Group{Labels: labels.FromStrings(model.NodeLabel, name)})
		}
	}
	return groups, err
}
