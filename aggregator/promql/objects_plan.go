package promql

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// An objectPlan is an aggregation over series about objects. Their values rarely change, but the
// engine would hold one for each step of each pod.
type objectPlan struct {
	family   *kubestate.Family
	matchers []*labels.Matcher
	operator aggregate.Operator
	grouping []string
	without  bool
	offset   int64 // milliseconds
	lookback int64
}

// planObjects returns the plan of an aggregation over series about objects, or nil for any other
// aggregation.
func (p *planner) planObjects(a *parser.AggregateExpr, at steps) *plan {
	v, ok := unwrap(a.Expr).(*parser.VectorSelector)
	operator := aggregate.Operator(a.Op.String())
	if !ok || a.Param != nil || operator == aggregate.Avg || !slices.Contains(aggregate.Operators, operator) ||
		v.Timestamp != nil || v.StartOrEnd != 0 || v.OriginalOffsetExpr != nil || v.Anchored || v.Smoothed {
		return nil
	}
	found := newSelector(p.ctx, v.LabelMatchers)
	if len(found.objects) != 1 || len(found.samples)+len(found.rules) > 0 {
		return nil
	}
	return &plan{steps: at, objects: &objectPlan{
		family: found.objects[0], matchers: v.LabelMatchers, operator: operator, grouping: a.Grouping, without: a.Without,
		offset: v.OriginalOffset.Milliseconds(), lookback: p.lookback.Milliseconds(),
	}}
}

// fetch adds the groups to the set.
func (p *objectPlan) fetch(ctx context.Context, q *querier, at steps, set *seriesSet) error {
	type group struct {
		labels labels.Labels
		values []float64
	}
	n := 1
	if at.every > 0 {
		n = int((at.end-at.start)/at.every) + 1
	}
	groups := map[string]*group{}
	slot, now := q.cfg.Resolution.Milliseconds(), time.Now().UnixMilli()
	if err := set.take(int64(n) * valueBytes); err != nil {
		return err
	}
	one := make([]float64, n) // the values of one series
	var b labels.ScratchBuilder
	err := q.samplesOf(ctx, p.family, p.matchers, set, func(s *kubestate.Sample) error {
		key := p.key(s)
		g := groups[key]
		if g == nil && (len(groups)+1)*n > q.cfg.MaxSamples {
			return &TooManySamplesError{q.cfg.MaxSamples}
		}
		known := false
		for i := range one {
			one[i] = p.valueAt(s, at.start+int64(i)*at.every-p.offset, now, slot)
			known = known || !math.IsNaN(one[i])
		}
		switch {
		case !known:
		case g == nil:
			groups[key] = &group{p.labels(&b, s), slices.Clone(one)}
			return set.take(int64(entryBytes + 2*len(key) + n*valueBytes))
		default:
			p.operator.Join(g.values, one)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		g := groups[key]
		if err := set.add(stepped(g.labels, g.values, at.start, at.every)); err != nil {
			return err
		}
	}
	return nil
}

// valueAt returns a series' contribution to its group at time t, or NaN if there is none. The
// series is treated as having a point at every slot; see [flat].
func (p *objectPlan) valueAt(s *kubestate.Sample, t, now, slot int64) float64 {
	point := min(t, now) / slot * slot
	since := s.Since * 1000
	value := s.Value
	if s.BeforeSince != 0 {
		if point < since {
			value = s.Before
		}
		since = s.BeforeSince * 1000
	}
	switch {
	case point < since, t-point >= p.lookback, !s.ExistsAt(point / 1000):
		return math.NaN()
	case p.operator == aggregate.Count, p.operator == aggregate.Group:
		return 1
	}
	return value
}

func (p *objectPlan) groups(label string) bool {
	return slices.Contains(p.grouping, label) != p.without
}

// key identifies the group of a series.
func (p *objectPlan) key(s *kubestate.Sample) string {
	var key strings.Builder
	if !p.without {
		for _, name := range p.grouping {
			key.WriteString(s.Get(name))
			key.WriteByte(0)
		}
		return key.String()
	}
	var b labels.ScratchBuilder
	return p.labels(&b, s).String()
}

// labels returns the labels of the series' group.
func (p *objectPlan) labels(b *labels.ScratchBuilder, s *kubestate.Sample) labels.Labels {
	b.Reset()
	for i := 0; i < len(s.Labels); i += 2 {
		if s.Labels[i+1] != "" && p.groups(s.Labels[i]) {
			b.Add(s.Labels[i], s.Labels[i+1])
		}
	}
	b.Sort()
	return b.Labels()
}
