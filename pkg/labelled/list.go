package labelled

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Listing finds the series that have a value in a period.
type Listing struct {
	// Start and End are inclusive, in Unix milliseconds.
	Start, End int64
	Matchers   []*labels.Matcher
	// Skip reports whether a series is of no interest. It must not retain the list.
	Skip func(Source, []labels.Label) bool
	// Found is called for the other series, possibly more than once each. Its error ends the listing.
	Found func(labels.Labels) error
}

// A Lister is a [Reader] that can run a listing without decoding the series that it skips. Otherwise a
// list of the metric names of a day would exceed a query's timeout.
type Lister interface {
	List(context.Context, *Listing) error
}

// Run runs the listing on a reader.
func (l *Listing) Run(ctx context.Context, r Reader) error {
	if lister, ok := r.(Lister); ok {
		return lister.List(ctx, l)
	}
	var list []labels.Label
	for s, err := range r.Select(ctx, l.Start, l.End, l.Matchers) {
		if err != nil {
			return err
		}
		list = AppendLabels(list[:0], s.Labels)
		if l.Skip(s.Source, list) || !HasValue(s.Points) {
			continue
		}
		if err := l.Found(s.Labels); err != nil {
			return err
		}
	}
	return nil
}

// AppendLabels appends the labels of a series to a list.
func AppendLabels(list []labels.Label, series labels.Labels) []labels.Label {
	series.Range(func(l labels.Label) { list = append(list, l) })
	return list
}

// HasValue reports whether any point is not a stale marker.
func HasValue(points []aggregate.Point) bool {
	return slices.ContainsFunc(points, func(p aggregate.Point) bool { return !p.IsStale() })
}
