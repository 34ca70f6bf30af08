package summary

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Range is the time for which a query needs the points of a metric.
type Range struct {
	Metric model.Metric
	// Start and End are inclusive, in Unix milliseconds.
	Start, End int64
	// Lookback, if not 0, is the default lookback that Start includes. The range begins earlier where
	// the samples have a longer one; see [Hold].
	Lookback time.Duration
}

// startAt returns the start of the range for samples with an interval.
func (r Range) startAt(interval time.Duration) int64 {
	if r.Lookback == 0 {
		return r.Start
	}
	return r.Start - max(0, Lookback(interval)-r.Lookback).Milliseconds()
}

// Read reads the slots that the range needs, and calls use at most once. start is Start, or earlier if the
// samples have a longer lookback. Read overwrites the times and the metrics of the request.
//
// The slots depend on the interval with which the samples were stored, which only their chunks show. Read
// assumes the given one, and reads again if it finds a longer one.
func (r Range) Read(h History, q query.Request, assumed time.Duration, use func(series *query.Reader, start int64) error) error {
	columns := Columns(r.Metric)
	q.Metrics = model.MetricsOf(columns...)
	q.Until = r.End / 1000
	for {
		start := r.startAt(assumed)
		q.From, q.To = Span(r.Metric, start, r.End, assumed)
		var stored time.Duration
		err := h.Read(q, columns, func(series *query.Reader) error {
			stored = series.LongestInterval()
			if stored <= assumed {
				late := series.UnsampledBefore(q.From + int64(assumed/time.Second))
				stored = intervalBefore(h, q, columns, late)
			}
			if stored > assumed {
				return nil
			}
			return use(series, start)
		})
		if err != nil || stored <= assumed {
			return err
		}
		assumed = stored
	}
}

// intervalBefore returns the longest interval of some nodes just before the slots of a request, or 0. A node
// without samples at the start of the request may have a long slot that began earlier.
func intervalBefore(h History, q query.Request, columns []model.Metric, nodes []string) (longest time.Duration) {
	if len(nodes) == 0 || q.From <= model.BlockSeconds {
		return 0
	}
	q.From, q.To = q.From-model.BlockSeconds, q.From-1 // No slot is longer than a block.
	q.Where = q.Where.And(model.NodeLabel, nodes)
	// Damage outside its range must not fail a query.
	_ = h.Read(q, columns, func(series *query.Reader) error {
		longest = series.LongestInterval()
		return nil
	})
	return longest
}
