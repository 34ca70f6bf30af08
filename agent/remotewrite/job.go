package remotewrite

import (
	"context"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

const minute = delegation.Minute

// maxPendingMinutes is the number of minutes before an assignment among which the newest complete one is looked for.
const maxPendingMinutes = 4

// A jobSource computes the series of a [delegation.Job]. One goroutine at a time calls its methods.
type jobSource interface {
	// has reports whether the node has all that the values at a time need, in Unix seconds.
	has(at int64, a *assignment) bool
	// prepare precedes the calls of each for some minutes, or for a part of them.
	prepare(ctx context.Context, at delegation.Minutes, a *assignment) error
	// each calls yield with the series of a metric.
	each(ctx context.Context, metric string, at delegation.Minutes, yield func(jobSeries)) error
}

// A jobSeries is valid until the function that receives it returns.
type jobSeries struct {
	remotewrite.Metadata
	// labels includes the metric name, and may be modified.
	labels []exposition.Label
	// values has an element for each minute; see [eval.IsAbsent].
	values []float64
}

// A jobFeed is the [remotewrite.Feed] of a job of the export. Its groups are the job's metrics, each with its name in Group.Name.
// It has no samples until an aggregator assigns the job.
type jobFeed struct {
	job         delegation.Job
	source      jobSource
	assignments *assignments
	external    map[string]string
	loadMark    func() (remotewrite.Mark, error)

	// since is [delegation.Claim.Since], or 0 before the claim.
	since atomic.Int64
	// newest is the last minute that the source has had.
	newest  int64
	samples []byte // a buffer
}

// isClaimed may be called at any time, as may claim.
func (f *jobFeed) isClaimed() bool { return f.since.Load() != 0 }

// claim returns the claim of a sender with a position, in Unix seconds.
func (f *jobFeed) claim(sent int64) delegation.Claim {
	since := f.since.Load()
	return delegation.Claim{Since: since, Sent: max(sent-sent%minute, since-minute)}
}

func (f *jobFeed) SlotSeconds() int64 { return minute }

func (f *jobFeed) Newest(context.Context) (slot int64, ok bool, err error) {
	a := f.assignments.last.Load()
	if a == nil {
		return 0, false, nil
	}
	assigned := a.Time - a.Time%minute
	for at := assigned; at > max(f.newest, assigned-maxPendingMinutes*minute); at -= minute {
		if f.source.has(at, a) {
			f.newest = at
		}
	}
	if f.newest != 0 && !f.isClaimed() {
		f.since.Store(f.firstMinute(a))
	}
	return f.newest, f.isClaimed() && f.newest >= f.since.Load(), nil
}

// firstMinute returns the minute of the mark, if the node can continue from there. Otherwise it returns the first minute that
// the aggregator cannot have sent.
func (f *jobFeed) firstMinute(a *assignment) int64 {
	mark, err := f.loadMark()
	marked := delegation.NextMinute(mark.Sent)
	if err == nil && marked != 0 && (marked > f.newest || f.source.has(marked, a)) {
		return marked
	}
	return delegation.NextMinute(a.Time + 1)
}

func (f *jobFeed) First(_ context.Context, from, to int64) (int64, error) {
	return min(max(from, f.since.Load()), to+1), nil
}

// minutesToRead returns the claimed minutes of a range, and the minute before, which shows the series that have ended.
func (f *jobFeed) minutesToRead(from, to int64) (_ delegation.Minutes, ok bool) {
	at := delegation.MinutesIn(max(from, f.since.Load()), to)
	return delegation.Minutes{First: at.First - minute, Last: at.Last}, !at.Empty()
}

func (f *jobFeed) Groups(ctx context.Context, from, to int64) ([]remotewrite.Group, error) {
	at, ok := f.minutesToRead(from, to)
	if !ok {
		return nil, nil
	}
	a := f.assignments.last.Load()
	if err := f.source.prepare(ctx, at, a); err != nil {
		return nil, err
	}
	var groups []remotewrite.Group
	for _, name := range f.job.Metrics(a.withRules) {
		groups = append(groups, remotewrite.Group{Name: name})
	}
	return groups, nil
}

func (f *jobFeed) Add(ctx context.Context, r *remotewrite.Request, metric remotewrite.Group, from, to int64) error {
	at, ok := f.minutesToRead(from, to)
	if !ok {
		return nil
	}
	lead := delegation.MarkerLead(metric.Name)
	return f.source.each(ctx, metric.Name, at, func(s jobSeries) {
		f.samples = f.samples[:0]
		var count int
		for i := 1; i < len(s.values); i++ {
			millis := (at.First + int64(i)*minute) * 1000
			if eval.IsAbsent(s.values[i]) { // That value is the stale marker.
				if eval.IsAbsent(s.values[i-1]) {
					continue
				}
				millis -= lead
			}
			f.samples = remotewrite.AppendSample(f.samples, millis, s.values[i])
			count++
		}
		r.Add(s.Metadata, remotewrite.WithExternal(s.labels, f.external), f.samples, count)
	})
}
