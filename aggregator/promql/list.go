package promql

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

const (
	// longestPeriod is how far back a listing reaches. It exceeds any retention.
	longestPeriod = 365 * 24 * time.Hour
	// anyValue is the value of an entity label whose values a listing does not tell apart.
	anyValue = "*"
)

// A Period is the time from Start through End, in Unix milliseconds.
type Period struct{ Start, End int64 }

// errEnough ends a listing early.
var errEnough = errors.New("enough series are listed")

// A grouping selects the labels whose values a listing tells apart.
type grouping struct {
	all    bool
	labels []string // with node for all labels that hold the node name
}

// groupingBy returns the grouping that preserves the values of one label.
func groupingBy(name string) grouping {
	if name == model.NameLabel { // Every listing preserves it.
		return grouping{}
	}
	return grouping{labels: []string{catalog.SourceLabel(name)}}
}

// keeps reports whether the grouping preserves the values of a label.
func (g grouping) keeps(name string) bool {
	return g.all || slices.Contains(g.labels, catalog.SourceLabel(name))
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
	return model.NameLabel
}

// A listing finds the series that have a sample in a period, without transferring samples. Each
// node evaluates group by (…) (present_over_time(…)), and so returns only names.
type listing struct {
	*querier
	period Period
	by     grouping
	// options is the counterpart of by for the change logs.
	options kubemetrics.Select
	// set accounts for the memory, and collects the warnings.
	set *seriesset.Set
	// found holds the sorted result of each probe. Many families share a metric.
	found map[string][]eval.Group
}

func (s *Session) listing(p Period, by grouping) *listing {
	now := time.Now()
	q := s.querier()
	q.warnsOnce = true
	p = Period{max(p.Start, now.Add(-longestPeriod).UnixMilli()), min(p.End, now.UnixMilli())}
	return &listing{querier: q, period: p, by: by, options: kubemetrics.Select{LabelsOnly: true}, set: q.newSet(), found: map[string][]eval.Group{}}
}

// warnings returns the warnings of everything that has been listed.
func (l *listing) warnings() annotations.Annotations {
	warnOfMissing(&l.set.Annotations, l.covered.coverage().Sentences())
	l.session.failures.warn(&l.set.Annotations)
	return l.set.Annotations
}

// reading returns the listing for a selector; see [querier.reading].
func (l *listing) reading(m selector.Selector) *listing {
	other := *l
	other.querier = l.querier.reading(m)
	return &other
}

// list calls each with the labels of the matching series, some of them repeatedly. Entity labels
// outside the grouping may have [anyValue]. It returns the first error of each.
func (l *listing) list(ctx context.Context, all []selector.Selector, each func(labels.Labels) error) error {
	if l.period.End < l.period.Start {
		return nil
	}
	if err := l.session.checkPeriod(l.period); err != nil {
		return err
	}
	for _, m := range all {
		m = l.resolver.Available(m)
		l := l.reading(m)
		recorded, err := l.recordedByName(m)
		if err != nil {
			return err
		}
		for batch := range slices.Chunk(l.probesOf(m), maxFetches) {
			if err := l.listStored(ctx, batch, m.Matchers, each); err != nil {
				return err
			}
		}
		if err := l.listObjects(ctx, m, each); err != nil {
			return err
		}
		if err := l.listCollected(ctx, m, each); err != nil {
			return err
		}
		if err := l.listScraped(ctx, m, each); err != nil {
			return err
		}
		for _, r := range m.Rules {
			if err := l.listComputed(ctx, r, m.Matchers, each); err != nil {
				return err
			}
		}
		for _, rules := range recorded {
			if err := l.listRecorded(ctx, rules, m, each); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// listObjects lists a selector's series about hardware and Kubernetes objects.
func (l *listing) listObjects(ctx context.Context, m selector.Selector, each func(labels.Labels) error) error {
	within := period.Period{From: l.period.Start / 1000, To: l.period.End/1000 + 1}
	return l.eachObject(ctx, m, l.options, within, l.set, func(series labels.Labels, _ []kubemetrics.Span) error { return each(series) })
}
