package promql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

// maxSplits limits the search for the evaluations of a rule that fail. A few minutes in a day take about 20.
const maxSplits = 200

// A ruleValues collects the results of a user's rule.
//
// Series often collide for a moment, as in a join during a rollout. That fails a whole range query, but Prometheus loses only
// those evaluations. The range is therefore split until they are found.
type ruleValues struct {
	*ruleRun
	querier *querier
	expr    parser.Expr
	// set accounts for found, and gets the warnings.
	set    *seriesset.Set
	found  map[labels.Labels][]promql.FPoint
	splits int
}

// add adds the values at some times after the earlier ones. It fails if the last evaluation does.
func (v *ruleValues) add(ctx context.Context, at seriesset.Steps) error {
	err := v.addAll(ctx, at)
	if !isCollision(err) || !v.skipsCollisions || at.Start == at.End {
		return err
	}
	if _, err := v.query(ctx, seriesset.Steps{Start: at.End, End: at.End}); err != nil {
		return err
	}
	return v.addHalves(ctx, at)
}

// addHalves adds the values of a range with a collision, except for the evaluations that have one.
func (v *ruleValues) addHalves(ctx context.Context, at seriesset.Steps) error {
	if at.Start == at.End {
		return nil
	}
	v.splits++
	first, second := at, at
	second.Start = at.At(at.Count() / 2)
	first.End = second.Start - at.Every
	if err := v.addPast(ctx, first); err != nil {
		return err
	}
	return v.addPast(ctx, second)
}

// addPast is like add, but any evaluation may have a collision.
func (v *ruleValues) addPast(ctx context.Context, at seriesset.Steps) error {
	err := v.addAll(ctx, at)
	if isCollision(err) && v.splits < maxSplits {
		return v.addHalves(ctx, at)
	}
	return err
}

// addAll adds the values of all times, or none.
func (v *ruleValues) addAll(ctx context.Context, at seriesset.Steps) error {
	result, err := v.query(ctx, at)
	if err != nil {
		return err
	}
	for l, values := range result {
		v.found[l] = append(v.found[l], values...)
	}
	return nil
}

// query returns the matching series of one query.
func (v *ruleValues) query(ctx context.Context, at seriesset.Steps) (map[labels.Labels][]promql.FPoint, error) {
	if at.Start == at.End {
		at.Every = 0 // An instant query has cheaper plans.
	}
	if err := v.charge(ctx, at); err != nil {
		return nil, err
	}
	result := map[labels.Labels][]promql.FPoint{}
	err := v.querier.evaluateRule(ctx, v.expr, at, v.set, func(s promql.Series) error {
		l, err := v.rule.LabelsOf(s.Metric)
		if err != nil || len(s.Floats) == 0 {
			return err
		}
		matches := v.matchers.MatchSeries(l)
		if v.asWritten {
			l = v.rule.AsWritten(l, s.Metric)
			matches = matches || v.matchers.MatchSeries(l)
		}
		if !matches {
			return nil
		}
		joined := slices.Concat(result[l], s.Floats)
		slices.SortFunc(joined, func(a, b promql.FPoint) int { return cmp.Compare(a.T, b.T) })
		result[l] = slices.CompactFunc(joined, func(a, b promql.FPoint) bool { return a.T == b.T })
		if len(result[l]) < len(joined) {
			return fmt.Errorf("its result has several series with the same labelset, %s", l)
		}
		return v.set.Reserve(seriesset.EntryBytes + int64(l.ByteSize()) + 2*int64(len(s.Floats))*seriesset.PointBytes)
	})
	return result, err
}

// isCollision reports whether an error is about series that a join or a result cannot tell apart. The engine's errors have no types.
func isCollision(err error) bool {
	if err == nil {
		return false
	}
	texts := []string{"many-to-many matching not allowed", "multiple matches for labels", "the same labelset"}
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
}
