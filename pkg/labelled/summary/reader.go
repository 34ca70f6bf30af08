package summary

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A History has samples. [query.Stored] implements it for one node.
type History interface {
	// Read calls use with a reader of the whole series that match a request. After an error, the series
	// that use has seen are incomplete.
	Read(q query.Request, columns []model.Metric, use func(*query.Reader) error) error
}

// A Reader is the [labelled.Reader] of a node's summary. Its series have the points of [Points] with their
// Intervals, and no source.
type Reader struct {
	History History
	// Node is the name of the node, and Resolution its current sampling interval.
	Node       string
	Resolution time.Duration
	// Ends adds a stale marker where a pod, container or volume ends. That takes another read, which the
	// functions of PromQL do not need. Rare metrics always have markers, which stop their additional points.
	Ends bool
	// Lookback is that of a [Range]. If it is set, a series may have points before the start of a selection.
	Lookback time.Duration
	// Buffer, if not nil, lets successive selections reuse their memory.
	Buffer *Buffer
}

// A Buffer has the memory of a [Reader]. The zero value is ready to use. It is not safe for concurrent use.
type Buffer struct {
	builder   labels.ScratchBuilder
	points    []aggregate.Point
	intervals aggregate.Intervals
	inUse     bool
}

// Collections implements [labelled.Reader]. It returns none, because each response of an agent reports the
// gaps of the summary; see [query.SampleGaps].
func (*Reader) Collections(context.Context, period.Period) ([]labelled.Collection, error) {
	return nil, nil
}

// errStopped means that the caller of Select needs no more series.
var errStopped = errors.New("stopped")

// Select implements [labelled.Reader].
func (r *Reader) Select(ctx context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		use := func(s labelled.Series) error {
			if !yield(s, nil) {
				return errStopped
			}
			return context.Cause(ctx)
		}
		for _, f := range readable {
			if !model.Matchers(matchers).Match(model.NameLabel, f.Name) {
				continue
			}
			for _, s := range f.Select(matchers) {
				err := r.read(f, s, start, end, use)
				if err != nil {
					if !errors.Is(err, errStopped) {
						yield(labelled.Series{}, err)
					}
					return
				}
			}
		}
	}
}

// read calls use with each series of a selection.
func (r *Reader) read(f *Family, s Selection, start, end int64, use func(labelled.Series) error) error {
	if !s.Where.Match(model.NodeLabel, r.Node) {
		return nil
	}
	q := query.Request{Query: s.Query, Ends: s.Pods && (r.Ends || IsRare(f.Metric))}
	needed := Range{Metric: f.Metric, Start: start, End: end, Lookback: r.Lookback}
	return needed.Read(oneNode{r.History}, q, r.Resolution, func(entities *query.Reader, start int64) error {
		b := r.Buffer
		if b == nil || b.inUse { // use may select other series.
			b = new(Buffer)
		}
		b.inUse = true
		defer func() { b.inUse = false }()
		for entity := range entities.Runs() {
			if entity.Kind&s.Of == 0 {
				continue
			}
			b.points = Points(b.points[:0], entity, f.Metric)
			selected := aggregate.Between(b.points, start, end)
			if len(selected) == 0 {
				continue
			}
			b.intervals = Intervals(b.intervals[:0], entity)
			series := labelled.Series{Labels: f.Labels(&b.builder, &entity.Entity), Intervals: b.intervals, Points: selected}
			if err := use(series); err != nil {
				return err
			}
		}
		return nil
	})
}

// oneNode removes the conditions on nodes from the requests to the history of a node that satisfies them.
type oneNode struct{ history History }

func (n oneNode) Read(q query.Request, columns []model.Metric, use func(*query.Reader) error) error {
	q.Where = q.Where.Without(model.NodeLabel)
	return n.history.Read(q, columns, use)
}
