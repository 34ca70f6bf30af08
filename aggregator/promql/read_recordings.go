package promql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Recordings returns the current rules of [Config.Recordings].
func (e *Evaluator) Recordings() *recording.Set {
	if e.cfg.Recordings == nil {
		return nil
	}
	return e.cfg.Recordings()
}

// visibleRecordings returns those of some rules that the caller may see. It checks the caller's rights
// only once a selector matches a rule of a namespace.
func (e *Evaluator) visibleRecordings(ctx context.Context, rules *recording.Set) (_ *recording.Set, failure func() error) {
	var mu sync.Mutex
	var failed error
	rights := sync.OnceValues(func() (func(string) bool, error) { return e.fleet.Policy().Scope(ctx).Alerts(ctx) })
	visible := func(namespace string) bool {
		allowed, err := rights()
		mu.Lock()
		defer mu.Unlock()
		failed = err
		return err == nil && allowed(namespace)
	}
	return rules.Only(visible), func() error {
		mu.Lock()
		defer mu.Unlock()
		return failed
	}
}

// recordedSeries holds the values of series, sorted by time.
type recordedSeries map[labels.Labels][]promql.FPoint

// add adds the values of a series at the times at which it has none. It reports whether it added all of them.
func (all recordedSeries) add(l labels.Labels, values []promql.FPoint) bool {
	joined := slices.Concat(all[l], values)
	slices.SortStableFunc(joined, func(a, b promql.FPoint) int { return cmp.Compare(a.T, b.T) })
	all[l] = slices.CompactFunc(joined, func(a, b promql.FPoint) bool { return a.T == b.T })
	return len(all[l]) == len(joined)
}

// fetchRecorded evaluates users' rules of one name, and adds their matching series to the set. If
// several have a value of the same series, the first one wins.
func (q *querier) fetchRecorded(ctx context.Context, rules []*recording.Entry, ms model.Matchers, hints *storage.SelectHints, set *seriesset.Set) error {
	at := q.stepsOf(hints)
	all := recordedSeries{}
	memory := q.newSet()
	defer memory.Release()
	for _, r := range rules {
		found, err := q.evaluateRecording(ctx, r, ms, at, 0, set, memory)
		if err != nil {
			return err
		}
		for l, values := range found {
			all.add(l, values)
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(all), labels.Compare) {
		if err := set.AddComputed(l, all[l], at); err != nil {
			return err
		}
	}
	return nil
}

// evaluateRecording returns the matching series of a user's rule. If maxSteps is not 0, it evaluates the rule
// at about that many of the steps. set gets the warnings, and memory accounts for the result.
func (q *querier) evaluateRecording(ctx context.Context, r *recording.Entry, ms model.Matchers, at seriesset.Steps, maxSteps int64, set, memory *seriesset.Set) (_ recordedSeries, err error) {
	if r.Namespace != "" {
		ctx, err = q.fleet.Policy().Scope(ctx).Confine(ctx, r.Namespace)
		if isHidden(err) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}
	expr, err := r.Expansion(ms)
	if err != nil {
		return nil, err
	}
	q = q.using(q.resolver.UsingRulesOf(r.Namespace))
	if input := q.resolver.StoredInput(expr); input != nil && at.Every > 0 {
		start, err := q.firstInput(ctx, input, at, cmp.Or(maxSteps, aggregate.MaxSteps), set)
		if err != nil {
			return nil, err
		}
		at.Start += (start - at.Start) / at.Every * at.Every
	}
	if span := at.End - at.Start; maxSteps > 0 && span/at.Every > maxSteps {
		at = seriesset.Steps{Start: at.End - span/maxSteps*maxSteps, End: at.End, Every: span / maxSteps}
		set.Annotations.Add(errSampledListing)
	}
	found := recordedSeries{}
	return found, q.evaluateRule(ctx, expr, at, set, func(s promql.Series) error {
		b := labels.NewBuilder(s.Metric)
		for name, value := range r.Labels {
			b.Set(name, value)
		}
		l := b.Set(model.NameLabel, r.Name).Labels()
		if l.Len() > recording.MaxSeriesLabels {
			return fmt.Errorf("recording rule %s: a series has more than %d labels", r.Name, recording.MaxSeriesLabels)
		}
		if !ms.MatchSeries(l) {
			return nil
		}
		if !found.add(l, s.Floats) {
			return fmt.Errorf("recording rule %s: its result has several series with the labels %s", r.Name, l)
		}
		return memory.Reserve(int64(seriesset.EntryBytes+l.ByteSize()) + 2*int64(len(s.Floats))*seriesset.PointBytes)
	})
}
