package eval

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A node holds at most maxHeldValues values (8 MiB) in at most maxHeldGroups groups. It then sends
// them as parts of their groups, and starts over.
const maxHeldValues, maxHeldGroups = 1 << 20, 4096

// Partial groups cannot be ranked or filtered. To keep its groups whole, an aggregation with Top or Having instead
// reads the series again for the groups that did not fit, in at most maxPasses passes. Where the
// aggregator evaluates for a node, each pass fetches the summary's chunks again.
const maxPasses = 8

// Aggregate runs a valid aggregate, and calls yield with the node's parts of the groups. A part is valid
// until yield returns. ended is [Request.Ended].
func (n *Node) Aggregate(ctx context.Context, o *Operation, ended int64, yield func(*Group) error) error {
	if n.usesRollups(o, ended) {
		all, err := n.readRollups(ctx, o, ended)
		if err == nil {
			return newAggregation(o, yield).runOn(all)
		}
		if !errors.Is(err, errTooManyRollups) {
			return err
		}
	}
	selected := *o
	var pods memberships
	if o.Join != nil {
		var err error
		pods, err = o.Join.memberships(&n.Log)
		if err != nil || len(pods) == 0 {
			return err
		}
		selected.Matchers = o.Matchers.With(pods.matcher())
	}
	return inSlices(&selected, yield, func(slice *Operation, yield func(*Group) error) error {
		a := newAggregation(slice, yield)
		a.pods = pods
		return a.run(ctx, n, ended)
	})
}

// run reads the series of a node, and yields all groups.
func (a *aggregation) run(ctx context.Context, n *Node, ended int64) error {
	for a.pass = 1; ; a.pass++ {
		a.postponed = false
		if err := n.read(ctx, a.Operation, ended, a.addSeries); err != nil {
			return err
		}
		if !a.postponed {
			return a.flush()
		}
		for key := range a.byKey {
			a.finished[key] = true
		}
		if err := a.flush(); err != nil {
			return err
		}
	}
}

// runOn yields the groups of some series that have the values of the function. They must fit into one pass.
func (a *aggregation) runOn(all []*Group) error {
	a.maxGroups = len(all)
	for _, series := range all {
		copy(a.series.Values, series.Values)
		a.compare()
		if err := a.addValues(series.Labels, a.series); err != nil {
			return err
		}
	}
	return a.flush()
}

// An aggregation is one run of an aggregate on one node.
type aggregation struct {
	*Operation
	pods  memberships // nil without a join
	yield func(*Group) error

	partsBy   grouping
	groups    []*Group
	byKey     map[string]*Group
	maxGroups int
	// complete is set while the groups are not just parts, so that Having and Top apply to them.
	complete bool
	top      *ranking

	pass int // numbered from 1
	// postponed is set if a group must wait for the next pass. finished has the keys of the groups that
	// earlier passes completed.
	postponed bool
	finished  map[string]bool

	// Buffers for one series.
	series, member *Group
	plain          []float64
	points         []aggregate.Point
	builder        labels.ScratchBuilder
	key            []byte
}

func newAggregation(o *Operation, yield func(*Group) error) *aggregation {
	a := &aggregation{
		Operation: o, yield: yield, partsBy: o.grouping(), byKey: map[string]*Group{},
		complete: o.keepsGroupsWhole(), top: newRanking(o), series: newGroup(o), finished: map[string]bool{},
	}
	if !o.Scope.AllNamespaces { // The aggregator checks the namespace of each record.
		a.partsBy = a.partsBy.keeping(model.NamespaceLabel)
	}
	a.maxGroups = min(maxHeldGroups, maxHeldValues/(len(a.series.Values)+len(a.series.Counts)))
	if o.Join != nil {
		a.member = newGroup(o)
	}
	if o.Window > 0 && o.Lookback > 0 {
		a.plain = make([]float64, o.Steps())
	}
	return a
}

// keepsGroupsWhole reports whether no group is divided by namespace for the check of the scope.
func (o *Operation) keepsGroupsWhole() bool {
	hasSeveralNamespaces := !o.Scope.AllNamespaces && len(o.Scope.listed()) > 1
	return !hasSeveralNamespaces || o.grouping().keeps(model.NamespaceLabel)
}

func (a *aggregation) addSeries(s *labelled.Series) error {
	a.evaluate(s)
	if a.Join == nil {
		return a.addValues(s.Labels, a.series)
	}
	for _, m := range a.pods[podOf(s.Labels.Get)] {
		m.copyValues(a.member.Values, a.series.Values, a.Operation)
		if err := a.addValues(m.label(s.Labels), a.member); err != nil {
			return err
		}
	}
	return nil
}

// evaluate sets the values of a.series to those of a series at each step.
func (a *aggregation) evaluate(s *labelled.Series) {
	values := a.series.Values
	step := a.Step.Milliseconds()
	length := cmp.Or(a.Window, a.Lookback).Milliseconds()
	a.Function.StepsOr(Absent(), values, pointsFor(&a.points, a.Operation, s), a.Start, step, length, a.argument())
	if a.plain != nil {
		aggregate.Function("").StepsOr(Absent(), a.plain, held(&a.points, a.Operation, s), a.Start, step, a.Lookback.Milliseconds(), 0)
		for i, v := range a.plain {
			if IsAbsent(v) {
				values[i] = v
			}
		}
	}
	a.compare()
}

// compare applies the operation's comparison to a.series.
func (a *aggregation) compare() {
	if a.Compare.Op == "" {
		return
	}
	for i, v := range a.series.Values {
		if !IsAbsent(v) {
			a.series.Values[i] = a.Compare.Apply(v, Absent())
		}
	}
}

// addValues adds the values of one series to its group. It modifies part.
func (a *aggregation) addValues(series labels.Labels, part *Group) error {
	if !HasValue(part.Values) {
		return nil
	}
	if a.Operator == "" && a.top == nil {
		part.Labels = series
		return a.yield(part)
	}
	part.prepare(a.Operator)
	a.key = a.partsBy.key(a.key, series)
	if g := a.byKey[string(a.key)]; g != nil {
		g.add(a.Operator, part)
		return nil
	}
	if a.finished[string(a.key)] {
		return nil
	}
	if len(a.groups) == a.maxGroups {
		if a.canPostpone() {
			a.postponed = true
			return nil
		}
		a.complete = a.Operator == ""
		if err := a.flush(); err != nil {
			return err
		}
	}
	g := part.clone(a.partsBy.labels(&a.builder, series))
	a.byKey[string(a.key)] = g
	a.groups = append(a.groups, g)
	return nil
}

// canPostpone reports whether a group that does not fit should wait for another pass.
func (a *aggregation) canPostpone() bool {
	omitsGroups := a.top != nil || a.Having.Op != ""
	return omitsGroups && a.complete && a.Operator != "" && a.pass < maxPasses
}

// flush yields and drops the groups.
func (a *aggregation) flush() error {
	groups := a.groups
	a.groups = nil
	clear(a.byKey)
	if a.complete {
		groups = slices.DeleteFunc(groups, func(g *Group) bool { return !g.passes(a.Having) })
		for _, g := range groups {
			a.top.add(g)
		}
		groups = slices.DeleteFunc(groups, func(g *Group) bool { return !a.top.accepts(g) })
		for _, g := range groups {
			a.top.trim(g)
		}
	}
	for _, g := range groups {
		if err := a.yield(g); err != nil {
			return err
		}
	}
	return nil
}
