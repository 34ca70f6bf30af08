package requests

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// streamSeconds is the mean duration of successful calls from which a method counts as a stream.
	streamSeconds = 5
	// maxStreams limits the methods that a query omits.
	maxStreams = 64
	// upgraded is the status of a request that has become a WebSocket. It lasts as long as the connection.
	upgraded = "101"
)

// withoutStreams returns the matchers that omit the streams from a feed's durations. statusLabels may have the status upgraded.
func (f feed) withoutStreams(statusLabels []string) (ms model.Matchers) {
	for _, label := range statusLabels {
		ms = append(ms, model.Not(model.Equal(label, upgraded)))
	}
	if len(f.streams) > 0 {
		ms = append(ms, model.Not(model.AnyOf(f.endpoints[0], f.streams...)))
	}
	return ms
}

// methodsByDuration returns the methods whose calls were long in the hour before some time, and those whose calls were short.
// It reads a workload, or all that the request reads if w is nil.
func (r *reader) methodsByDuration(ctx context.Context, f feed, w *apiv1.Workload, end int64) (long, short []string) {
	s := f.selector(w, f.endpoints)
	for _, st := range f.statuses { // A call that runs into its deadline is long too.
		s = s.With(model.Not(model.Matching(st.label, st.failed)))
	}
	sum := func(suffix string) string {
		return aggregation("sum", f.endpoints[:1], over("increase", s, f.duration+suffix, sampleLength))
	}
	r.withoutLacks(func() {
		for _, series := range r.queryFeed(ctx, f, sum("_sum")+" / "+sum("_count"), Span{From: end - sampleLength, To: end}, 1) {
			method := series.Metric.Get(f.endpoints[0])
			switch mean := f.seconds(series.Floats[0].F); {
			case mean >= streamSeconds:
				long = append(long, method)
			case mean >= 0:
				short = append(short, method)
			}
		}
	})
	return long, short
}

// streamsOf returns the methods that seem to be streams, for a feed that has no label to show that.
func (r *reader) streamsOf(ctx context.Context, f feed, w *apiv1.Workload, end int64) []string {
	if !f.includesStreams {
		return nil
	}
	long, _ := r.methodsByDuration(ctx, f, w, end)
	slices.Sort(long)
	return long[:min(len(long), maxStreams)]
}

// streamsSince returns the streams of a feed, without the methods that were short before some time. These have become slow.
func (r *reader) streamsSince(ctx context.Context, f feed, w *apiv1.Workload, since int64) []string {
	if len(f.streams) == 0 {
		return nil
	}
	_, short := r.methodsByDuration(ctx, f, w, since)
	return slices.DeleteFunc(slices.Clone(f.streams), func(method string) bool { return slices.Contains(short, method) })
}
