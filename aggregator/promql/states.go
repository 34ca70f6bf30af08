package promql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// stateFamilies returns the families of the change logs that can have matching series. The result is
// incomplete if ctx has ended.
func stateFamilies(ctx context.Context, ms []*labels.Matcher) (found []*kubemetrics.Family) {
	for _, f := range kubemetrics.Families() {
		if ctx.Err() == nil && canMatch(ms, f.Name, f.Job, f.Labels) {
			found = append(found, f)
		}
	}
	return found
}

// canMatch reports whether a family with these labels can have matching series.
func canMatch(ms []*labels.Matcher, name, job string, names []string) bool {
	return matches(ms, nameLabel, name) && matches(ms, "job", job) && !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		has := m.Name == nameLabel || m.Name == "job" || slices.Contains(names, m.Name) ||
			strings.HasPrefix(m.Name, "label_") && slices.Contains(names, kubemetrics.ObjectLabels)
		return !has && !m.Matches("")
	})
}

// available returns the selector without the metrics of kinds that are not watched, if it also matches
// other metrics. A selector of such metrics alone is unchanged, so that its result has a warning.
func (e *Evaluator) available(m Selector) Selector {
	if rest := e.watched(m); rest.families() > 0 {
		return rest
	}
	return m
}

// watched returns the selector without the metrics of kinds that are not watched.
func (e *Evaluator) watched(m Selector) Selector {
	rest := m
	rest.states = slices.DeleteFunc(slices.Clone(m.states), func(f *kubemetrics.Family) bool {
		return e.fleet.Unrecorded(f.Kind) != nil && inferred[f.Name] == nil && (!f.FromPods || e.fleet.Unrecorded(state.KindPod) != nil)
	})
	if len(m.rules) > 0 && e.fleet.Unrecorded(state.KindPod) != nil {
		rest.rules = slices.DeleteFunc(slices.Clone(m.rules), (*rule).needsPods)
	}
	return rest
}

// selectionOf returns the selection of some families. It lacks the matchers on the metric name.
func selectionOf(ms model.Matchers, families ...*kubemetrics.Family) kubemetrics.Selection {
	s := kubemetrics.Selection{Now: time.Now().Unix()}
	for _, f := range families {
		s.Families = append(s.Families, f.Name)
	}
	s.Matchers = ms.Without(nameLabel)
	return s
}

// readStates runs a query on the change logs, and calls add with each record. Objects outside the
// caller's scope have no records.
func (q *querier) readStates(ctx context.Context, query states.Query, add func(node string, record []byte) error) (coverage.Coverage, error) {
	if err := ctx.Err(); err != nil || query.Empty() {
		return coverage.Coverage{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var tooMuch error // The fleet would blame the node whose record exceeds the limit.
	covered, err := q.fleet.States(ctx, query, q.session.opts.Timeout, func(node string, record []byte) error {
		err := add(node, record)
		if _, ok := errors.AsType[*aggregate.TooMuchError](err); ok {
			tooMuch = err
			stop()
		}
		return err
	})
	if isHidden(err) {
		return coverage.Coverage{}, nil
	}
	return covered, cmp.Or(tooMuch, err, ctx.Err())
}

// A spanFunc receives a piecewise constant series. The spans are valid until it returns.
type spanFunc func(labels.Labels, []kubemetrics.Span) error

// fetchObjects adds a selector's series about Kubernetes objects to the set.
func (q *querier) fetchObjects(ctx context.Context, m Selector, hints *storage.SelectHints, set *seriesSet) error {
	at := q.samplingOf(hints)
	return q.eachObject(ctx, m, kubemetrics.Select{}, at.period, set, func(l labels.Labels, spans []kubemetrics.Span) error {
		return at.add(set, l, spans)
	})
}

// eachObject calls each with the selector's series about hardware and Kubernetes objects in a period,
// and with those of the journal. form has the options for the change logs. The set gets the warnings.
func (q *querier) eachObject(ctx context.Context, m Selector, form kubemetrics.Select, p period.Period, set *seriesSet, each spanFunc) error {
	if err := q.eachHardware(ctx, m.hardware, m.matchers, p, set, each); err != nil {
		return err
	}
	if err := q.eachSupplied(ctx, m, p, set, each); err != nil {
		return err
	}
	byKind := map[state.Kind][]*kubemetrics.Family{}
	for _, f := range m.states {
		if infer := inferred[f.Name]; infer == nil || q.fleet.Unrecorded(f.Kind) == nil {
			byKind[f.Kind] = append(byKind[f.Kind], f)
		} else if err := q.eachInferred(ctx, f, m.matchers, p, set, each); err != nil {
			return err
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		if err := q.eachState(ctx, q.selectOf(form, byKind[kind], m.matchers, p), p, set, each); err != nil {
			return err
		}
	}
	return nil
}

// selectOf returns the operation that reads families of one kind. Pods record the owners of their
// ReplicaSets and Jobs, and their logs are on disk. They therefore complete the history of those
// families, and stand in for a kind that is not watched.
func (q *querier) selectOf(form kubemetrics.Select, families []*kubemetrics.Family, ms []*labels.Matcher, p period.Period) *kubemetrics.Select {
	form.Selection = selectionOf(ms)
	for _, f := range families {
		unrecorded := q.fleet.Unrecorded(f.Kind) != nil
		fromPods := f.FromPods && (unrecorded || p.From < form.Now-1) && q.fleet.Unrecorded(state.KindPod) == nil
		if fromPods {
			form.FromPods = append(form.FromPods, f.Name)
		}
		if !fromPods || !unrecorded {
			form.Families = append(form.Families, f.Name)
		}
	}
	return &form
}

// eachState calls each with the series that an operation selects in the change logs.
func (q *querier) eachState(ctx context.Context, op *kubemetrics.Select, p period.Period, set *seriesSet, each spanFunc) error {
	memory := q.newSet()
	defer memory.release()
	collector := kubemetrics.NewCollector(p, memory.take)
	filter := q.ownersInView(op.Filter(p), op.Families)
	covered, err := q.readStates(ctx, states.Query{Filter: filter, Select: op}, func(_ string, record []byte) error {
		return collector.Add(record)
	})
	if err != nil {
		return err
	}
	var b labels.ScratchBuilder
	found := collector.Series()
	slices.SortFunc(found, func(a, b kubemetrics.Series) int { return compareLabels(a.Labels, b.Labels) }) // Nodes respond in any order.
	for _, s := range found {
		if err := cmp.Or(ctx.Err(), each(labelsOfState(&b, s.Labels), s.Spans)); err != nil {
			return err
		}
	}
	return q.reportMissing(&covered, set)
}

// ownersInView limits the filter for the owners of pods to the logs of the view's nodes. It returns the filter
// for other families unchanged; see [Evaluator.newSelector].
func (q *querier) ownersInView(f state.Filter, families []string) state.Filter {
	if q.view.nodes != nil && slices.Equal(families, []string{eval.OwnersFamily}) {
		f.Where = f.Where.With(q.view.nodes)
	}
	return f
}

func labelsOfState(b *labels.ScratchBuilder, pairs state.Labels) labels.Labels {
	b.Reset()
	for _, pair := range pairs {
		b.Add(pair[0], pair[1])
	}
	return b.Labels()
}

func compareLabels(a, b state.Labels) int {
	return slices.CompareFunc(a, b, func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
}
