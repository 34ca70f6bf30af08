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
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// listedSteps is at how many times a listing evaluates a recording rule, at most.
const listedSteps = 240

var errSampledListing = fmt.Errorf("%w: the series of recording rules were searched at %d times of the period, so short ones may be missing", annotations.PromQLWarning, listedSteps)

// Recordings returns the current rules of [Config.Recordings].
func (e *Evaluator) Recordings() *Recordings {
	if e.cfg.Recordings == nil {
		return nil
	}
	return e.cfg.Recordings()
}

// withRecordings returns an evaluator whose selectors match some rules.
func (e *Evaluator) withRecordings(rules *Recordings) *Evaluator {
	other := *e
	other.recordings = rules
	return &other
}

// visibleRecordings returns those of some rules that the caller may see. It checks the caller's rights
// only once a selector matches a rule of a namespace.
func (e *Evaluator) visibleRecordings(ctx context.Context, rules *Recordings) (_ *Recordings, failure func() error) {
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
	return rules.only(visible), func() error {
		mu.Lock()
		defer mu.Unlock()
		return failed
	}
}

// expansion returns the expression of a user's rule, narrowed by the matchers of a selector.
func (e *Evaluator) expansion(r *recording, ms []*labels.Matcher) (parser.Expr, error) {
	if r.err != nil {
		return nil, r.err
	}
	expr, err := e.parser.ParseExpr(r.Expr)
	if err != nil {
		return nil, err
	}
	for _, m := range ms {
		if _, own := r.Labels[m.Name]; !own {
			narrow(expr, m)
		}
	}
	return expr, nil
}

// byName splits rules that are sorted by name into those of each name.
func byName(rules []*recording) (all [][]*recording) {
	for len(rules) > 0 {
		n := 1
		for n < len(rules) && rules[n].Name == rules[0].Name {
			n++
		}
		all, rules = append(all, rules[:n]), rules[n:]
	}
	return all
}

// recordedSeries holds the values of series, sorted by time.
type recordedSeries map[labels.Labels][]promql.FPoint

// add adds the values of a series at the times at which it has none. It reports whether that were all.
func (all recordedSeries) add(l labels.Labels, values []promql.FPoint) bool {
	joined := slices.Concat(all[l], values)
	slices.SortStableFunc(joined, func(a, b promql.FPoint) int { return cmp.Compare(a.T, b.T) })
	all[l] = slices.CompactFunc(joined, func(a, b promql.FPoint) bool { return a.T == b.T })
	return len(all[l]) == len(joined)
}

// fetchRecorded evaluates users' rules of one name, and adds their matching series to the set. If
// several have a value of the same series, the first one wins.
func (q *querier) fetchRecorded(ctx context.Context, rules []*recording, ms []*labels.Matcher, hints *storage.SelectHints, set *seriesSet) error {
	at, all, memory := q.stepsOf(hints), recordedSeries{}, q.newSet()
	defer memory.release()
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
		if err := addComputed(set, l, all[l], at); err != nil {
			return err
		}
	}
	return nil
}

// evaluateRecording returns the matching series of a user's rule. If most is not 0, it evaluates the rule
// at about that many of the steps. set gets the warnings, and memory accounts for the result.
func (q *querier) evaluateRecording(ctx context.Context, r *recording, ms []*labels.Matcher, at steps, most int64, set, memory *seriesSet) (_ recordedSeries, err error) {
	if r.Namespace != "" {
		if ctx, err = q.fleet.Policy().Scope(ctx).Confine(ctx, r.Namespace); isHidden(err) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
	}
	expr, err := q.expansion(r, ms)
	if err != nil {
		return nil, err
	}
	q = q.using(q.withRecordings(q.recordings.For(r.Namespace)))
	if input := q.storedInput(expr); input != nil && at.every > 0 {
		start, err := q.firstInput(ctx, input, at, cmp.Or(most, aggregate.MaxSteps), set)
		if err != nil {
			return nil, err
		}
		at.start += (start - at.start) / at.every * at.every
	}
	if span := at.end - at.start; most > 0 && span/at.every > most {
		at = steps{at.end - span/most*most, at.end, span / most}
		set.warnings.Add(errSampledListing)
	}
	found := recordedSeries{}
	return found, q.evaluateRule(ctx, expr, at, set, func(s promql.Series) error {
		b := labels.NewBuilder(s.Metric)
		for name, value := range r.Labels {
			b.Set(name, value)
		}
		l := b.Set(nameLabel, r.Name).Labels()
		if l.Len() > maxSeriesLabels {
			return fmt.Errorf("recording rule %s: a series has more than %d labels", r.Name, maxSeriesLabels)
		}
		if slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return !m.Matches(l.Get(m.Name)) }) {
			return nil
		}
		if !found.add(l, s.Floats) {
			return fmt.Errorf("recording rule %s: its result has several series with the labels %s", r.Name, l)
		}
		return memory.take(int64(entryBytes+l.ByteSize()) + 2*int64(len(s.Floats))*pointBytes)
	})
}

// storedInput is like [requiredInput], but follows users' rules to a selector of other metrics.
func (e *Evaluator) storedInput(expr parser.Expr) *parser.VectorSelector {
	input, _ := requiredInput(expr)
	if input == nil {
		return nil
	}
	rules := e.recordings.matching(input.LabelMatchers)
	if len(rules) == 0 {
		return input
	}
	inner, err := e.expansion(rules[0], input.LabelMatchers)
	if len(rules) > 1 || err != nil {
		return nil
	}
	return e.withRecordings(e.recordings.For(rules[0].Namespace)).storedInput(inner)
}

// listRecorded lists the series of a user's rule. They can only be found by evaluating it.
func (l *listing) listRecorded(ctx context.Context, r *recording, ms []*labels.Matcher, each func(labels.Labels) error) error {
	at, memory := l.stepsOf(rangeHints(l.period.Start, l.period.End)), l.newSet()
	defer memory.release()
	if at.end < at.start { // No slot begins in the period.
		at.start = at.end
	}
	found, err := l.evaluateRecording(ctx, r, ms, at, listedSteps, l.set, memory)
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

// addRecorded adds the expansions of the users' rules that a selector matches to a text size.
func (e *Evaluator) addRecorded(ctx context.Context, s *expression.Size, v *parser.VectorSelector, depth int) error {
	if err := s.AddMatching(e.recordings.matchingWork(v.LabelMatchers)); err != nil {
		return err
	}
	for _, r := range e.recordings.matching(v.LabelMatchers) {
		if err := cmp.Or(ctx.Err(), s.AddSelector(), s.AddLength(len(r.Expr))); err != nil {
			return err
		}
		expr, err := e.expansion(r, v.LabelMatchers)
		if err != nil {
			return err
		}
		if err := e.withRecordings(e.recordings.For(r.Namespace)).addExpanded(ctx, s, expr, depth+1); err != nil {
			return err
		}
	}
	return nil
}
